//! Writes the trace behind chapter 6's diagram, in which a node joins. The first snapshot sent to
//! the node is lost, so the leader sends another.

mod traced_cluster;

use std::io;

use raft_kernel::{Change, ConfChange, MessageBody, Role};
use test_nodes::Result;
use test_nodes::cluster::{Proposal, Replica};
use test_nodes::command_list::CommandList;
use test_nodes::snapshots::Node;
use trace::Writer;
use traced_cluster::{TracedCluster, command};

const SEED: u64 = 1;

fn main() -> Result<()> {
    let heading = [
        (
            "title",
            "A new node is sent a snapshot twice, because the first one is lost",
        ),
        (
            "command",
            "cargo run -q -p recorders --example trace-newcomer",
        ),
        ("unit", "steps"),
    ];
    let trace = Writer::begin(io::stdout().lock(), command, &heading)?;
    let mut traced = TracedCluster::new(trace, Node::<CommandList>::storage);

    // The trace leaves out what node 1 does before it has a log to compact.
    traced.cluster.add(Node::found(1, &[1], SEED)?);
    while traced.cluster.node(1).status().soft_state.role != Role::Leader {
        traced.cluster.tick(1)?;
        traced.cluster.turn()?;
    }
    for number in 1..=10 {
        drop(traced.cluster.propose(1, Proposal::Command(number))?);
    }
    traced.cluster.turn()?;
    traced.record_state(1)?;

    traced.next_step();
    let compacted = traced.cluster.node(1).compact()?;
    let what = format_args!("takes a snapshot up to {compacted} and compacts its log");
    traced.trace.node(1, what)?;
    traced.record_state(1)?;
    for number in [11, 12] {
        traced.propose(1, Proposal::Command(number))?;
    }

    traced.starts(Node::join(2, SEED)?)?;
    traced.loses = Some(|message| matches!(message.body, MessageBody::InstallSnapshot { .. }));
    let add_node_2 = ConfChange::single(Change::AddVoter(2));
    traced.propose(1, Proposal::Change(add_node_2))?;
    traced.deliver_all()?;

    traced.next_step();
    traced.trace.node(1, "a tick passes")?;
    traced.cluster.tick(1)?;
    traced.turn(1)?;
    traced.deliver_all()
}
