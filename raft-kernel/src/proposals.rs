//! Proposals (paper, section 5.3).
//!
//! Only the leader turns proposals into entries. A follower forwards a proposal to the leader. A
//! proposal that is dropped is returned to the caller with the reason.
//!
//! Comments that say "trap N" refer to the table of known Raft bugs in `tests/claims/traps.rs`.

use crate::conf_change::ConfChange;
use crate::entry::Payload;
use crate::error::{DropReason, Error};
use crate::event::Event;
use crate::message::MessageBody;
use crate::raft::Raft;
use crate::state::Role;
use crate::storage::Storage;
use crate::{Index, NodeId, Term};

/// The result of a successful proposal. Even an appended or forwarded proposal may still be lost
/// before it is committed.
///
/// # Answering the client
/// The proposal has **succeeded** when you apply an entry with the index *and* the term from
/// [`Appended`](Proposed::Appended). A configuration change needs two more checks: the entry must
/// still contain it, since a refused change becomes an empty entry, and
/// [`apply_conf_change`](crate::RawNode::apply_conf_change) must accept it. A forwarded proposal
/// has no index, so recognize it by a unique id in its payload.
///
/// It has certainly **failed** in only two cases. Either proposing it returned
/// [`Error::ProposalDropped`], or it was appended and the entry that you *apply* at its index fails
/// one of these checks. Skipping a change because a snapshot covers it is not such a failure.
///
/// In every other case the outcome is **unknown**, and the proposal may still commit: after a
/// timeout, a change of leader or a restart, when its entry is overwritten in this node's log, and
/// when a snapshot covers its index. Retry it then only if the state machine recognizes repeated
/// commands. Once one attempt is unknown, a later attempt's failure does not settle it.
///
/// To recognize repeated commands, give each request a unique key, which the state machine keeps
/// for longer than any retry can take to arrive. Or use sessions: the cluster hands out session
/// ids, never reuses one, and refuses an id that it does not know. The client reports such a
/// refusal as unknown.
///
/// This node may never learn the outcome of a proposal, so give each request a deadline, after
/// which the client hears "unknown" and can turn to another node.
#[derive(Clone, Copy, Debug, PartialEq, Eq)]
pub enum Proposed {
    /// This node is the leader, and has appended the proposal to its log.
    Appended {
        /// The leader's term.
        term: Term,
        /// The index of the entry. If there are several, the index of the first one.
        index: Index,
    },
    /// The proposal was forwarded to the leader.
    Forwarded {
        /// The leader.
        to: NodeId,
    },
}

/// The payloads of a proposal. A single payload is passed as an array, so it needs no allocation;
/// `tests/claims/allocations.rs` checks this.
pub(crate) trait Payloads:
    AsRef<[Payload]> + AsMut<[Payload]> + IntoIterator<Item = Payload> + Into<Vec<Payload>>
{
}

impl Payloads for [Payload; 1] {}
impl Payloads for Vec<Payload> {}

fn total_len(payloads: &[Payload]) -> u64 {
    payloads
        .iter()
        .fold(0, |sum, payload| sum.saturating_add(payload.len()))
}

impl<S: Storage> Raft<S> {
    // ANCHOR: propose
    pub(crate) fn propose(&mut self, payloads: impl Payloads) -> Result<Proposed, Error> {
        match self.may_propose(payloads.as_ref()) {
            Ok(None) => self.propose_as_leader(payloads),
            Ok(Some(leader)) => {
                let payloads = payloads.into();
                self.send(leader, MessageBody::Propose { payloads });
                Ok(Proposed::Forwarded { to: leader })
            }
            Err(reason) => {
                let payloads = payloads.into();
                Err(Error::ProposalDropped { reason, payloads })
            }
        }
    }

    /// Checks whether the payloads can be accepted. Returns the leader to forward them to, if any.
    fn may_propose(&self, payloads: &[Payload]) -> Result<Option<NodeId>, DropReason> {
        if payloads.is_empty() {
            return Err(DropReason::Nothing);
        }
        if self.role != Role::Leader {
            return match self.leader {
                // A candidate has no leader either, so it also ends up here.
                None => Err(DropReason::NoLeader),
                Some(_) if !self.forward_proposals => Err(DropReason::NotForwarding),
                Some(leader) => Ok(Some(leader)),
            };
        }
        if !self.tracker.progress.contains(self.id) {
            return Err(DropReason::NotAMember);
        }
        if self.transferee.is_some() {
            return Err(DropReason::TransferInProgress);
        }
        if self.log.last_index() > crate::MAX_INDEX - payloads.len() as Index {
            return Err(DropReason::Exhausted);
        }
        // Always accept empty payloads. If no other proposal is pending, accept a proposal of any
        // size. Without these exceptions, the limit could refuse a proposal forever (trap 18).
        let bytes = total_len(payloads);
        let waiting = self.uncommitted_bytes;
        if waiting > 0 && bytes > 0 && waiting.saturating_add(bytes) > self.max_uncommitted_bytes {
            return Err(DropReason::TooMuchUncommitted);
        }
        Ok(None)
    }

    fn propose_as_leader(&mut self, mut payloads: impl Payloads) -> Result<Proposed, Error> {
        let index = self.log.last_index() + 1;
        for (payload, index) in payloads.as_mut().iter_mut().zip(index..) {
            let Payload::ConfChange(change) = payload else {
                continue;
            };
            match self.conf_change_refusal(change) {
                Some(why) if self.validate_conf_changes => {
                    // An empty entry takes the place of the change. A client that waits for this
                    // index can then see that the change did not happen (trap 22).
                    *payload = Payload::Empty;
                    self.events.emit(|| Event::RefusedConfChange { index, why });
                }
                _ => self.pending_conf_index = index,
            }
        }
        let bytes = total_len(payloads.as_ref());
        self.uncommitted_bytes = self.uncommitted_bytes.saturating_add(bytes);
        self.append_as_leader(payloads);
        self.broadcast_append()?;
        Ok(Proposed::Appended {
            term: self.term,
            index,
        })
    }
    // ANCHOR_END: propose

    /// Returns the reason why a configuration change cannot be appended now.
    // ANCHOR: conf_change_refusal
    fn conf_change_refusal(&self, change: &ConfChange) -> Option<&'static str> {
        let is_joint = self.tracker.config.voters.is_joint();
        if self.pending_conf_index > self.log.applied() {
            Some("an earlier change is not applied yet")
        } else if is_joint && !change.is_leave_joint() {
            Some("the joint configuration must be left first")
        } else if !is_joint && change.is_leave_joint() {
            Some("there is no joint configuration to leave")
        } else {
            None
        }
    }
    // ANCHOR_END: conf_change_refusal
}
