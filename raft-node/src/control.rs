//! What the tasks of a node ask of its driver, and what the driver publishes.

use std::collections::{BTreeMap, BTreeSet};
use std::sync::Arc;

use raft_kernel::{ConfChange, ConfState, Index, NodeId, Role, Term};
use tokio::sync::oneshot;

use crate::divergence::Comparison;
use crate::error::Error;
use crate::replica::{Admissions, Member, Members};
use crate::stop::StopKind;
use crate::transport::{NoConnection, Question, Reply};
use crate::work::Sample;

/// A request that does not depend on the type of the state machine.
pub(crate) enum Control {
    /// Propose a membership change, once.
    Change(ConfChange),
    /// Propose a membership change if this node is still the leader, and still has the term and the
    /// configuration recorded in the `Replication`. Return whether that condition holds.
    ChangeIf(Box<Replication>, ConfChange, oneshot::Sender<bool>),
    /// Return what a leader knows about the members.
    Replication(oneshot::Sender<Option<Replication>>),
    /// Answer once this node has applied all entries that are committed now.
    CatchUp(oneshot::Sender<Result<(), Error>>),
    /// Answer once the disk has finished the writes that are queued now.
    Synced(oneshot::Sender<()>),
    /// Transfer leadership.
    Transfer(NodeId),
    /// Return the status.
    Status(oneshot::Sender<Status>),
    /// Return the connected members, including this node.
    Reachable(oneshot::Sender<BTreeSet<NodeId>>),
    /// Return the known addresses of the peers.
    Addresses(oneshot::Sender<Vec<(NodeId, String)>>),
    /// Return the address that this peer has announced, if there is a connection to it.
    ConnectedAt(NodeId, oneshot::Sender<Option<String>>),
    /// Return the digest of the state at this entry, or drop the sender.
    Sample(Index, oneshot::Sender<Sample>),
    /// Record the result of a comparison of states.
    Compared(Comparison),
    /// Stop the node.
    Stop,
    /// Stop the node, because it has left the cluster.
    Left,
    /// Stop the node, because another node has removed it.
    Removed,
    /// Stop the node, because it must not run for this reason.
    Fail(String),
}

/// The state that a node publishes whenever it changes.
#[derive(Clone, Debug, Default, PartialEq, Eq)]
pub(crate) struct SharedState {
    pub(crate) members: BTreeMap<NodeId, Member>,
    pub(crate) admissions: Admissions,
    pub(crate) conf_state: ConfState,
    /// The highest id ever assigned to a member.
    pub(crate) highest_id: NodeId,
    pub(crate) leader: Option<NodeId>,
    pub(crate) fork: Option<Fork>,
    /// Why the node has stopped, if it has.
    pub(crate) stopped: Option<String>,
    /// The cause of that stop.
    pub(crate) stop_kind: StopKind,
}

impl SharedState {
    /// Lists the members for a message. The cluster may have chosen their ids, which then say little.
    pub(crate) fn legend(&self) -> String {
        let all = self
            .members
            .iter()
            .map(|(id, it)| format!("node {id} is at {}", it.address));
        all.collect::<Vec<_>>().join(", ")
    }

    /// The id for the next new member.
    pub(crate) fn next_id(&self) -> Result<NodeId, String> {
        let why = || format!("no id is left above {}", self.highest_id);
        self.highest_id.checked_add(1).ok_or_else(why)
    }

    /// Whether node `id` is known to be no member any more.
    pub(crate) fn has_left(&self, id: NodeId) -> bool {
        id <= self.highest_id
            && !self.members.contains_key(&id)
            && !self.admissions.reserved.contains_key(&id)
    }

    /// Whether `id` belongs to an initial member whose node is not in the log yet.
    pub(crate) fn is_open_seat(&self, id: NodeId) -> bool {
        self.admissions.reserved.contains_key(&id) && !self.conf_state.learners.contains(&id)
    }

    /// Whether a change in progress removes node `id` from the voters. The node must not request
    /// promotion meanwhile, because that could undo its removal.
    pub(crate) fn is_leaving(&self, id: NodeId) -> bool {
        let conf_state = &self.conf_state;
        conf_state.voters_outgoing.contains(&id) && !conf_state.voters.contains(&id)
    }
}

impl From<Members> for SharedState {
    fn from(members: Members) -> Self {
        SharedState {
            members: members.by_id,
            admissions: members.admissions,
            conf_state: members.conf_state,
            highest_id: members.highest_id,
            ..SharedState::default()
        }
    }
}

/// The status of a node. [`Node::divergence`](crate::Node::divergence) says whether the members'
/// states differ.
#[derive(Clone, Debug, PartialEq, Eq, serde::Serialize)]
pub struct Status {
    /// The node's id.
    pub id: NodeId,
    /// The node's current role.
    pub role: Role,
    /// The current term.
    pub term: Term,
    /// The leader, if known.
    pub leader: Option<NodeId>,
    /// The last entry known to be committed.
    pub commit: Index,
    /// The last entry applied to the state machine.
    pub applied: Index,
    /// The first entry in the log. Earlier entries were compacted.
    pub first: Index,
    /// The last entry in the log.
    pub last: Index,
    /// The members with their addresses.
    pub members: BTreeMap<NodeId, String>,
    /// The members that are voters.
    pub voters: Vec<NodeId>,
    /// The members to which this node is connected, including itself.
    pub reachable: BTreeSet<NodeId>,
}

/// Members whose logs contradict this node's, as [`Node::fork`](crate::Node::fork) reports them. Its
/// text says what to do.
///
/// This happens only after a voter has forgotten its log, for example because it has started from an
/// old copy of its directory. The two sides exchange no Raft messages, so only a side with a majority
/// accepts commands and linearizable reads.
#[derive(Clone, Debug, PartialEq, Eq)]
#[non_exhaustive]
pub struct Fork {
    /// Those members, with their addresses.
    pub peers: BTreeMap<NodeId, String>,
    /// Whether they are a majority of the voters. This node then stays cut off from all members, and
    /// does not start again with this directory. If it takes itself for the only voter, it stops.
    pub is_outvoted: bool,
}

/// What a leader knows about the members.
#[derive(Clone, Debug, Default, PartialEq, Eq)]
#[non_exhaustive]
pub struct Replication {
    /// The leader's term.
    pub term: Term,
    /// The last committed entry.
    pub commit: Index,
    /// The voters and the learners.
    pub conf_state: ConfState,
    /// The last entry that each member is known to have stored.
    pub stored: BTreeMap<NodeId, Index>,
    /// The members that have answered since the leader last checked its quorum, which it does once
    /// per election timeout. Just after a check, even healthy members are missing from this set.
    pub answering: BTreeSet<NodeId>,
}

impl Replication {
    /// Returns `None` unless this is the status of a leader.
    pub(crate) fn of(status: &raft_kernel::Status) -> Option<Self> {
        let peers = || status.progress.iter();
        let answering = peers().filter(|(_, peer)| peer.recently_active);
        (status.soft_state.role == Role::Leader).then(|| Replication {
            term: status.hard_state.term,
            commit: status.hard_state.commit,
            conf_state: status.config.conf_state(),
            stored: peers().map(|(id, peer)| (*id, peer.match_index)).collect(),
            answering: answering.map(|(id, _)| *id).collect(),
        })
    }
}

/// Sends a question to the member with this id and address. Hides the type of the transport.
pub(crate) type Ask = Arc<dyn Fn(NodeId, String, Question) -> Asking + Send + Sync>;

type Asking = std::pin::Pin<Box<dyn Future<Output = Result<Reply, NoConnection>> + Send>>;
