//! Two leaders in one term, because a voter forgets its vote.

use ch01_single_node_cluster::Result;
use raft_kernel::NodeId;

use crate::cluster::Cluster;

/// Makes two nodes leaders of the same term at the same time.
pub fn two_leaders(cluster: &mut Cluster) -> Result<()> {
    elect(cluster, 1, 2)?;
    // The leader forgets that it was elected, so there can be another one.
    cluster.restart(1)?;
    elect(cluster, 3, 2)
}

/// Makes the two leaders report different numbers as applied at the same index.
pub fn two_answers(cluster: &mut Cluster) -> Result<()> {
    for (leader, number) in [(1, 10), (3, 20)] {
        cluster.propose(leader, number)?;
        for _ in 0..4 {
            cluster.tick(leader)?;
            exchange(cluster, leader, 2)?;
        }
    }
    Ok(())
}

/// Lets a node win the election with its own vote and that of `voter`, which receives nothing else
/// from it.
fn elect(cluster: &mut Cluster, id: NodeId, voter: NodeId) -> Result<()> {
    // No election timeout is longer than 19 ticks.
    for _ in 0..20 {
        cluster.tick(id)?;
    }
    // First the pre-votes, then the votes.
    exchange(cluster, id, voter)?;
    exchange(cluster, id, voter)
}

/// One round of requests and responses.
fn exchange(cluster: &mut Cluster, id: NodeId, other: NodeId) -> Result<()> {
    cluster.deliver(id, other)?;
    cluster.deliver(other, id)
}
