//! Typed events that report what a node does, for logs, metrics and tests.

use std::fmt;

use crate::progress::ProgressState;
use crate::state::Role;
use crate::tracker::Configuration;
use crate::{Index, NodeId, Term};

/// An event inside a node. The [`Display`](fmt::Display) implementation formats the event as a log
/// message.
#[derive(Clone, Debug, PartialEq, Eq)]
#[non_exhaustive]
pub enum Event {
    /// The node changed its role or its term.
    BecameRole {
        /// The new role.
        role: Role,
        /// The new term.
        term: Term,
    },
    /// The node did not start an election. If its election timeout had expired, the node has also
    /// forgotten its leader, so that it can vote for another candidate.
    CampaignRefused(CampaignRefusal),
    /// The node responded to a request for its vote.
    Voted {
        /// The candidate or pre-candidate.
        candidate: NodeId,
        /// The term in which the candidate would be the leader.
        term: Term,
        /// Whether this was a pre-vote.
        pre_vote: bool,
        /// Whether the node granted its vote.
        granted: bool,
    },
    /// The candidate or pre-candidate received a response to its vote request.
    CountedVotes {
        /// The number of votes granted so far.
        granted: usize,
        /// The number of votes refused so far.
        refused: usize,
    },
    /// The node ignored a candidate because it has heard from a leader recently.
    IgnoredCandidate {
        /// The candidate or pre-candidate.
        candidate: NodeId,
    },
    /// The node learned that more entries are committed, either from a vote request that it refused
    /// or from a refusal of its own request.
    LearnedCommit {
        /// The other node: either the voter that refused this node's request, or the candidate that
        /// this node refused.
        from: NodeId,
        /// The new commit index.
        index: Index,
    },
    /// The leader has not heard from a majority for an election timeout, and steps down.
    LostQuorum,
    /// Storage has not acknowledged any write within
    /// [`Config::write_timeout`](crate::Config::write_timeout). A leader steps down, unless it is
    /// the only voter.
    StorageStalled {
        /// The number of ticks without an acknowledgement.
        ticks: u32,
    },
    /// Storage has acknowledged a write after a stall.
    StorageRecovered {
        /// The number of ticks without an acknowledgement.
        ticks: u32,
    },
    /// The follower rejected an append because it does not have the preceding entry.
    RejectedAppend {
        /// The index of the preceding entry.
        prev_index: Index,
    },
    /// The leader changed how it replicates to a follower.
    FollowerProgress {
        /// The follower.
        follower: NodeId,
        /// The new replication state.
        state: ProgressState,
        /// The index of the next entry to send.
        next: Index,
    },
    /// The leader sent a snapshot because the entries that the follower needs are compacted.
    SentSnapshot {
        /// The follower.
        follower: NodeId,
        /// The index of the last entry that the snapshot includes.
        index: Index,
    },
    /// The node replaced its log with a received snapshot.
    RestoredSnapshot {
        /// The index of the last entry that the snapshot includes.
        index: Index,
        /// The term of that entry.
        term: Term,
    },
    /// The node ignored a received snapshot, because its log already has every entry that the
    /// snapshot covers.
    IgnoredSnapshot {
        /// The index of the last entry that the snapshot includes.
        index: Index,
    },
    /// The node switched to this configuration.
    SwitchedConfiguration(Configuration),
    /// The leader refused a configuration change and appended an empty entry instead.
    RefusedConfChange {
        /// The index of the entry.
        index: Index,
        /// The reason.
        why: &'static str,
    },
    /// The node ignored an acknowledgement from its storage: the term or the log has changed since
    /// the write, or an earlier acknowledgement has already covered the entries.
    IgnoredStaleAppend {
        /// The last index that was acknowledged.
        index: Index,
    },
    /// The leader started a leadership transfer.
    TransferStarted {
        /// The target of the transfer.
        transferee: NodeId,
    },
    /// The leader abandoned a leadership transfer, or stepped down during one. A successful
    /// transfer also causes this event, because it makes the leader step down.
    TransferAborted {
        /// The target of the transfer.
        transferee: NodeId,
    },
    /// The follower forgot its leader, as requested by
    /// [`forget_leader`](crate::RawNode::forget_leader).
    ForgotLeader {
        /// The leader.
        leader: NodeId,
    },
    /// The node started with a stored commit index beyond the end of its log. It continues with the
    /// last index of the log as its commit index. The sink receives this event before
    /// [`with_events`](crate::RawNode::with_events) returns.
    ///
    /// What the event means depends on the storage:
    ///
    /// - If the storage orders its writes, so that a hard state never becomes durable before the
    ///   snapshot and the entries that it refers to, the event proves that the log has lost
    ///   committed entries. The node's vote could then elect a leader that lacks them. Drop the
    ///   node before you give it any input, and replace it, as after
    ///   [`Error::LostEntries`](crate::Error::LostEntries). Act on the first report, because the
    ///   next hard state overwrites the evidence.
    /// - Otherwise, the event proves no loss, because a crash may have interrupted a write that the
    ///   node never acknowledged. But such a storage is unsafe if it returns that commit index: the
    ///   index can also cover old entries that the write was about to replace, which the node would
    ///   then apply.
    ///
    /// A start without this event does not prove that the log is complete. The stored commit index
    /// may lag behind the entries that the node has acknowledged, or may have been lost with them.
    CommitBeyondLog {
        /// The stored commit index.
        committed: Index,
        /// The last index of the log.
        last_index: Index,
    },
}

