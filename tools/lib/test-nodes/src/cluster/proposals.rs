//! Reports the outcome of each proposal to its proposer.
//!
//! An appended entry is not committed yet, and may never be: a later leader can replace it (section
//! 5.3 of the paper). So the node remembers the index and term of each proposed entry, and waits
//! until an entry is applied at that index. Only then is the outcome certain. The node keeps
//! waiting even if it has removed the proposed entry from its own log. Another node may have a
//! copy, so the entry may still be committed.

use std::cell::Cell;
use std::collections::BTreeMap;
use std::fmt;
use std::sync::mpsc::{Receiver, RecvTimeoutError, Sender, TryRecvError, channel};
use std::time::Duration;

use raft_kernel::{
    ConfChange, ConfState, DropReason, Entry, Error, Index, MemoryStorage, NodeId, Payload,
    Proposed, RawNode, Term,
};

/// A proposal: a command for the state machine, or a configuration change.
#[derive(Clone, Debug, PartialEq, Eq)]
pub enum Proposal<C> {
    /// A command for the state machine.
    Command(C),
    /// A configuration change.
    Change(ConfChange),
}

impl<C> Proposal<C> {
    /// Encodes the command as bytes for the log. A configuration change stays as it is.
    pub fn encoded(self, encode: impl FnOnce(&C) -> Vec<u8>) -> Proposal<Vec<u8>> {
        match self {
            Proposal::Command(command) => Proposal::Command(encode(&command)),
            Proposal::Change(change) => Proposal::Change(change),
        }
    }
}

/// The outcome of a proposal.
#[derive(Clone, Copy, Debug, PartialEq, Eq)]
pub enum Outcome {
    /// The entry is committed, and this node has applied it.
    Applied {
        /// The index of the entry.
        index: Index,
    },
    /// The proposal is not in any log. Retry it. If `leader` is set, send the retry to that node.
    Dropped {
        /// Why the proposal was dropped.
        reason: DropReason,
        /// The leader, if this node knows it.
        leader: Option<NodeId>,
    },
    /// Another leader's entry has replaced the proposed entry in the log. Retry the proposal.
    Replaced,
    /// The configuration has not changed: either this change is impossible, or another change
    /// was in progress. In the second case, retry the proposal.
    Refused,
    /// This node does not know the outcome, for example because it stopped or received a snapshot.
    /// The proposal may or may not take effect.
    Unknown,
}

impl fmt::Display for Outcome {
    fn fmt(&self, f: &mut fmt::Formatter<'_>) -> fmt::Result {
        match self {
            Outcome::Applied { index } => write!(f, "applied as entry {index}"),
            Outcome::Dropped {
                reason,
                leader: None,
            } => write!(f, "dropped: {reason}"),
            Outcome::Dropped {
                reason,
                leader: Some(leader),
            } => write!(f, "dropped: {reason}; the leader is node {leader}"),
            Outcome::Replaced => f.write_str("replaced by another leader's entry"),
            Outcome::Refused => f.write_str("refused: the configuration has not changed"),
            Outcome::Unknown => f.write_str("unknown: it may or may not take effect"),
        }
    }
}

/// The sending half of a proposal's answer channel. The node uses it to report the outcome. If the
/// promise is dropped, the outcome is [`Outcome::Unknown`].
#[derive(Debug)]
pub struct Promise(Sender<Outcome>);

/// The receiving half of a proposal's answer channel. The proposer reads the outcome from it.
#[derive(Debug)]
pub struct Ticket {
    answer: Receiver<Outcome>,
    /// The outcome, once it has arrived.
    known: Cell<Option<Outcome>>,
}

impl Ticket {
    /// Creates the two halves of a proposal's answer channel.
    pub fn new() -> (Promise, Ticket) {
        let (promise, answer) = channel();
        let known = Cell::new(None);
        (Promise(promise), Ticket { answer, known })
    }

    /// Returns the outcome, or `None` if it is not known yet. Does not wait.
    pub fn outcome(&self) -> Option<Outcome> {
        self.known.get().or_else(|| match self.answer.try_recv() {
            Err(TryRecvError::Empty) => None,
            answer => self.learn(answer.ok()),
        })
    }

    /// Waits for the outcome. Returns `None` if it has not arrived after `timeout`.
    pub fn wait(&self, timeout: Duration) -> Option<Outcome> {
        self.known
            .get()
            .or_else(|| match self.answer.recv_timeout(timeout) {
                Err(RecvTimeoutError::Timeout) => None,
                answer => self.learn(answer.ok()),
            })
    }

