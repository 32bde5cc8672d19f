//! The asynchronous loop, with its append thread and its apply thread.
//!
//! The two threads may block while they hand their results to the loop. But the loop never blocks
//! while it hands a job to a thread, so there is no deadlock. If a thread's queue is full, the loop
//! holds back the jobs that do not fit. Until there is room for those jobs, the loop accepts no
//! messages or proposals, and takes no new `Ready` from the engine. This keeps the node's memory
//! use bounded.

use std::collections::VecDeque;
use std::thread::{self, ScopedJoinHandle};

use crossbeam_channel::{Receiver, Sender, TrySendError, bounded, never, select_biased};
use test_nodes::Result;
use test_nodes::cluster::{Post, Replica};
use test_nodes::disk_writes::{
    AppendJob, Applied, ApplyJob, Asynchronous, Disk, Hands, Machine, Written, append, apply,
};
use test_nodes::snapshots::StateMachine;

use crate::clock::Tick;
use crate::member::{Lines, Watches};

/// The capacity of each channel between the loop and one of its threads.
const QUEUE: usize = 256;

/// The limit for one call to [`take_more`]. It applies separately to messages and to requests.
const BATCH: usize = 1024;

/// Runs a node until one of its channels is closed, then returns the node. `post` sends the
/// messages of the loop, and `answers` sends the messages of the append thread. The append thread
/// and the apply thread have ended when this function returns.
///
/// # Errors
/// If the node or one of its threads fails.
pub(crate) fn run<M, D, P>(
    mut node: Asynchronous<M>,
    lines: &Lines<Asynchronous<M>>,
    hands: Hands<M, D>,
    post: P,
    answers: P,
) -> Result<Asynchronous<M>>
where
    M: StateMachine,
    D: Disk,
    P: Post + Send,
{
    let Hands { disk, machine } = hands;
    thread::scope(|scope| {
        let (to_append, append_jobs) = bounded(QUEUE);
        let (written_sender, written) = bounded(QUEUE);
        let (to_apply, apply_jobs) = bounded(QUEUE);
        let (applied_sender, applied) = bounded(QUEUE);
        let append =
            scope.spawn(move || keep_appending(disk, answers, &append_jobs, &written_sender));
        let apply = scope.spawn(move || keep_applying(machine, &apply_jobs, &applied_sender));
        let workers = Workers {
            to_append,
            written,
            to_apply,
            applied,
        };
        let served = serve(&mut node, lines, &workers, post);
        // Closing the channels ends the threads.
        drop(workers);
        let (appended, applied) = (ended("append", append), ended("apply", apply));
        appended.and(applied).and(served)
    })?;
    Ok(node)
}

/// The loop's ends of the channels.
struct Workers<M> {
    to_append: Sender<AppendJob>,
    written: Receiver<Written>,
    to_apply: Sender<ApplyJob<M>>,
    applied: Receiver<Applied>,
}

fn keep_appending(
    mut disk: impl Disk,
    mut post: impl Post,
    jobs: &Receiver<AppendJob>,
    results: &Sender<Written>,
) -> Result<()> {
    while let Ok(first) = jobs.recv() {
        // Combine the other waiting jobs with this one in a single write.
        let mut group = vec![first];
        group.extend(jobs.try_iter().take(QUEUE));
        for written in append(&mut disk, group, &mut post)? {
            if results.send(written).is_err() {
                return Ok(());
            }
        }
    }
    Ok(())
}

fn keep_applying<M: StateMachine>(
    mut machine: Machine<M>,
    jobs: &Receiver<ApplyJob<M>>,
    results: &Sender<Applied>,
) -> Result<()> {
    while let Ok(job) = jobs.recv() {
        if results.send(apply(&mut machine, job)?).is_err() {
            return Ok(());
        }
    }
    Ok(())
}

