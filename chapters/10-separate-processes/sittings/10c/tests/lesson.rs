//! The claims of sitting 10c. `cargo exercise test 10c` checks them on your own crate.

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
#[path = "../../../tests/checks/in_memory.rs"]
mod in_memory;
#[path = "../../../tests/checks/joining.rs"]
mod joining;
#[path = "../../../tests/checks/network_node.rs"]
mod network_node;
#[path = "../../../../05-two-node-cluster/tests/checks/replication.rs"]
mod replication;
#[path = "../../../../06-two-node-snapshot/tests/checks/snapshots.rs"]
mod snapshots;
#[path = "../../../tests/checks/transport.rs"]
mod transport;

use in_memory::Home;
use lesson::NodeId;
use lesson::processes::Program;
use network_node::{Tested, address, prerequisites};
use program::protocol::Member;

const PROGRAM: Program = Program(env!("CARGO_BIN_EXE_ch10c-small"));

fn member(id: NodeId) -> Member {
    Member {
        id,
        address: address(id),
        incarnation: 7,
    }
}

#[test]
fn a_join_can_be_repeated_but_no_id_or_address_is_shared() {
    lesson::covers(&[
        "10c Addresses in the log",
        "10c A return address",
        "10c Who may join",
    ]);
    prerequisites();
    lesson::given(clients::results);
    joining::admission();
    joining::amnesia(Member {
        incarnation: 8,
        ..member(2)
    });
    joining::return_addresses();
    joining::unanswered_joins(&["join", &harness::free_address()]);
}

#[test]
fn three_processes_keep_the_sum_when_the_first_is_killed() {
    prerequisites();
    in_memory::failover();
}

#[test]
fn the_earlier_claims_still_hold() {
    lesson::covers_all_before("10c");
    prerequisites();
    replication::all::<Tested>();
    snapshots::all::<Tested>();
    transport::all();
    clients::all();
}