    /// Stores the outcome. `None` means that the promise was dropped.
    fn learn(&self, answer: Option<Outcome>) -> Option<Outcome> {
        self.known.set(answer.or(Some(Outcome::Unknown)));
        self.known.get()
    }
}

impl Promise {
    /// Reports the outcome. If the proposer has dropped its ticket, the outcome is discarded.
    pub fn keep(self, outcome: Outcome) {
        let _ = self.0.send(outcome);
    }
}

/// A node's proposals whose outcome is not known yet.
#[derive(Debug, Default)]
pub struct Proposals {
    waiting: BTreeMap<(Index, Term), Waiting>,
}

#[derive(Debug)]
struct Waiting {
    is_change: bool,
    promise: Promise,
}

impl Proposals {
    /// Submits a proposal to the engine, and remembers the index and term of the new entry. If the
    /// engine drops the proposal, reports that at once.
    ///
    /// # Errors
    /// If the engine has stopped.
    pub fn propose(
        &mut self,
        raft: &mut RawNode<MemoryStorage>,
        proposal: Proposal<Vec<u8>>,
        promise: Promise,
    ) -> Result<(), Error> {
        let leader = raft.leader();
        let is_change = matches!(proposal, Proposal::Change(_));
        let answer = match proposal {
            Proposal::Command(command) => raft.propose(command),
            Proposal::Change(change) => raft.propose_conf_change(change),
        };
        match answer {
            Ok(Proposed::Appended { term, index }) => {
                let waiting = Waiting { is_change, promise };
                self.waiting.insert((index, term), waiting);
            }
            // The leader will not report the outcome to this node.
            Ok(Proposed::Forwarded { .. }) => promise.keep(Outcome::Unknown),
            Err(Error::ProposalDropped { reason, .. }) => {
                promise.keep(Outcome::Dropped { reason, leader });
            }
            Err(error) => return Err(error),
        }
        Ok(())
    }

    /// Reports the outcome of every proposal that was appended at this entry's index. Call this
    /// method for each entry, in log order, once the entry has been applied.
    pub fn applied(&mut self, entry: &Entry) {
        let is_change = matches!(entry.payload, Payload::ConfChange(_));
        // Earlier calls handled all lower indexes, so `up_to` returns only proposals at this index.
        for ((_, term), waiting) in self.up_to(entry.index) {
            waiting.promise.keep(if term != entry.term {
                Outcome::Replaced
            } else if waiting.is_change && !is_change {
                Outcome::Refused
            } else {
                Outcome::Applied { index: entry.index }
            });
        }
    }

    /// Handles the engine's result for a committed configuration change. Returns the new
    /// configuration, or `None` if the change is impossible. An impossible change is not fatal: the
    /// proposer gets `Outcome::Refused`, and every node keeps running.
    ///
    /// # Errors
    /// If the engine has failed. The node must then stop.
    pub fn changed(
        &mut self,
        entry: &Entry,
        answer: Result<ConfState, Error>,
    ) -> Result<Option<ConfState>, Error> {
        match answer {
            Ok(conf_state) => Ok(Some(conf_state)),
            Err(error) if error.is_fatal() => Err(error),
            Err(_) => {
                if let Some(waiting) = self.waiting.remove(&(entry.index, entry.term)) {
                    waiting.promise.keep(Outcome::Refused);
                }
                Ok(None)
            }
        }
    }

    /// Reports [`Outcome::Unknown`] for all proposals up to and including `index`. Call this method
    /// when the node has installed a snapshot that ends at `index`: the snapshot does not show
    /// whether the proposed entries were committed or replaced.
    pub fn covered(&mut self, index: Index) {
        for (_, waiting) in self.up_to(index) {
            waiting.promise.keep(Outcome::Unknown);
        }
    }

    /// Removes and returns the proposals up to and including `index`.
    fn up_to(&mut self, index: Index) -> BTreeMap<(Index, Term), Waiting> {
        let later = self.waiting.split_off(&(index + 1, 0));
        std::mem::replace(&mut self.waiting, later)
    }

    /// The number of proposals whose outcome is not known yet.
    pub fn len(&self) -> usize {
        self.waiting.len()
    }

    /// Whether all proposals have been answered.
    pub fn is_empty(&self) -> bool {
        self.waiting.is_empty()
    }
}
