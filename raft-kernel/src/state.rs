//! The state of a node, the members of a cluster, and snapshots.

use bytes::Bytes;

use crate::{Index, NodeId, Term};

/// The persistent state of a node apart from its log (paper, figure 2).
///
/// The protocol relies on `term` and `vote`, so they must survive a crash. `commit` lets a
/// restarted node apply its committed entries without waiting for a leader. It must survive only if
/// it [covers a configuration change](crate::RawNode::apply_conf_change), but it must never be
/// stored [ahead of the entries](crate::AppendWork).
#[derive(Clone, Copy, Debug, Default, PartialEq, Eq)]
#[cfg_attr(feature = "serde", derive(serde::Serialize, serde::Deserialize))]
pub struct HardState {
    /// The latest term that the node has seen.
    pub term: Term,
    /// The candidate that received the node's vote in this term.
    pub vote: Option<NodeId>,
    /// The highest index known to be committed.
    pub commit: Index,
}

/// The volatile state of a node that is of interest to its caller.
#[derive(Clone, Copy, Debug, Default, PartialEq, Eq)]
#[cfg_attr(feature = "serde", derive(serde::Serialize, serde::Deserialize))]
pub struct SoftState {
    /// The leader of the current term, if the node knows it.
    pub leader: Option<NodeId>,
    /// The role of the node.
    pub role: Role,
}

/// The role of a node: one of the three roles in section 5.1 of the paper, or pre-candidate.
#[derive(Clone, Copy, Debug, Default, PartialEq, Eq, Hash)]
#[cfg_attr(feature = "serde", derive(serde::Serialize, serde::Deserialize))]
pub enum Role {
    /// Responds to leaders and candidates.
    #[default]
    Follower,
    /// Asks whether it could win an election, before it starts a new term (dissertation, section
    /// 9.6).
    PreCandidate,
    /// Requests votes in a new term.
    Candidate,
    /// Appends entries to the log and replicates them. There is at most one leader per term.
    Leader,
}

impl std::fmt::Display for Role {
    fn fmt(&self, f: &mut std::fmt::Formatter<'_>) -> std::fmt::Result {
        f.pad(match self {
            Role::Follower => "follower",
            Role::PreCandidate => "pre-candidate",
            Role::Candidate => "candidate",
            Role::Leader => "leader",
        })
    }
}

/// The members of a cluster, in the form that snapshots store.
///
/// While the configuration is *joint* (dissertation, section 4.3), every decision needs a majority
/// of `voters` and a majority of `voters_outgoing`. Otherwise, `voters_outgoing` is empty.
#[derive(Clone, Debug, Default, PartialEq, Eq)]
#[cfg_attr(feature = "serde", derive(serde::Serialize, serde::Deserialize))]
pub struct ConfState {
    /// The voters. In a joint configuration, the incoming voters.
    pub voters: Vec<NodeId>,
    /// In a joint configuration, the outgoing voters.
    pub voters_outgoing: Vec<NodeId>,
    /// Nodes that receive the log, but whose votes are not counted (dissertation, section 4.2.1).
    pub learners: Vec<NodeId>,
    /// Outgoing voters that become learners when the joint configuration is left.
    pub learners_next: Vec<NodeId>,
    /// Whether the leader leaves the joint configuration automatically.
    pub auto_leave: bool,
}

impl ConfState {
    /// Creates a configuration with the given voters and no other members.
    pub fn of_voters(voters: impl IntoIterator<Item = NodeId>) -> Self {
        ConfState {
            voters: voters.into_iter().collect(),
            ..ConfState::default()
        }
    }

    /// Returns `true` if `id` is a voter or a learner.
    pub fn contains(&self, id: NodeId) -> bool {
        [
            &self.voters,
            &self.voters_outgoing,
            &self.learners,
            &self.learners_next,
        ]
        .iter()
        .any(|ids| ids.contains(&id))
    }

    /// Returns `true` if there are no members, as on a node that has not joined a cluster yet.
    pub fn is_empty(&self) -> bool {
        self.voters.is_empty() && self.learners.is_empty()
    }
}

/// The state of a state machine at one index of the log. It replaces all entries up to this index
/// (paper, section 7).
///
/// # Taking a snapshot
/// It holds the whole state, including any sessions and addresses, exactly as of the last entry
/// that you have applied. It has that entry's index and term, and the configuration as of that
/// entry. Never let it replace a newer snapshot, which may have arrived while you were taking it.
///
/// Make it durable before you discard any entry, and discard only entries that it covers. The term
/// of the last of those, and the latest hard state, must be durable in a file that stays. A crash
/// must leave no gap, so discard the entries in one atomic step, or go from the oldest to the
/// newest and make each removal durable before the next. Keep enough entries for a follower to
/// catch up after it has received a snapshot.
///
/// # Sending a snapshot
/// A snapshot is one message, however large it is. If your transport has a size limit, send it in
/// pieces, and put them together before you call [`step`](crate::RawNode::step). A follower that
/// needs a snapshot has no other way to catch up.
#[derive(Clone, Debug, Default, PartialEq, Eq)]
#[cfg_attr(feature = "serde", derive(serde::Serialize, serde::Deserialize))]
pub struct Snapshot {
    /// The index of the last entry that the snapshot includes, or 0 for an empty snapshot.
    pub index: Index,
    /// The term of the last entry that the snapshot includes.
    pub term: Term,
    /// The configuration at `index`.
    pub conf_state: ConfState,
    /// The serialized state of the state machine.
    pub data: Bytes,
}

impl Snapshot {
    /// Returns `true` if the snapshot includes no entries.
    pub fn is_empty(&self) -> bool {
        self.index == 0
    }
}
