//! Snapshots and entries must be applied in log order.

use raft_kernel::NodeId;
use test_nodes::cluster::{Outcome, Proposal, Replica};
use test_nodes::disk_writes::ManualCluster;
use test_nodes::snapshots::Sum;

use crate::VOTERS;

/// The snapshot interval, in entries.
const EVERY: u64 = 3;

fn do_all(cluster: &mut ManualCluster<Sum>, proposals: impl IntoIterator<Item = Proposal<u64>>) {
    for proposal in proposals {
        let ticket = cluster.propose(1, proposal).expect("a proposal");
        cluster.settle().expect("no error");
        assert!(matches!(ticket.outcome(), Some(Outcome::Applied { .. })));
    }
}

/// Ticks the leader, node 1, until node `id` has applied as many entries as node 1.
fn catch_up(cluster: &mut ManualCluster<Sum>, id: NodeId) {
    while cluster.node(id).status().applied < cluster.node(1).status().applied {
        cluster.node(1).tick().expect("a tick");
        cluster.settle().expect("no error");
    }
}

#[test]
fn the_state_machine_gets_a_received_snapshot_before_newer_entries() {
    let mut cluster: ManualCluster<Sum> =
        ManualCluster::led_by_1(&VOTERS, 1, EVERY).expect("a cluster");
    cluster.isolate(Some(3));
    do_all(&mut cluster, (1..=10).map(Proposal::Command));
    cluster.isolate(None);
    catch_up(&mut cluster, 3);
    do_all(&mut cluster, [100].map(Proposal::Command));
    catch_up(&mut cluster, 3);
    for id in VOTERS {
        assert_eq!(cluster.hands(id).machine.state().total(), 155, "node {id}");
    }
}
