//! Forwards proposals from this node's clients to the leader.
//!
//! Each proposal is sent only once. A request number links the leader's response to the proposals
//! that it answers. If there is no response, the outcome is "unknown".

use std::collections::BTreeMap;

use raft_kernel::NodeId;

use crate::outcome::{Doubt, Outcome};
use crate::waiting::Answer;
use crate::wire::frame::Proposal;
use crate::wire::numbers::RequestNumbers;

/// The size in bytes at which a batch of proposals is full. The last proposal added to a batch may
/// push it over this size, but the batch still fits in a frame.
const FRAME_BYTES: usize = 256 << 10;

/// The overhead of a proposal on the wire in bytes. It counts towards [`FRAME_BYTES`].
const OVERHEAD: usize = 32;

/// A request that was sent to the leader and not answered yet.
pub struct Sent {
    /// The leader to which it was sent.
    to: NodeId,
    /// Where to send the responses, in the order of the proposals.
    pub answers: Vec<Answer>,
    /// The tick at which the request times out.
    pub deadline: u64,
}

/// Proposals that are waiting to be sent or answered.
#[derive(Default)]
pub struct Forwarding {
    queued: Vec<(Proposal, Answer)>,
    sent: BTreeMap<u64, Sent>,
    /// The number of proposals in `sent`.
    sent_proposals: usize,
    numbers: RequestNumbers,
}

impl Forwarding {
    /// Returns the number of proposals.
    pub fn len(&self) -> usize {
        self.queued.len() + self.sent_proposals
    }

    /// Returns `true` if there are no proposals.
    pub fn is_empty(&self) -> bool {
        self.len() == 0
    }

    /// Queues a proposal, so that it can be sent together with others.
    pub fn queue(&mut self, proposal: Proposal, answer: Answer) {
        self.queued.push((proposal, answer));
    }

    /// Removes and returns the queued proposals, in as few batches as possible.
    pub fn take_batches(&mut self) -> Vec<(Vec<Proposal>, Vec<Answer>)> {
        let (mut batches, mut bytes) = (Vec::<(Vec<_>, Vec<_>)>::new(), FRAME_BYTES);
        for (proposal, answer) in self.queued.drain(..) {
            if bytes >= FRAME_BYTES {
                batches.push((Vec::new(), Vec::new()));
                bytes = 0;
            }
            bytes += proposal.len() + OVERHEAD;
            if let Some((proposals, answers)) = batches.last_mut() {
                proposals.push(proposal);
                answers.push(answer);
            }
        }
        batches
    }

    /// Returns the number of the next request.
    pub fn next_request(&self) -> u64 {
        self.numbers.peek()
    }

    /// Records that a request was sent to `to`, with the number from [`Forwarding::next_request`].
    pub fn sent(&mut self, to: NodeId, answers: Vec<Answer>, deadline: u64) {
        self.sent_proposals += answers.len();
        let request = Sent {
            to,
            answers,
            deadline,
        };
        self.sent.insert(self.numbers.take(), request);
    }

    /// Handles a response from `from` that contains `places` log positions. Returns `None` if no
    /// pending request matches the response, for example after a timeout or a restart of this node.
    pub fn answered(&mut self, from: NodeId, request: u64, places: usize) -> Option<Sent> {
        let asked = |sent: &&Sent| sent.to == from && sent.answers.len() == places;
        self.sent.get(&request).filter(asked)?;
        self.sent_proposals -= places;
        self.sent.remove(&request)
    }

    /// Gives up on requests that have timed out.
    pub fn expire(&mut self, now: u64) {
        self.give_up(Doubt::NoAnswer, |sent| sent.deadline <= now);
    }

    /// Handles a lost connection to `peer`. Requests may have been lost with it.
    pub fn lost(&mut self, peer: NodeId) {
        self.give_up(Doubt::ConnectionLost(peer), |sent| sent.to == peer);
    }

    fn give_up(&mut self, doubt: Doubt, is_over: impl Fn(&Sent) -> bool) {
        self.sent.retain(|_, sent| {
            if !is_over(sent) {
                return true;
            }
            self.sent_proposals -= sent.answers.len();
            answer_all(std::mem::take(&mut sent.answers), &Outcome::Unknown(doubt));
            false
        });
    }
}

/// Sends the same outcome to all clients.
pub fn answer_all(answers: Vec<Answer>, outcome: &Outcome) {
    for answer in answers {
        // The client may have disconnected, which is not an error.
        let _ = answer.send(outcome.clone());
    }
}
