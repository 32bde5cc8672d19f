//! The clients, which propose numbers.
//!
//! A client proposes a number again only if it is certain that the number will not be committed.
//! Otherwise, the number could be added twice.

use std::collections::{BTreeMap, BTreeSet};

use raft_kernel::NodeId;

use super::{Event, NODES, Simulated, Simulation, Slot, Verdict, failed};
use crate::cluster::{Outcome, Proposal, Ticket};

/// The range of the proposed numbers, which are all different.
const NUMBERS: std::ops::RangeInclusive<u64> = 1..=1_000_000;
/// The time that a client waits before it proposes a number again, in milliseconds.
const RETRY_PAUSE: std::ops::RangeInclusive<u64> = 200..=1000;
/// The time between two checks for missing answers after the faults have ended, in milliseconds.
pub(super) const CHECK_INTERVAL: u64 = 1000;

/// The state of all clients.
#[derive(Debug, Default)]
pub(super) struct Clients {
    /// All numbers that were ever proposed.
    numbers: BTreeSet<u64>,
    /// The proposals without an answer, by node and number.
    waiting: BTreeMap<(NodeId, u64), Ticket>,
    /// The number of scheduled retries.
    to_retry: usize,
    /// The number of scheduled events with new proposals.
    pub(super) to_come: usize,
}

impl Clients {
    /// Returns how many answers are outstanding. A scheduled batch of new proposals counts as one,
    /// whatever its size.
    pub(super) fn open(&self) -> usize {
        self.waiting.len() + self.to_retry + self.to_come
    }

    fn take_answers(&mut self, id: NodeId) -> Vec<(u64, Outcome)> {
        let of_node = self.waiting.range((id, 0)..=(id, u64::MAX));
        let answers =
            of_node.filter_map(|((_, number), ticket)| Some((*number, ticket.outcome()?)));
        let answers: Vec<_> = answers.collect();
        for (number, _) in &answers {
            self.waiting.remove(&(id, *number));
        }
        answers
    }
}

impl<N: Simulated> Simulation<N> {
    /// Proposes `count` new numbers to a random node.
    pub(super) fn propose(&mut self, count: u64) -> Verdict {
        self.clients.to_come -= 1;
        let id = self.some_node();
        for _ in 0..count {
            let number = self.new_number();
            self.propose_to(number, id)?;
        }
        self.settle(id)?;
        // `settle` collects answers only after a turn of the loop. A dropped proposal is answered
        // without a turn, so collect its answer here.
        self.hear_answers(id);
        Ok(())
    }

    /// Proposes a number again, to node `id`.
    pub(super) fn propose_again(&mut self, number: u64, id: NodeId) -> Verdict {
        self.clients.to_retry -= 1;
        self.propose_to(number, id)?;
        self.settle(id)?;
        self.hear_answers(id);
        Ok(())
    }

    fn propose_to(&mut self, number: u64, id: NodeId) -> Verdict {
        let Some(Slot::Running(node)) = self.nodes.get_mut(&id) else {
            // The connection is refused, so this proposal is definitely not in any log.
            let other = self.some_node();
            self.retry_later(number, other);
            return Ok(());
        };
        let (promise, ticket) = Ticket::new();
        node.propose(Proposal::Command(number), promise)
            .map_err(|error| failed(id, &*error))?;
        self.clients.waiting.insert((id, number), ticket);
        Ok(())
    }

    /// Handles the answers that a node has given since the last call.
    pub(super) fn hear_answers(&mut self, id: NodeId) {
        for (number, outcome) in self.clients.take_answers(id) {
            match outcome {
                // This proposal was never in a log.
                Outcome::Dropped { leader, .. } => {
                    let next = leader.unwrap_or_else(|| self.some_node());
                    self.retry_later(number, next);
                }
                // This proposal was in a log, but will never be committed.
                Outcome::Replaced | Outcome::Refused => {
                    let next = self.some_node();
                    self.retry_later(number, next);
                }
                // After an unknown outcome, a retry could add the number twice.
                Outcome::Applied { .. } | Outcome::Unknown => {}
            }
        }
    }

    /// Proposes a number again, after a pause.
    fn retry_later(&mut self, number: u64, to: NodeId) {
        self.clients.to_retry += 1;
        let then = self.now + self.random.between(RETRY_PAUSE);
        self.queue.at(then, Event::ProposeAgain(number, to));
    }

    /// If some proposals are still unanswered, proposes a new number to make the log grow. This is
    /// needed because a node may have removed a proposed entry from its log. The node learns the
    /// outcome of that proposal only when it applies an entry at the same index, so the log must
    /// first grow back to that index.
    pub(super) fn look_for_answers(&mut self) -> Verdict {
        self.queue
            .at(self.now + CHECK_INTERVAL, Event::LookForAnswers);
        if self.clients.waiting.is_empty() {
            return Ok(());
        }
        self.clients.to_come += 1;
        self.propose(1)
    }

    fn new_number(&mut self) -> u64 {
        loop {
            let number = self.random.between(NUMBERS);
            if self.clients.numbers.insert(number) {
                return number;
            }
        }
    }

    pub(super) fn some_node(&mut self) -> NodeId {
        self.random.between(NODES[0]..=NODES[NODES.len() - 1])
    }
}
