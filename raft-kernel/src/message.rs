//! The messages that nodes exchange.
//!
//! They are the RPCs of figure 2 of the paper and the extensions from the dissertation.

use bytes::Bytes;

use crate::entry::{Entries, EntryId, Payload};
use crate::state::Snapshot;
use crate::{Index, NodeId, Term};

/// A message from one node to another.
///
/// The caller delivers messages between the nodes. Messages may be lost, delayed and
/// reordered. They may also be duplicated, except for [`MessageBody::Propose`].
#[derive(Clone, Debug, PartialEq, Eq)]
#[cfg_attr(feature = "serde", derive(serde::Serialize, serde::Deserialize))]
pub struct Message {
    /// The sender.
    pub from: NodeId,
    /// The recipient.
    pub to: NodeId,
    /// The sender's term, with two exceptions. In a pre-vote request, and in a response that grants
    /// it, this is the term that the pre-candidate would start. In [`MessageBody::Propose`] and
    /// [`MessageBody::ReadIndex`], it is 0.
    pub term: Term,
    /// The content.
    pub body: MessageBody,
}

/// The content of a [`Message`].
#[derive(Clone, Debug, PartialEq, Eq)]
#[cfg_attr(feature = "serde", derive(serde::Serialize, serde::Deserialize))]
pub enum MessageBody {
    /// A candidate requests a vote (paper, section 5.2).
    RequestVote {
        /// The index of the candidate's last entry.
        last_index: Index,
        /// The term of the candidate's last entry.
        last_term: Term,
        /// The last entry that the candidate knows to be committed. If the voter refuses the
        /// request, it uses this entry to advance its own commit index.
        committed: EntryId,
        /// Whether this election is part of a leadership transfer (dissertation, section 3.10). If
        /// so, voters do not ignore the candidate, even if they have heard from the leader
        /// recently.
        transfer: bool,
    },
    /// The response to [`MessageBody::RequestVote`].
    RequestVoteResponse(VoteOutcome),
    /// A pre-candidate asks whether it would receive a vote (dissertation, section 9.6).
    RequestPreVote {
        /// The index of the pre-candidate's last entry.
        last_index: Index,
        /// The term of the pre-candidate's last entry.
        last_term: Term,
        /// The last entry that the pre-candidate knows to be committed.
        committed: EntryId,
    },
    /// The response to [`MessageBody::RequestPreVote`].
    RequestPreVoteResponse(VoteOutcome),
    /// The leader replicates entries (paper, section 5.3). Without entries, the message probes
    /// whether the follower's log matches, or announces a new commit index.
    AppendEntries {
        /// The index of the entry that precedes `entries`.
        prev_index: Index,
        /// The term of the entry that precedes `entries`.
        prev_term: Term,
        /// The leader's commit index.
        commit: Index,
        /// Consecutive entries that start at `prev_index + 1`. May be empty.
        entries: Entries,
    },
    /// The response to [`MessageBody::AppendEntries`] and [`MessageBody::InstallSnapshot`]. A node
    /// also sends it in reply to a stale heartbeat, to tell the old leader about the newer term.
    AppendEntriesResponse(AppendOutcome),
    /// The leader announces that it is still alive (paper, section 5.2).
    Heartbeat {
        /// The leader's commit index, capped at the last entry that this follower is known to have.
        commit: Index,
        /// The id of the latest pending read. A response to this heartbeat confirms that read and
        /// all earlier ones (dissertation, section 6.4). Under
        /// [`ReadMode::Lease`](crate::ReadMode::Lease), the id identifies the round of heartbeats
        /// instead.
        read: Option<ReadId>,
    },
    /// The response to [`MessageBody::Heartbeat`].
    HeartbeatResponse {
        /// The `read` field of the heartbeat, echoed back.
        read: Option<ReadId>,
    },
    /// The leader sends a snapshot, because the entries that the follower needs are compacted
    /// (paper, section 7).
    InstallSnapshot {
        /// The complete snapshot; a transport may split it. Boxed because this variant is rare and
        /// would be much larger than the other variants.
        snapshot: Box<Snapshot>,
    },
    /// The leader tells a follower to start an election immediately (dissertation, section 3.10).
    TimeoutNow,
    /// A follower forwards proposals to the leader.
    ///
    /// Deliver this message at most once, because the leader appends every copy. A command would
    /// commit twice, and a late copy of a configuration change could bring back a removed voter.
    /// [`forward_proposals`](crate::Config::forward_proposals) says what to do if the transport can
    /// duplicate messages.
    Propose {
        /// The payloads to append, in this order.
        payloads: Vec<Payload>,
    },
    /// A follower forwards a request to transfer leadership.
    TransferLeader {
        /// The target of the transfer.
        transferee: NodeId,
    },
    /// A follower requests a read index from the leader (dissertation, section 6.4).
    ReadIndex {
        /// The id that the follower assigned to the request.
        read: ReadId,
    },
    /// The response to [`MessageBody::ReadIndex`].
    ReadIndexResponse {
        /// The id of the request.
        read: ReadId,
        /// The read index: a state machine that has applied this entry may serve the read.
        index: Index,
    },
}

