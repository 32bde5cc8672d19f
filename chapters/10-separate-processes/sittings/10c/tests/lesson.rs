//! The claims of sitting 10c. `cargo exercise test 10c` checks them on your own crate.

// The program is compiled against wrappers that watch it; see `tools/test/lesson`.
extern crate lesson as raft_kernel;
extern crate lesson_tokio as tokio;

#[allow(dead_code, unreachable_pub)]
#[path = "../src/main.rs"]
mod program;

#[path = "../../../../../tools/test/lesson/shared/clients.rs"]
mod clients;
#[path = "../../../../../tools/test/lesson/shared/in_memory.rs"]
mod in_memory;
#[path = "../../../../../tools/test/lesson/shared/joining.rs"]
mod joining;
#[path = "../../../../../tools/test/lesson/shared/network_node.rs"]
mod network_node;
#[path = "../../../../../tools/test/lesson/shared/transport.rs"]
mod transport;

use in_memory::Home;
use lesson::NodeId;
use lesson::claims::{replication, snapshots};
use lesson::processes::Program;
use network_node::{Tested, prerequisites};
use program::protocol::Member;

const PROGRAM: Program = Program(env!("CARGO_BIN_EXE_ch10c-small"));

fn member(id: NodeId) -> Member {
    let address = network_node::address(id);
    Member { id, address }
}

#[test]
fn a_join_can_be_repeated_but_no_id_or_address_is_shared() {
    prerequisites();
    clients::results();
    joining::admission();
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
    prerequisites();
    replication::all::<Tested>();
    snapshots::all::<Tested>();
    transport::all();
    clients::all();
}
