//! The claims of chapter 11. `cargo exercise test 11` checks them on your own crate.

// The program is compiled against wrappers, which fail a check if it breaks a rule of the loop.
// The rules are in `tools/test/lesson/src`; "persist, then send", for example, in `cluster.rs`.
extern crate lesson as raft_kernel;
extern crate lesson_std as std;
extern crate lesson_tokio as tokio;

#[allow(dead_code, unreachable_pub)]
#[path = "../src/main.rs"]
mod program;

// A call such as `replication::…` leads to one of these files, which has its scenario.
#[path = "../../10-separate-processes/tests/checks/clients.rs"]
mod clients;
#[path = "checks/first_starts.rs"]
mod first_starts;
#[path = "../../10-separate-processes/tests/checks/hazards.rs"]
mod hazards;
#[path = "../../10-separate-processes/tests/checks/joining.rs"]
mod joining;
#[path = "checks/leaving.rs"]
mod leaving;
#[path = "../../10-separate-processes/tests/checks/network_node.rs"]
mod network_node;
#[path = "checks/persistence.rs"]
mod persistence;
#[path = "../../05-two-node-cluster/tests/checks/replication.rs"]
mod replication;
#[path = "checks/restarting.rs"]
mod restarting;
#[path = "../../08-running-cluster/tests/checks/restarts.rs"]
mod restarts;
#[path = "../../06-two-node-snapshot/tests/checks/snapshots.rs"]
mod snapshots;
#[path = "../../10-separate-processes/tests/checks/transport.rs"]
mod transport;

use harness::free_address;
use hazards::member;
use lesson::processes::Program;
use lesson_std::power;
use network_node::Tested;
use persistence::Home;
use restarting::read_back;

const PROGRAM: Program = Program(env!("CARGO_BIN_EXE_ch11-small"));

#[test]
fn everything_that_a_node_has_promised_survives_a_power_failure() {
    restarting::power_failures();
}

#[test]
fn a_node_stops_if_a_write_or_a_sync_fails() {
    power::stays_on(persistence::failing_disks);
}

#[test]
fn the_sum_survives_when_all_processes_are_killed() {
    power::stays_on(restarting::kills);
}

#[test]
fn a_damaged_file_is_refused_and_left_as_it_is() {
    power::stays_on(restarting::files);
}

#[test]
fn a_directory_is_neither_shared_nor_overwritten() {
    power::stays_on(restarting::directories);
}

#[test]
fn a_member_can_leave_and_come_back_but_only_with_its_data() {
    power::stays_on(leaving::removal);
    leaving::coming_back();
}

#[test]
fn a_first_start_that_was_interrupted_can_be_completed_safely() {
    power::stays_on(first_starts::interrupted_starts);
    power::stays_on(first_starts::interrupted_joins);
}

#[test]
fn the_earlier_claims_still_hold() {
    lesson::covers_all_before("11a");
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
}
