//! Runs a node in a thread of its own.
//!
//! The thread owns the node, and all other code talks to it through channels. The thread waits for
//! a message, a tick, a request or the signal to stop. After each input, it runs the loop until
//! there is nothing left to do.

use std::fmt;
use std::thread::JoinHandle;
use std::time::{Duration, Instant};

use ch01_single_node_cluster::{Result, Turn};
use crossbeam_channel::{Receiver, Sender, bounded, select_biased};
use raft_kernel::{Index, Message, NodeId, Status};

use crate::{Clock, Network, Outcome, Post, Promise, Proposal, Tick, Ticket};

/// The maximum time to wait for a node. A wait usually takes less than a second, but a busy machine
/// may need longer.
pub const PATIENCE: Duration = Duration::from_secs(60);

/// A node that a [`Member`] can run in a thread. Later chapters implement this trait for their
/// nodes.
///
/// If a method returns an error, the node has failed and must stop.
pub trait Replica: fmt::Display + Send + 'static {
    /// The type of the state machine's commands.
    type Command: Send + 'static;

    /// Tells the node that one tick has passed.
    fn tick(&mut self) -> Result<()>;
    /// Handles a message from another node.
    fn step(&mut self, message: Message) -> Result<()>;
    /// Submits a proposal, and reports the outcome through `promise` once it is known.
    fn propose(&mut self, proposal: Proposal<Self::Command>, promise: Promise) -> Result<()>;
    /// Runs one turn of the loop. Returns `None` if there is nothing to do.
    fn turn(&mut self, post: &mut dyn Post) -> Result<Option<Turn>>;
    /// The state of the engine: role, term, commit index and so on.
    fn status(&self) -> Status;
}

/// A request to the thread that runs a node.
pub enum Request<N: Replica> {
    /// Submit this proposal.
    Propose(Proposal<N::Command>, Promise),
    /// Call this function once with the node.
    Ask(Box<dyn FnOnce(&mut N) + Send>),
    /// Call this function after every input, until it returns `true`.
    Watch(Watch<N>),
}

type Watch<N> = Box<dyn FnMut(&N) -> bool + Send>;

/// The input channels of a node's thread, and the network for its outgoing messages.
pub struct Lines<N: Replica> {
    /// Messages from other nodes.
    pub inbox: Receiver<Message>,
    /// Ticks of the clock.
    pub ticks: Receiver<Tick>,
    /// Requests from the rest of the program.
    pub requests: Receiver<Request<N>>,
    /// The signal to stop. Nothing is ever sent on this channel; closing it is the signal.
    pub stop: Receiver<Never>,
    /// Delivers the node's own messages.
    pub network: Network,
}

/// An uninhabited type, for channels that are only ever closed.
#[derive(Clone, Copy, Debug)]
pub enum Never {}

/// Runs a node until one of its input channels is closed, then returns the node.
fn run<N: Replica>(mut node: N, mut lines: Lines<N>) -> Result<N> {
    let mut watches = Watches::default();
    while lines.serve_next(&mut node, &mut watches)? {
        while node.turn(&mut lines.network)?.is_some() {}
        watches.look(&node);
    }
    Ok(node)
}

impl<N: Replica> Lines<N> {
    /// Waits for the next input and passes it to the node. Returns `false` if a channel is
    /// closed, which means that the node must stop.
    pub fn serve_next(&self, node: &mut N, watches: &mut Watches<N>) -> Result<bool> {
        // If several channels are ready, the one that is listed first wins. Messages come before
        // ticks, so that no election starts while the leader's heartbeat is waiting in the inbox.
        select_biased! {
            recv(self.stop) -> _ => return Ok(false),
            recv(self.inbox) -> message => match message {
                Ok(message) => node.step(message)?,
                Err(_) => return Ok(false),
            },
            recv(self.ticks) -> tick => match tick {
                Ok(Tick) => node.tick()?,
                Err(_) => return Ok(false),
            },
            recv(self.requests) -> request => match request {
                Ok(request) => watches.serve(request, node)?,
                Err(_) => return Ok(false),
            },
        }
        Ok(true)
    }
}