/// The response to a [`MessageBody::RequestVote`] or a [`MessageBody::RequestPreVote`].
#[derive(Clone, Copy, Debug, PartialEq, Eq)]
#[cfg_attr(feature = "serde", derive(serde::Serialize, serde::Deserialize))]
pub enum VoteOutcome {
    /// The voter grants its vote. For a pre-vote: the voter would grant it.
    Granted,
    /// The voter refuses its vote.
    Refused {
        /// The last entry that the voter knows to be committed. The candidate uses this to advance
        /// its own commit index.
        committed: EntryId,
    },
}

/// The response to a [`MessageBody::AppendEntries`] or a [`MessageBody::InstallSnapshot`].
#[derive(Clone, Copy, Debug, PartialEq, Eq)]
#[cfg_attr(feature = "serde", derive(serde::Serialize, serde::Deserialize))]
pub enum AppendOutcome {
    /// The follower's log matches the leader's up to `match_index`, and these entries are durable.
    Accepted {
        /// The last index at which the logs are known to match.
        match_index: Index,
    },
    /// The follower's log has no entry with the `prev_index` and `prev_term` of the append.
    Rejected {
        /// The `prev_index` of the rejected message.
        prev_index: Index,
        /// The highest index at which the logs might match, according to the follower.
        hint_index: Index,
        /// The term of the follower's entry at `hint_index`, or 0 if it has none.
        hint_term: Term,
    },
}

/// The id of a read request. Two nodes can assign the same id.
///
/// A node never reuses an id, so a late response cannot be mistaken for the response to a newer
/// request. To keep this guarantee across restarts, give the node a new
/// [`Config::seed`](crate::Config::seed) each time it starts.
#[derive(Clone, Copy, Debug, PartialEq, Eq, PartialOrd, Ord, Hash)]
#[cfg_attr(feature = "serde", derive(serde::Serialize, serde::Deserialize))]
pub struct ReadId(pub u64);

/// A read that can be served as soon as the state machine has applied `index`.
///
/// The result of the read is then linearizable.
#[derive(Clone, Debug, PartialEq, Eq)]
pub struct ReadState {
    /// The read index: the entry that must be applied before the read.
    pub index: Index,
    /// The context that was passed to [`RawNode::read_index`](crate::RawNode::read_index).
    pub context: Bytes,
}

impl MessageBody {
    /// Returns the name of the message in the protocol, for example `"AppendEntries"`.
    pub fn name(&self) -> &'static str {
        match self {
            MessageBody::RequestVote { .. } => "RequestVote",
            MessageBody::RequestVoteResponse(_) => "RequestVoteResponse",
            MessageBody::RequestPreVote { .. } => "RequestPreVote",
            MessageBody::RequestPreVoteResponse(_) => "RequestPreVoteResponse",
            MessageBody::AppendEntries { .. } => "AppendEntries",
            MessageBody::AppendEntriesResponse(_) => "AppendEntriesResponse",
            MessageBody::Heartbeat { .. } => "Heartbeat",
            MessageBody::HeartbeatResponse { .. } => "HeartbeatResponse",
            MessageBody::InstallSnapshot { .. } => "InstallSnapshot",
            MessageBody::TimeoutNow => "TimeoutNow",
            MessageBody::Propose { .. } => "Propose",
            MessageBody::TransferLeader { .. } => "TransferLeader",
            MessageBody::ReadIndex { .. } => "ReadIndex",
            MessageBody::ReadIndexResponse { .. } => "ReadIndexResponse",
        }
    }
}
