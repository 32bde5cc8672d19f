//! The claims of sitting 11b. `cargo exercise test 11b` checks them on your own crate.

// The program is compiled against wrappers that watch it; see `tools/test/lesson`.
extern crate lesson as raft_kernel;
extern crate lesson_std as std;
extern crate lesson_tokio as tokio;

#[allow(dead_code, unreachable_pub)]
#[path = "../src/main.rs"]
mod program;

#[path = "../../../../../tools/test/lesson/shared/clients.rs"]
mod clients;
#[path = "../../../../../tools/test/lesson/shared/hazards.rs"]
mod hazards;
#[path = "../../../../../tools/test/lesson/shared/joining.rs"]
mod joining;
#[path = "../../../../../tools/test/lesson/shared/network_node.rs"]
mod network_node;
#[path = "../../../../../tools/test/lesson/shared/persistence.rs"]
mod persistence;
#[path = "../../../../../tools/test/lesson/shared/restarting.rs"]
mod restarting;
#[path = "../../../../../tools/test/lesson/shared/transport.rs"]
mod transport;

use harness::free_address;
use hazards::member;
use lesson::claims::{replication, snapshots};
use lesson::processes::Program;
use network_node::Tested;
use persistence::Home;
use restarting::read_back;

const PROGRAM: Program = Program(env!("CARGO_BIN_EXE_ch11b-small"));

#[test]
fn everything_that_a_node_has_promised_survives_a_power_failure() {
    restarting::power_failures();
}

#[test]
fn the_sum_survives_when_all_processes_are_killed() {
    restarting::kills();
}

#[test]
fn a_damaged_file_is_refused_and_left_as_it_is() {
    restarting::files();
}

#[test]
fn a_directory_is_neither_shared_nor_overwritten() {
    restarting::directories();
}

#[test]
fn the_earlier_claims_still_hold() {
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
}
