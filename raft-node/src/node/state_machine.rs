//! The state machine, which is shared between the node's task and a dedicated thread.
//!
//! The thread applies commands that may be slow, and answers reads. But switching to the thread and
//! back takes longer than applying a quick command. So the node's task applies small batches of
//! quick commands itself, if the thread has nothing to do.

use std::panic::{AssertUnwindSafe, catch_unwind};
use std::sync::atomic::{AtomicUsize, Ordering};
use std::sync::mpsc::Sender;
use std::sync::{Arc, Mutex, TryLockError};
use std::time::{Duration, Instant, SystemTime};

use raft_kernel::{Entry, Index};
use tokio::sync::oneshot;

use super::reading::{Read, ReadFn};
use crate::core::{Apply, Error, MAX_WAITING, ReadyReads, Reason};
use crate::machine::Machine;
use crate::stop::{StopKind, StopReason};
use crate::store::SnapshotInfo;
use crate::work::{Applied, Applying, Sample};

/// The maximum number of entries in a small batch, and their maximum total size in bytes.
const ENTRIES: usize = 64;
const BYTES: u64 = 64 << 10;

/// If a small batch takes longer than `SLOW`, the node's task stops applying commands itself and
/// passes them all to the thread for a while. The length of this pause is the batch's duration
/// multiplied by `PAUSE`. So a batch that waited for a slow disk causes a long pause, while a batch
/// that was briefly delayed by a busy processor causes only a short pause.
const SLOW: Duration = Duration::from_millis(1);
const PAUSE: u32 = 20;

/// A job for the state machine thread.
pub(super) enum ToApply<M: Machine, R> {
    Entries(Apply),
    /// Restore the given snapshot, and return the remembered outputs of the given session.
    Restore(SnapshotInfo, R, Option<u64>),
    Reads(ReadyReads<Read<M>>),
    /// Return the digest of the state at this entry.
    Sample(Index, oneshot::Sender<Sample>),
    /// Take a snapshot.
    Snapshot,
    /// An empty job. It makes the thread answer waiting reads, and save the state or start a
    /// snapshot if that is due.
    Nothing,
}

/// The state machine, as its thread and the node's task see it.
pub(super) struct Shared<M: Machine> {
    state: Mutex<State<M>>,
    /// The number of reads that the thread has not answered.
    reads: AtomicUsize,
}

struct State<M: Machine> {
    applying: Applying<M, Read<M>>,
    /// The first error that a job returned. A panic outside [`apply_entries`] is not recorded
    /// here: it poisons the lock.
    failure: Option<StopReason>,
}

impl<M: Machine> State<M> {
    /// Lets `job` use the state machine, unless an earlier job has failed. After a failure, the
    /// state may lack commands, so it must not be read, changed or saved.
    fn run<T>(
        &mut self,
        job: impl FnOnce(&mut Applying<M, Read<M>>) -> Result<T, StopReason>,
    ) -> Result<T, StopReason> {
        if let Some(why) = &self.failure {
            return Err(why.clone());
        }
        let result = job(&mut self.applying);
        self.failure = result.as_ref().err().cloned();
        result
    }
}

impl<M: Machine> Shared<M> {
    /// Runs a job in the thread.
    ///
    /// # Errors
    /// Fails if this job or an earlier one failed or panicked, in the thread or in the node's task.
    pub(super) fn run<T>(
        &self,
        job: impl FnOnce(&mut Applying<M, Read<M>>) -> Result<T, StopReason>,
    ) -> Result<T, StopReason> {
        let mut state = self.state.lock().map_err(|_| panicked())?;
        state.run(job)
    }

    /// The cluster's time, unless a job is using the state machine.
    pub(super) fn time(&self) -> Option<SystemTime> {
        Some(self.state.try_lock().ok()?.applying.time())
    }

    /// Subtracts `reads` from the count of unanswered reads.
    pub(super) fn answers(&self, reads: usize) {
        self.reads.fetch_sub(reads, Ordering::Relaxed);
    }

    /// Applies entries if they are quick to apply and no other job is using the state machine.
    fn try_apply(&self, apply: Apply) -> Result<Attempt<M::Output>, StopReason> {
        let mut state = match self.state.try_lock() {
            Ok(state) => state,
            Err(TryLockError::WouldBlock) => return Ok(Attempt::NotNow(apply)),
            Err(TryLockError::Poisoned(_)) => return Err(panicked()),
        };
        state.run(|applying| {
            if !applying.is_quick(&apply.work.entries) {
                return Ok(Attempt::NotNow(apply));
            }
            let applied = apply_entries(applying, apply)?;
            Ok(Attempt::Done(applied, applying.has_more_to_do()))
        })
    }
}

