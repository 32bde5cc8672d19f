//! The claims of sitting 11c. `cargo exercise test 11c` checks them on your own crate.

// The program is compiled against wrappers, which fail a check if it breaks a rule of the loop.
// The rules are in `tools/test/lesson/src`; "persist, then send", for example, in `cluster.rs`.
extern crate lesson as raft_kernel;
extern crate lesson_std as std;
extern crate lesson_tokio as tokio;

#[allow(dead_code, unreachable_pub)]
#[path = "../src/main.rs"]
mod program;

// A call such as `replication::…` leads to one of these files, which has its scenario.
#[path = "../../../../10-separate-processes/tests/checks/clients.rs"]
mod clients;
#[path = "../../../tests/checks/first_starts.rs"]
mod first_starts;
#[path = "../../../../10-separate-processes/tests/checks/hazards.rs"]
mod hazards;
#[path = "../../../../10-separate-processes/tests/checks/joining.rs"]
mod joining;
#[path = "../../../../10-separate-processes/tests/checks/network_node.rs"]
mod network_node;
#[path = "../../../tests/checks/persistence.rs"]
mod persistence;
#[path = "../../../../05-two-node-cluster/tests/checks/replication.rs"]
mod replication;
#[path = "../../../tests/checks/restarting.rs"]
mod restarting;
#[path = "../../../../08-running-cluster/tests/checks/restarts.rs"]
mod restarts;
#[path = "../../../../06-two-node-snapshot/tests/checks/snapshots.rs"]
mod snapshots;
#[path = "../../../../10-separate-processes/tests/checks/transport.rs"]
mod transport;

use harness::free_address;
use hazards::member;
use lesson::processes::Program;
use lesson::{Message, claim, ensure};
use lesson_std::power;
use lesson_tokio::Unchanged;
use network_node::Tested;
use network_node::address;
use persistence::Home;
use program::protocol::{Frame, Request, Response};
use program::wire;
use restarting::read_back;
use transport::{heartbeat, serve};

const PROGRAM: Program = Program(env!("CARGO_BIN_EXE_ch11c-small"));

#[test]
fn a_first_start_that_was_interrupted_can_be_completed_safely() {
    power::stays_on(first_starts::interrupted_starts);
    power::stays_on(first_starts::interrupted_joins);
}

#[test]
fn a_node_names_its_cluster_and_ignores_any_other() {
    power::stays_on(cluster_ids);
}

fn cluster_ids() {
    claim("11c Which cluster?", || {
        serve("A node does not answer `Status`.", async |node| {
            lesson_tokio::keep(&[Unchanged::Timeouts]);
            let (own, mut stream) = (member(1).incarnation, wire::connect(node).await?);
            for (cluster, failure) in [
                (own + 1, "A node accepts a message from another cluster."),
                (own, "A node ignores a message from its own cluster."),
            ] {
                let message = Message {
                    term: 99,
                    ..heartbeat()
                };
                let frame = (Frame::Raft(address(1), message), Some(cluster));
                wire::write_frame(&mut stream, &frame).await?;
                // The first answer may overtake the turn that stores the term.
                let mut has_new_term = false;
                for _ in 0..2 {
                    wire::write_frame(&mut stream, &Frame::Client(Request::Status)).await?;
                    let status: Response = wire::read_frame(&mut stream).await?;
                    has_new_term = format!("{status:?}").contains("99");
                }
                ensure!(has_new_term == (cluster == own), "{failure}");
            }
            let sent = lesson_tokio::take_sent::<(Frame, Option<u64>)>().last();
            ensure!(
                matches!(sent, Some((_, Some(cluster))) if cluster == own),
                "A member should send the incarnation of node 1 with each message, but sends {sent:?}."
            );
            Ok(())
        })
    });
}

#[test]
fn the_earlier_claims_still_hold() {
    lesson::covers_all_before("11c");
    network_node::prerequisites();
    replication::all::<Tested>();
    snapshots::all::<Tested>();
    transport::all();
    clients::all();
    joining::admission();
    joining::return_addresses();
    let home = Home::new().expect("a temporary directory");
    joining::unanswered_joins(&["join", &free_address(), &home.data()]);
    hazards::amnesia();
    hazards::idle_connections();
    hazards::invalid_frames();
    persistence::failing_disks();
    restarting::power_failures();
    restarting::kills();
    restarting::files();
    restarting::directories();
}
