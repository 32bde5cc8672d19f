//! A complete snapshot.

use ch01_single_node_cluster::Result;
use ch02_single_node_proposals::CommandList;
use ch05_two_node_cluster::Replica;
use ch06_two_node_snapshot::{Node, StateMachine};
use raft_kernel::Snapshot;

/// Returns a snapshot of this node. It may be called at any time, even between the arrival of a
/// message and the next turn of the loop.
pub fn snapshot(node: &Node<CommandList>) -> Result<Snapshot> {
    let status = node.status();
    Ok(Snapshot {
        index: status.applied,
        term: status.hard_state.term,
        conf_state: status.config.conf_state(),
        data: node.machine().snapshot().into(),
    })
}
