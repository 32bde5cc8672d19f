//! Runs a node in a thread of its own.
//!
//! The thread owns the node, and all other code talks to it through channels. The thread waits for
//! a message, a tick, a request or the signal to stop. After each input, it runs the loop until
//! there is nothing left to do.

use std::thread::JoinHandle;
use std::time::Duration;

use crossbeam_channel::{Receiver, Sender, bounded};
use raft_kernel::{Message, NodeId};
use test_nodes::Result;
use test_nodes::cluster::{Promise, Proposal, Replica, Ticket};

use crate::clock::{Clock, Tick};
use crate::network::Network;

/// The maximum time to wait for a node. A wait usually takes less than a second, but a busy machine
/// may need longer.
pub(crate) const TIMEOUT: Duration = Duration::from_secs(60);

/// A request to the thread that runs a node.
pub(crate) enum Request<N: Replica> {
    /// Submit this proposal.
    Propose(Proposal<N::Command>, Promise),
    /// Call this function once with the node.
    Ask(Box<dyn FnOnce(&mut N) + Send>),
    /// Call this function after every input, until it returns `true`.
    Watch(Watch<N>),
}

type Watch<N> = Box<dyn FnMut(&N) -> bool + Send>;

/// The input channels of a node's thread.
pub(crate) struct Lines<N: Replica> {
    /// Messages from other nodes.
    pub(crate) inbox: Receiver<Message>,
    /// Ticks of the clock.
    pub(crate) ticks: Receiver<Tick>,
    /// Requests from the rest of the program.
    pub(crate) requests: Receiver<Request<N>>,
    /// The signal to stop. Nothing is ever sent on this channel; closing it is the signal.
    pub(crate) stop: Receiver<Never>,
}

/// An uninhabited type, for channels that are only ever closed.
#[derive(Clone, Copy, Debug)]
pub(crate) enum Never {}

/// The functions registered with [`Request::Watch`]. They are called after every input.
pub(crate) struct Watches<N>(Vec<Watch<N>>);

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
    pub(crate) fn serve(&mut self, request: Request<N>, node: &mut N) -> Result<()> {
        match request {
            Request::Propose(proposal, promise) => node.propose(proposal, promise)?,
            Request::Ask(ask) => ask(node),
            Request::Watch(watch) => self.0.push(watch),
        }
        Ok(())
    }

    /// Calls every function with the node, and removes those that return `true`.
    pub(crate) fn look(&mut self, node: &N) {
        self.0.retain_mut(|watch| !watch(node));
    }
}

/// A handle to a node that runs in a thread. Dropping it stops the thread and waits for it to exit.
pub(crate) struct Member<N: Replica> {
    id: NodeId,
    requests: Sender<Request<N>>,
    stop: Option<Sender<Never>>,
    network: Network,
    thread: Option<JoinHandle<Result<N>>>,
}

impl<N: Replica> Member<N> {
    /// Starts a thread that runs `node` with the loop `run`.
    pub(crate) fn start(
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
        };
        Member {
            id,
            requests,
            stop: Some(stop),
            network: network.clone(),
            thread: Some(std::thread::spawn(move || run(node, lines))),
        }
    }

    /// Submits a proposal to this node, and returns when the node has received it. The outcome
    /// arrives on the ticket. If the node has stopped, or does not receive the proposal within
    /// [`TIMEOUT`], the outcome is `Outcome::Unknown`.
    pub(crate) fn propose(&self, proposal: Proposal<N::Command>) -> Ticket {
        let (promise, ticket) = Ticket::new();
        self.request(Request::Propose(proposal, promise));
        ticket
    }

    /// Sends a request to the thread. A request that the thread does not receive is dropped, which
    /// closes the channel on which the caller waits for the answer.
    fn request(&self, request: Request<N>) {
        drop(self.requests.send_timeout(request, TIMEOUT));
    }

    /// Calls `question` with the node, in the node's thread, and returns the result.
    ///
    /// # Errors
    /// If the thread has ended, or does not answer within [`TIMEOUT`].
    pub(crate) fn ask<R: Send + 'static>(
        &self,
        question: impl FnOnce(&mut N) -> R + Send + 'static,
    ) -> Result<R> {
        let (answer, answered) = bounded(1);
        let ask = Box::new(move |node: &mut N| drop(answer.send(question(node))));
        self.request(Request::Ask(ask));
        let answer = answered.recv_timeout(TIMEOUT);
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
    /// If the thread has ended, or after [`TIMEOUT`]. The error includes the node's state.
    pub(crate) fn wait_until(
        &self,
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
            .recv_timeout(TIMEOUT)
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
    /// get the outcome `Outcome::Unknown`.
    ///
    /// # Errors
    /// Returns the node's error if the node has failed.
    ///
    /// # Panics
    /// If the thread has panicked.
    pub(crate) fn stop(mut self) -> Result<N> {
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

impl<N: Replica> Drop for Member<N> {
    fn drop(&mut self) {
        drop(self.end());
    }
}