/// The result of trying to apply entries without the thread.
#[expect(
    clippy::large_enum_variant,
    reason = "a box would cost an allocation for each batch"
)]
enum Attempt<O> {
    /// The entries were applied. The flag says whether the thread has something to do now.
    Done(Applied<O>, bool),
    NotNow(Apply),
}

/// Applies entries, and turns a panic into a failure that names the entry.
pub(super) fn apply_entries<M: Machine>(
    applying: &mut Applying<M, Read<M>>,
    apply: Apply,
) -> Result<Applied<M::Output>, StopReason> {
    catch_unwind(AssertUnwindSafe(|| applying.apply(apply))).unwrap_or_else(|_| {
        let why = format!("{} at entry {}", panicked(), applying.applied().index);
        Err(StopReason::new(StopKind::StateMachine, why))
    })
}

fn panicked() -> StopReason {
    StopReason::new(StopKind::StateMachine, "the state machine has panicked")
}

/// Dispatches work to the state machine.
pub(super) struct StateMachine<M: Machine, R> {
    pub(super) shared: Arc<Shared<M>>,
    jobs: Sender<ToApply<M, R>>,
    /// The number of state-changing jobs whose results the node's task has yet to handle.
    changes: usize,
    /// The end of the pause after the last small batch that was slow.
    paused_until: Instant,
}

impl<M: Machine, R> StateMachine<M, R> {
    /// `jobs` is the channel to the state machine thread.
    pub(super) fn new(applying: Applying<M, Read<M>>, jobs: Sender<ToApply<M, R>>) -> Self {
        let state = State {
            applying,
            failure: None,
        };
        let shared = Shared {
            state: Mutex::new(state),
            reads: AtomicUsize::new(0),
        };
        StateMachine {
            shared: Arc::new(shared),
            jobs,
            changes: 0,
            paused_until: Instant::now(),
        }
    }

    /// Gives a job to the thread.
    pub(super) fn send(&mut self, job: ToApply<M, R>) {
        if matches!(job, ToApply::Entries(_) | ToApply::Restore(..)) {
            self.changes += 1;
        }
        // Ignore errors: the thread has reported why it ended.
        let _ = self.jobs.send(job);
    }

    /// Records that the node's task has received the result of a job that changes the state.
    pub(super) fn has_changed(&mut self) {
        self.changes -= 1;
    }

    /// Answers reads directly if possible. A read goes to the thread if it needs the state machine,
    /// or if it must wait for entries after `applied`.
    pub(super) fn answer(&mut self, mut reads: ReadyReads<Read<M>>, applied: Index) {
        let has_caught_up = reads.index <= applied;
        let tickets = reads.tickets.into_iter();
        let waiting = tickets.filter_map(|read| read.end_confirmed(has_caught_up));
        reads.tickets = waiting.collect();
        if reads.tickets.is_empty() {
            return;
        }
        // Limit the number of queued reads. While a disk hangs, clients time out and retry, but
        // their earlier reads stay in the queue.
        if self.shared.reads.load(Ordering::Relaxed) >= MAX_WAITING {
            for read in reads.tickets {
                read.end(Err(Error::NotDone(Reason::TooMany(MAX_WAITING))));
            }
            return;
        }
        let count = reads.tickets.len();
        self.shared.reads.fetch_add(count, Ordering::Relaxed);
        self.send(ToApply::Reads(reads));
    }

    /// Answers a read from the current state.
    pub(super) fn answer_stale(&mut self, read: ReadFn<M>) {
        let tickets = vec![Read::Machine(read)];
        self.answer(ReadyReads { index: 0, tickets }, 0);
    }

    /// Applies entries now if that is quick, or else gives them to the thread.
    pub(super) fn apply(&mut self, apply: Apply) -> Result<Option<Applied<M::Output>>, StopReason> {
        let entries = &apply.work.entries;
        let is_small =
            entries.len() <= ENTRIES && entries.iter().map(Entry::size).sum::<u64>() <= BYTES;
        let began = Instant::now();
        let was_slow = began < self.paused_until;
        // The engine must receive the results of all state-changing jobs in order. So apply nothing
        // here while the result of an earlier job is still to come from the thread.
        if !is_small || was_slow || self.changes > 0 {
            self.send(ToApply::Entries(apply));
            return Ok(None);
        }
        // A panic poisons the lock, because the guard is dropped inside `catch_unwind`.
        let attempt = catch_unwind(AssertUnwindSafe(|| self.shared.try_apply(apply)));
        match attempt.map_err(|_| panicked())?? {
            Attempt::Done(applied, has_more) => {
                let took = began.elapsed();
                if took > SLOW {
                    self.paused_until = Instant::now() + took * PAUSE;
                }
                if has_more {
                    self.send(ToApply::Nothing);
                }
                Ok(Some(applied))
            }
            Attempt::NotNow(apply) => {
                self.send(ToApply::Entries(apply));
                Ok(None)
            }
        }
    }
}