/// The reason why a node did not start an election.
#[derive(Clone, Copy, Debug, PartialEq, Eq)]
#[non_exhaustive]
pub enum CampaignRefusal {
    /// The node is already the leader.
    AlreadyLeader,
    /// The node is not a voter, or a received snapshot has not been persisted yet.
    NotPromotable,
    /// A committed configuration change has not been applied yet.
    UnappliedConfChange,
    /// The node has recently heard from a leader, and that leader may be serving reads under a
    /// lease.
    HearsFromLeader,
    /// Storage has gone too long without acknowledging a write, so the node's own vote would be
    /// stored too late.
    StorageSilent,
    /// The highest possible term or index has been reached.
    NoMoreTerms,
}

impl fmt::Display for Event {
    fn fmt(&self, f: &mut fmt::Formatter<'_>) -> fmt::Result {
        match self {
            Event::BecameRole { role, term } => write!(f, "became {role} at term {term}"),
            Event::CampaignRefused(why) => write!(f, "cannot campaign: {why}"),
            Event::Voted {
                candidate,
                term,
                pre_vote,
                granted,
            } => {
                let verb = if *granted { "gave" } else { "refused" };
                let what = if *pre_vote { "pre-vote" } else { "vote" };
                write!(f, "{verb} node {candidate} its {what} for term {term}")
            }
            Event::CountedVotes { granted, refused } => {
                let votes = if *granted == 1 { "vote" } else { "votes" };
                let refusals = if *refused == 1 { "refusal" } else { "refusals" };
                write!(f, "has {granted} {votes} and {refused} {refusals}")
            }
            Event::IgnoredCandidate { candidate } => {
                write!(
                    f,
                    "ignored candidate {candidate}, because it has recently heard from a leader"
                )
            }
            Event::LearnedCommit { from, index } => {
                write!(
                    f,
                    "learned from node {from} that index {index} is committed"
                )
            }
            Event::LostQuorum => {
                f.write_str("steps down, because it has not heard from a majority")
            }
            Event::StorageStalled { ticks } => {
                write!(f, "storage has acknowledged no write for {ticks} ticks")
            }
            Event::StorageRecovered { ticks } => {
                write!(
                    f,
                    "storage resumed acknowledging writes after {ticks} ticks"
                )
            }
            Event::RejectedAppend { prev_index } => {
                write!(f, "rejected an append: no such entry at index {prev_index}")
            }
            Event::FollowerProgress {
                follower,
                state,
                next,
            } => {
                let way = match state {
                    ProgressState::Probe => "probes",
                    ProgressState::Replicate => "replicates to",
                    ProgressState::Snapshot => "waits for a snapshot to reach",
                };
                write!(f, "{way} node {follower}, next index {next}")
            }
            Event::SentSnapshot { follower, index } => {
                write!(f, "sent node {follower} a snapshot up to index {index}")
            }
            Event::RestoredSnapshot { index, term } => {
                write!(f, "restored a snapshot up to index {index} of term {term}")
            }
            Event::IgnoredSnapshot { index } => {
                write!(f, "ignored a snapshot up to index {index}")
            }
            Event::SwitchedConfiguration(config) => {
                write!(f, "switched to configuration {config}")
            }
            Event::RefusedConfChange { index, why } => {
                write!(
                    f,
                    "refused the configuration change at index {index}: {why}"
                )
            }
            Event::IgnoredStaleAppend { index } => {
                write!(f, "ignored a late acknowledgement of index {index}")
            }
            Event::TransferStarted { transferee } => {
                write!(f, "transfers its leadership to node {transferee}")
            }
            Event::TransferAborted { transferee } => {
                write!(
                    f,
                    "is no longer transferring its leadership to node {transferee}"
                )
            }
            Event::ForgotLeader { leader } => write!(f, "forgot its leader, node {leader}"),
            Event::CommitBeyondLog {
                committed,
                last_index,
            } => write!(
                f,
                "the stored commit index is {committed}, but the log ends at index {last_index}"
            ),
        }
    }
}

impl fmt::Display for CampaignRefusal {
    fn fmt(&self, f: &mut fmt::Formatter<'_>) -> fmt::Result {
        f.write_str(match self {
            CampaignRefusal::AlreadyLeader => "it is already the leader",
            CampaignRefusal::NotPromotable => {
                "it is not a voter, or a snapshot is waiting to be applied"
            }
            CampaignRefusal::UnappliedConfChange => {
                "a committed configuration change must be applied first"
            }
            CampaignRefusal::HearsFromLeader => "that could break the leader's lease",
            CampaignRefusal::StorageSilent => "its storage does not acknowledge its writes",
            CampaignRefusal::NoMoreTerms => "the term or log index is at its maximum",
        })
    }
}

/// The receiver of all events, if there is one.
pub(crate) struct EventSink(Option<Box<dyn FnMut(Event) + Send>>);

impl EventSink {
    pub(crate) fn none() -> Self {
        EventSink(None)
    }

    pub(crate) fn new(sink: Box<dyn FnMut(Event) + Send>) -> Self {
        EventSink(Some(sink))
    }

    /// Sends an event to the receiver. If there is no receiver, the event is not even created.
    pub(crate) fn emit(&mut self, event: impl FnOnce() -> Event) {
        if let Some(sink) = &mut self.0 {
            sink(event());
        }
    }
}