/// The functions registered with [`Request::Watch`]. They are called after every input.
pub struct Watches<N>(Vec<Watch<N>>);

impl<N> Default for Watches<N> {
    fn default() -> Self {
        Watches(Vec::new())
    }
}

impl<N: Replica> Watches<N> {
    /// Carries out a request.
    ///
    /// # Errors
    /// If the node fails.
    pub fn serve(&mut self, request: Request<N>, node: &mut N) -> Result<()> {
        match request {
            Request::Propose(proposal, promise) => node.propose(proposal, promise)?,
            Request::Ask(ask) => ask(node),
            Request::Watch(watch) => self.0.push(watch),
        }
        Ok(())
    }

    /// Calls every function with the node, and removes those that return `true`.
    pub fn look(&mut self, node: &N) {
        self.0.retain_mut(|watch| !watch(node));
    }
}

/// A handle to a node that runs in a thread. Dropping it stops the thread and waits for it to exit.
pub struct Member<N: Replica> {
    id: NodeId,
    requests: Sender<Request<N>>,
    stop: Option<Sender<Never>>,
    network: Network,
    thread: Option<JoinHandle<Result<N>>>,
}

impl<N: Replica> Member<N> {
    /// Starts a thread that runs `node`. Stop the returned member before you start another node
    /// with the same id.
    pub fn start(node: N, network: &Network, clock: &Clock) -> Self {
        Member::start_with(node, network, clock, run)
    }

    /// Starts a thread that runs `node` with the given loop instead of this chapter's.
    pub fn start_with(
        node: N,
        network: &Network,
        clock: &Clock,
        run: impl FnOnce(N, Lines<N>) -> Result<N> + Send + 'static,
    ) -> Self {
        let id = node.status().id;
        let (stop, stopped) = bounded(0);
        // The channel has no buffer, so sending a request succeeds only if the node receives it.
        // With a buffer, the node could stop while requests were still queued, and those requests
        // would never be answered.
        let (requests, incoming) = bounded(0);
        let lines = Lines {
            inbox: network.open(id),
            ticks: clock.attach(),
            requests: incoming,
            stop: stopped,
            network: network.clone(),
        };
        Member {
            id,
            requests,
            stop: Some(stop),
            network: network.clone(),
            thread: Some(std::thread::spawn(move || run(node, lines))),
        }
    }

    /// The node's id.
    pub fn id(&self) -> NodeId {
        self.id
    }

    /// Submits a proposal to this node, and returns when the node has received it. The outcome
    /// arrives on the ticket. If the node has stopped, or does not receive the proposal within
    /// [`PATIENCE`], the outcome is [`Outcome::Unknown`].
    pub fn propose(&self, proposal: Proposal<N::Command>) -> Ticket {
        let (promise, ticket) = Ticket::new();
        self.request(Request::Propose(proposal, promise));
        ticket
    }

    /// Sends a request to the thread. A request that the thread does not receive is dropped, which
    /// closes the channel on which the caller waits for the answer.
    fn request(&self, request: Request<N>) {
        drop(self.requests.send_timeout(request, PATIENCE));
    }

    /// Retries a proposal until it is applied, and returns the index of its entry.
    ///
    /// # Errors
    /// Fails if the outcome is [`Outcome::Unknown`], because a retry could then apply the proposal
    /// twice. Also fails if the proposal is not applied within [`PATIENCE`].
    pub fn insist(&self, proposal: &Proposal<N::Command>) -> Result<Index>
    where
        N::Command: Clone,
    {
        self.insist_for(PATIENCE, proposal)
    }

