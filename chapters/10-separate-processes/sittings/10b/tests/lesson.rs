//! The claims of sitting 10b. `cargo exercise test 10b` checks them on your own crate.

// The program is compiled against wrappers, which fail a check if it breaks a rule of the loop.
// The rules are in `tools/test/lesson/src`; "persist, then send", for example, in `cluster.rs`.
extern crate lesson as raft_kernel;
extern crate lesson_tokio as tokio;

#[allow(dead_code, unreachable_pub)]
#[path = "../src/main.rs"]
mod program;

// A call such as `replication::…` leads to one of these files, which has its scenario.
#[path = "../../../tests/checks/clients.rs"]
mod clients;
#[path = "../../../tests/checks/fixed_node.rs"]
mod network_node;
#[path = "../../../../05-two-node-cluster/tests/checks/replication.rs"]
mod replication;
#[path = "../../../../06-two-node-snapshot/tests/checks/snapshots.rs"]
mod snapshots;
#[path = "../../../tests/checks/transport.rs"]
mod transport;

use lesson::processes::Program;
use lesson::{Message, claim, ensure};
use network_node::{Tested, prerequisites};
use program::protocol::Frame;

const PROGRAM: Program = Program(env!("CARGO_BIN_EXE_ch10b-small"));

fn frame(message: Message) -> Frame {
    Frame::Raft(message)
}

fn message(frame: Frame) -> Option<Message> {
    match frame {
        Frame::Raft(message) => Some(message),
        Frame::Client(_) => None,
    }
}

#[test]
fn a_client_gets_its_result_once_its_entry_is_committed() {
    prerequisites();
    clients::results();
}

#[test]
fn a_follower_sends_its_clients_to_the_leader() {
    prerequisites();
    clients::redirects();
}

#[test]
fn a_replaced_entry_is_never_reported_as_done() {
    prerequisites();
    clients::replaced_entries();
}

#[test]
fn a_client_repeats_only_what_certainly_had_no_effect() {
    prerequisites();
    clients::retries();
}

#[test]
fn after_a_timeout_the_outcome_is_unknown() {
    prerequisites();
    clients::silence();
}

#[test]
fn a_pause_starts_no_election() {
    prerequisites();
    lesson::given(transport::receiving);
    clients::pauses();
}

#[test]
fn a_client_adds_a_number_through_any_of_three_processes() {
    lesson::covers(&["10b Requests and responses"]);
    prerequisites();
    lesson::given(|| {
        transport::all();
        clients::all();
    });
    claim("10b A client", || {
        let (nodes, mut sum) = (network_node::processes(), 0);
        for node in &nodes {
            let now = PROGRAM.sum_after(node, 5);
            ensure!(
                now > sum && now.is_multiple_of(5),
                "Adding 5 to {sum} gives {now}."
            );
            sum = now;
        }
        PROGRAM.leader(&nodes);
        Ok(())
    });
}

#[test]
fn the_earlier_claims_still_hold() {
    lesson::covers_all_before("10b");
    prerequisites();
    replication::all::<Tested>();
    snapshots::all::<Tested>();
    transport::all();
}
