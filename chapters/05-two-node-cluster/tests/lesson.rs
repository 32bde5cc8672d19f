//! The claims of chapter 05. `cargo exercise test 05` checks them on your own crate.

// The program is compiled against wrappers, which fail a check if it breaks a rule of the loop.
// The rules are in `tools/test/lesson/src`; "persist, then send", for example, in `cluster.rs`.
extern crate lesson as raft_kernel;

#[allow(dead_code, unreachable_pub)]
#[path = "checks/program.rs"]
mod program;

// A call such as `replication::…` leads to one of these files, which has its scenario.
#[path = "checks/channel_node.rs"]
mod channel_node;
#[path = "checks/replication.rs"]
mod replication;

use channel_node::{Tested, prints_numbers};
use lesson::processes::Program;
use lesson::{Result, claim};
use program::node::Node;
use program::state::State;

const PROGRAM: Program = Program(env!("CARGO_BIN_EXE_ch05-small"));

fn command(number: u8) -> [u8; 1] {
    [number]
}

fn describe(state: &State) -> String {
    state.to_string()
}

fn settle(node: &mut Node) -> Result {
    node.settle()
}

#[test]
fn a_new_node_receives_the_whole_log() {
    lesson::covers(&["05a By hand"]);
    replication::joining::<Tested>();
}

#[test]
fn a_command_is_applied_only_once_a_majority_has_it() {
    replication::majority::<Tested>();
}

#[test]
fn a_node_persists_before_it_sends() {
    replication::promises::<Tested>();
}

#[test]
fn only_a_fatal_error_stops_a_node() {
    replication::invalid_messages::<Tested>();
}

#[test]
fn a_message_that_cannot_be_queued_is_dropped_and_reported() {
    channel_node::full_inboxes();
    replication::unreachable::<Tested>();
}

#[test]
fn pre_vote_is_on_and_forwarding_is_off() {
    replication::pre_vote::<Tested>();
    channel_node::forwarding();
}

#[test]
fn two_nodes_agree_when_their_messages_are_delivered_by_hand() {
    claim("05a By hand", || prints_numbers(&[], &[10, 20, 30, 40], 2));
}

#[test]
fn two_nodes_agree_when_each_has_a_thread() {
    lesson::given(replication::joining::<Tested>);
    claim("05c Waiting for several things", || {
        prints_numbers(&["threads"], &[10, 20, 30, 40], 2)
    });
}