    fn insist_for(&self, timeout: Duration, proposal: &Proposal<N::Command>) -> Result<Index>
    where
        N::Command: Clone,
    {
        let deadline = Instant::now() + timeout;
        loop {
            let remaining = deadline.saturating_duration_since(Instant::now());
            self.wait_for(remaining, "it leads", leads)?;
            let answer = match self.propose(proposal.clone()).wait(remaining) {
                Some(Outcome::Applied { index }) => return Ok(index),
                None => return Err(self.gave_up("its proposal is answered")),
                Some(other) => other,
            };
            let may_retry = answer != Outcome::Unknown && Instant::now() < deadline;
            if !may_retry {
                return Err(self.gave_up(&format!(
                    "its proposal is applied (the outcome is {answer})"
                )));
            }
            // A retry is pointless until the node has received new input. The node's thread calls
            // the closure below once immediately and then after each input, so the second call
            // means that new input has arrived.
            let mut calls = 0;
            self.wait_for(remaining, "it has new input", move |_| {
                calls += 1;
                calls > 1
            })?;
        }
    }

    /// Calls `question` with the node, in the node's thread, and returns the result.
    ///
    /// # Errors
    /// If the thread has ended, or does not answer within [`PATIENCE`].
    pub fn ask<R: Send + 'static>(
        &self,
        question: impl FnOnce(&mut N) -> R + Send + 'static,
    ) -> Result<R> {
        let (answer, answered) = bounded(1);
        let ask = Box::new(move |node: &mut N| drop(answer.send(question(node))));
        self.request(Request::Ask(ask));
        let answer = answered.recv_timeout(PATIENCE);
        answer.map_err(|_| {
            let id = self.id;
            format!("node {id} does not answer; if it has stopped, `stop()` returns the reason")
                .into()
        })
    }

    /// Waits until `condition` is true for the node. `what` describes the condition in the error,
    /// for example "it leads". The node's thread checks the condition after every input, so the
    /// check should be fast.
    ///
    /// # Errors
    /// If the thread has ended, or after [`PATIENCE`]. The error includes the node's state.
    pub fn wait_until(
        &self,
        what: &str,
        condition: impl FnMut(&N) -> bool + Send + 'static,
    ) -> Result<()> {
        self.wait_for(PATIENCE, what, condition)
    }

    fn wait_for(
        &self,
        timeout: Duration,
        what: &str,
        mut condition: impl FnMut(&N) -> bool + Send + 'static,
    ) -> Result<()> {
        let (seen, awaited) = bounded(1);
        let watch = Box::new(move |node: &N| {
            let holds = condition(node);
            if holds {
                // The caller may have given up waiting.
                let _ = seen.send(());
            }
            holds
        });
        self.request(Request::Watch(watch));
        awaited
            .recv_timeout(timeout)
            .map_err(|_| self.gave_up(what))
    }

    fn gave_up(&self, what: &str) -> Box<dyn std::error::Error + Send + Sync> {
        let state = match self.ask(|node| node.to_string()) {
            Ok(state) => state,
            Err(ended) => ended.to_string(),
        };
        format!(
            "node {} did not reach the expected state: {what}\n{state}",
            self.id
        )
        .into()
    }

    /// Stops the thread and returns the node. When the node is dropped, its unanswered proposals
    /// get the outcome [`Outcome::Unknown`].
    ///
    /// # Errors
    /// Returns the node's error if the node has failed.
    ///
    /// # Panics
    /// If the thread has panicked.
    pub fn stop(mut self) -> Result<N> {
        match self.end() {
            Some(Ok(result)) => result,
            Some(Err(panic)) => std::panic::resume_unwind(panic),
            None => unreachable!("the thread ends only once"),
        }
    }

    fn end(&mut self) -> Option<std::thread::Result<Result<N>>> {
        self.network.close(self.id);
        self.stop = None;
        self.thread.take().map(JoinHandle::join)
    }
}

fn leads(node: &impl Replica) -> bool {
    let status = node.status();
    status.soft_state.leader == Some(status.id)
}

impl<N: Replica> Drop for Member<N> {
    fn drop(&mut self) {
        drop(self.end());
    }
}
