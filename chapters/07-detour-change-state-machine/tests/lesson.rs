//! The claims of chapter 07. `cargo exercise test 07` checks them on your own crate.

// The program is compiled against wrappers, which fail a check if it breaks a rule of the loop.
// The rules are in `tools/test/lesson/src`; "persist, then send", for example, in `cluster.rs`.
extern crate lesson as raft_kernel;

#[allow(dead_code, unreachable_pub)]
#[path = "checks/program.rs"]
mod program;

// A call such as `replication::…` leads to one of these files, which has its scenario.
#[path = "../../05-two-node-cluster/tests/checks/channel_node.rs"]
mod channel_node;
#[path = "../../05-two-node-cluster/tests/checks/replication.rs"]
mod replication;
#[path = "../../06-two-node-snapshot/tests/checks/snapshots.rs"]
mod snapshots;
#[path = "checks/sum.rs"]
mod sum;

use channel_node::{Tested, prints_numbers};
use lesson::processes::Program;
use lesson::{Result, claim};
use program::node::Node;
use sum::{command, describe};

const PROGRAM: Program = Program(env!("CARGO_BIN_EXE_ch07-small"));

fn settle(node: &mut Node) -> Result {
    node.settle()
}

#[test]
fn the_sum_depends_only_on_the_commands() {
    sum::adding();
}

#[test]
fn the_sum_wraps_around_and_survives_a_snapshot() {
    sum::restoring();
}

#[test]
fn each_node_compacts_its_log_at_a_fixed_interval() {
    lesson::given(sum::restoring);
    snapshots::pace::<Tested>();
}

#[test]
fn a_thousand_proposals_add_up_on_both_nodes() {
    lesson::given(sum::node);
    claim("07 Many proposals at once", || {
        prints_numbers(&["threads"], &[500_500], 2)
    });
}

#[test]
fn the_earlier_claims_still_hold() {
    lesson::covers_all_before("07");
    lesson::given(sum::node);
    replication::all::<Tested>();
    channel_node::full_inboxes();
    channel_node::forwarding();
}
