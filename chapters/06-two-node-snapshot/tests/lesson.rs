//! The claims of chapter 06. `cargo exercise test 06` checks them on your own crate.

// The program is compiled against wrappers, which fail a check if it breaks a rule of the loop.
// The rules are in `tools/test/lesson/src`; "persist, then send", for example, in `cluster.rs`.
extern crate lesson as raft_kernel;

#[allow(dead_code, unreachable_pub, clippy::unnecessary_wraps)]
#[path = "checks/program.rs"]
mod program;

// A call such as `replication::…` leads to one of these files, which has its scenario.
#[path = "../../05-two-node-cluster/tests/checks/channel_node.rs"]
mod channel_node;
#[path = "../../05-two-node-cluster/tests/checks/replication.rs"]
mod replication;
#[path = "checks/snapshots.rs"]
mod snapshots;
#[path = "checks/verbs.rs"]
mod verbs;

use channel_node::{Tested, prints_numbers};
use lesson::processes::Program;
use lesson::{Result, claim};
use program::node::Node;
use program::state::State;

const PROGRAM: Program = Program(env!("CARGO_BIN_EXE_ch06-small"));

fn command(number: u8) -> [u8; 1] {
    [number]
}

fn describe(state: &State) -> String {
    state.to_string()
}

fn settle(node: &mut Node) -> Result {
    node.settle()
}

fn compact(node: &mut Tested) -> Result {
    node.0.compact(node.0.raft().status().applied)
}

fn installing() {
    snapshots::installing(compact);
}

#[test]
fn a_snapshot_brings_the_state_and_the_voters_up_to_date() {
    // A snapshot that is not stored breaks a rule of the loop.
    lesson::covers(&["01 The Ready loop"]);
    installing();
    snapshots::catching_up(compact);
}

#[test]
fn a_snapshot_is_stored_before_the_entries_after_it() {
    lesson::given(installing);
    snapshots::order(compact);
}

#[test]
fn a_lost_snapshot_is_sent_again() {
    lesson::given(installing);
    snapshots::loss(compact);
}

#[test]
fn a_snapshot_has_the_index_of_the_last_applied_entry() {
    claim("06 Make it fail", || {
        // Node 1 before node 2 joins, and both nodes at the end.
        prints_numbers(&[], &(1..=12).collect::<Vec<_>>(), 3).inspect_err(|_| {
            // The output is also wrong if a snapshot is not installed, or not sent again.
            lesson::given(installing);
            lesson::given(|| snapshots::loss(compact));
        })
    });
}

#[test]
fn the_claims_of_chapter_05_still_hold() {
    lesson::covers_all_before("06");
    replication::all::<Tested>();
    channel_node::full_inboxes();
    channel_node::forwarding();
}