fn serve<M: StateMachine>(
    node: &mut Asynchronous<M>,
    lines: &Lines<Asynchronous<M>>,
    workers: &Workers<M>,
    mut post: impl Post,
) -> Result<()> {
    let mut watches = Watches::default();
    let (no_message, no_request) = (never(), never());
    loop {
        while workers.take_from(node) && node.turn(&mut post)?.is_some() {}
        watches.look(node);
        // As long as any job is waiting for room in a thread's queue, accept no messages and no
        // requests, because they would create more jobs.
        let has_room = node.to_append.is_empty() && node.to_apply.is_empty();
        let (inbox, requests) = if has_room {
            (&lines.inbox, &lines.requests)
        } else {
            (&no_message, &no_request)
        };
        select_biased! {
            recv(lines.stop) -> _ => return Ok(()),
            recv(inbox) -> message => match message {
                Ok(message) => node.step(message)?,
                Err(_) => return Ok(()),
            },
            recv(workers.written) -> written => match written {
                Ok(written) => node.written(written)?,
                Err(_) => return Ok(()),
            },
            recv(workers.applied) -> applied => match applied {
                Ok(applied) => node.applied(applied)?,
                Err(_) => return Ok(()),
            },
            recv(lines.ticks) -> tick => match tick {
                // Ticks are ignored while jobs are waiting for room in a queue.
                Ok(Tick) if has_room => node.tick()?,
                Ok(Tick) => {}
                Err(_) => return Ok(()),
            },
            recv(requests) -> request => match request {
                Ok(request) => watches.serve(request, node)?,
                Err(_) => return Ok(()),
            },
        }
        if has_room {
            take_more(node, lines, &mut watches)?;
        }
        for written in workers.written.try_iter().take(QUEUE) {
            node.written(written)?;
        }
        for applied in workers.applied.try_iter().take(QUEUE) {
            node.applied(applied)?;
        }
    }
}

/// Handles the inputs that are already waiting, so that they share one `Ready` and one write. It
/// takes up to [`BATCH`] messages, a tick, and up to [`BATCH`] requests.
fn take_more<N: Replica>(node: &mut N, lines: &Lines<N>, watches: &mut Watches<N>) -> Result<()> {
    for message in lines.inbox.try_iter().take(BATCH) {
        node.step(message)?;
    }
    if let Ok(Tick) = lines.ticks.try_recv() {
        node.tick()?;
    }
    for request in lines.requests.try_iter().take(BATCH) {
        watches.serve(request, node)?;
    }
    Ok(())
}

impl<M> Workers<M> {
    /// Moves the node's jobs to the threads. Returns false if some jobs remain because a queue is
    /// full or a thread has ended.
    fn take_from(&self, node: &mut Asynchronous<M>) -> bool {
        let appends = hand_over(&mut node.to_append, &self.to_append);
        let applies = hand_over(&mut node.to_apply, &self.to_apply);
        appends && applies
    }
}

fn hand_over<J>(jobs: &mut VecDeque<J>, worker: &Sender<J>) -> bool {
    while let Some(job) = jobs.pop_front() {
        // If the thread has ended, `serve` finds out while waiting for a result.
        if let Err(TrySendError::Full(job) | TrySendError::Disconnected(job)) = worker.try_send(job)
        {
            jobs.push_front(job);
            return false;
        }
    }
    true
}

/// Waits for a thread to end. Turns a panic into an error, which stops only this node.
fn ended(name: &str, thread: ScopedJoinHandle<'_, Result<()>>) -> Result<()> {
    match thread.join() {
        Ok(Ok(())) => Ok(()),
        Ok(Err(error)) => Err(format!("the {name} thread failed: {error}").into()),
        Err(panic) => {
            let message = panic
                .downcast_ref::<&str>()
                .map(ToString::to_string)
                .or_else(|| panic.downcast_ref::<String>().cloned());
            let message = message.unwrap_or_else(|| "no message".to_owned());
            Err(format!("the {name} thread panicked: {message}").into())
        }
    }
}
