//! Status reports for monitoring.

use std::collections::BTreeMap;

use crate::progress::Progress;
use crate::raft::Raft;
use crate::state::{HardState, Role, SoftState};
use crate::storage::Storage;
use crate::tracker::Configuration;
use crate::{Index, NodeId};

/// The state of a node at one point in time.
#[derive(Clone, Debug)]
#[cfg_attr(feature = "serde", derive(serde::Serialize))]
pub struct Status {
    /// The id of the node.
    pub id: NodeId,
    /// The term, the vote and the commit index.
    pub hard_state: HardState,
    /// The role of the node, and the current leader if known.
    pub soft_state: SoftState,
    /// The last index that the caller has acknowledged as applied, or that a stored snapshot
    /// covers.
    ///
    /// With asynchronous writes, such a snapshot may not have reached the state machine yet. So do
    /// not use this to decide when a read can be answered.
    pub applied: Index,
    /// The current configuration.
    pub config: Configuration,
    /// On a leader, the replication progress of all members, including the leader itself. Otherwise
    /// empty.
    pub progress: BTreeMap<NodeId, Progress>,
    /// On a leader, the target of the current leadership transfer.
    pub transferee: Option<NodeId>,
}

impl Status {
    pub(crate) fn of<S: Storage>(raft: &Raft<S>) -> Self {
        let progress = match raft.role {
            Role::Leader => {
                let all = raft.tracker.progress.iter();
                all.map(|(id, peer)| (id, peer.clone())).collect()
            }
            _ => BTreeMap::new(),
        };
        Status {
            id: raft.id,
            hard_state: raft.hard_state(),
            soft_state: raft.soft_state(),
            applied: raft.log.applied(),
            config: raft.tracker.config.clone(),
            progress,
            transferee: raft.transferee,
        }
    }
}
