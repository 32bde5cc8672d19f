//! The claims of sitting 10a. `cargo exercise test 10a` checks them on your own crate.

// The program is compiled against wrappers, which fail a check if it breaks a rule of the loop.
// The rules are in `tools/test/lesson/src`; "persist, then send", for example, in `cluster.rs`.
extern crate lesson as raft_kernel;
extern crate lesson_tokio as tokio;

#[allow(dead_code, unreachable_pub)]
#[path = "../src/main.rs"]
mod program;

// A call such as `replication::…` leads to one of these files, which has its scenario.
#[path = "../../../tests/checks/fixed_node.rs"]
mod network_node;
#[path = "../../../../05-two-node-cluster/tests/checks/replication.rs"]
mod replication;
#[path = "../../../../06-two-node-snapshot/tests/checks/snapshots.rs"]
mod snapshots;
#[path = "../../../tests/checks/transport.rs"]
mod transport;

use lesson::processes::{Program, until};
use lesson::{Message, Result, claim, ensure};
use network_node::{Tested, prerequisites};

const PROGRAM: Program = Program(env!("CARGO_BIN_EXE_ch10a-small"));

// In this sitting, a frame holds nothing but a message.
type Frame = Message;

fn frame(message: Message) -> Frame {
    message
}

#[allow(clippy::unnecessary_wraps, reason = "later sittings have other frames")]
fn message(frame: Frame) -> Option<Message> {
    Some(frame)
}

impl Tested {
    fn add(&mut self, number: u64) -> Result {
        self.node.propose(&number.to_le_bytes()).map(drop)
    }

    fn status(&self) -> String {
        self.node.status()
    }
}

#[test]
fn a_frame_arrives_whole_even_in_pieces() {
    lesson::covers(&["10a Values as bytes"]);
    prerequisites();
    transport::pieces();
}

#[test]
fn each_peer_has_a_connection_that_is_replaced_when_it_breaks() {
    lesson::covers(&["10a A connection for each peer"]);
    prerequisites();
    transport::sending();
}

#[test]
fn the_event_loop_serves_every_connection_and_ticks() {
    prerequisites();
    transport::receiving();
}

#[test]
fn three_processes_elect_a_leader_and_replace_it() {
    prerequisites();
    lesson::given(transport::all);
    claim("10a A process for each node", || {
        let mut nodes = network_node::processes();
        for what in [
            "a node to print `leader` on standard output",
            "a new leader, after the first was killed",
        ] {
            let (leader, status) = until(what, || {
                let mut nodes = nodes.iter_mut().enumerate();
                nodes.find_map(|(at, node)| Some((at, node.line_with("leader")?)))
            });
            ensure!(
                status.contains("1, 2, 3"),
                "Each node should bootstrap with the voters 1, 2, 3, but one prints: {status}"
            );
            nodes.remove(leader);
        }
        Ok(())
    });
}

#[test]
fn the_earlier_claims_still_hold() {
    lesson::covers_all_before("10a");
    prerequisites();
    replication::all::<Tested>();
    snapshots::all::<Tested>();
}
