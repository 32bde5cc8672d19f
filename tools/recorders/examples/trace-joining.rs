//! Writes the trace behind the diagram on chapter 5's page. The diagram shows how node 2 joins.

mod traced_cluster;

use std::io;

use raft_kernel::{Change, ConfChange};
use test_nodes::Result;
use test_nodes::cluster::{Node, Proposal, Replica};
use trace::Writer;
use traced_cluster::{TracedCluster, command};

/// The seed that the page uses.
const SEED: u64 = 7;

fn main() -> Result<()> {
    let heading = [
        ("title", "Node 2 joins and receives the log"),
        (
            "command",
            "cargo run -q -p recorders --example trace-joining",
        ),
        ("unit", "steps"),
    ];
    let trace = Writer::begin(io::stdout().lock(), command, &heading)?;
    let mut traced = TracedCluster::new(trace, Node::storage);

    // Chapter 2 shows what node 1 does alone, so this part is not in the trace.
    traced.cluster.add(Node::found(1, SEED)?);
    traced.cluster.turn()?;
    while traced.cluster.node(1).status().soft_state.leader.is_none() {
        traced.cluster.tick(1)?;
        traced.cluster.turn()?;
    }
    for number in [10, 20, 30] {
        drop(traced.cluster.propose(1, Proposal::Command(number))?);
    }
    traced.cluster.turn()?;
    traced.record_state(1)?;

    traced.starts(Node::join(2, SEED)?)?;
    let add_node_2 = ConfChange::single(Change::AddVoter(2));
    traced.propose(1, Proposal::Change(add_node_2))?;
    traced.deliver_all()?;
    traced.propose(1, Proposal::Command(40))?;
    traced.deliver_all()
}
