//! The claims of chapter 10. `cargo exercise test 10` checks them on your own crate.

// The program is compiled against wrappers, which fail a check if it breaks a rule of the loop.
// The rules are in `tools/test/lesson/src`; "persist, then send", for example, in `cluster.rs`.
extern crate lesson as raft_kernel;
extern crate lesson_tokio as tokio;

#[allow(dead_code, unreachable_pub)]
#[path = "../src/main.rs"]
mod program;

// A call such as `replication::…` leads to one of these files, which has its scenario.
#[path = "checks/clients.rs"]
mod clients;
#[path = "checks/hazards.rs"]
mod hazards;
#[path = "checks/in_memory.rs"]
mod in_memory;
#[path = "checks/joining.rs"]
mod joining;
#[path = "checks/network_node.rs"]
mod network_node;
#[path = "../../05-two-node-cluster/tests/checks/replication.rs"]
mod replication;
#[path = "../../06-two-node-snapshot/tests/checks/snapshots.rs"]
mod snapshots;
#[path = "checks/transport.rs"]
mod transport;

use hazards::member;
use in_memory::Home;
use lesson::claim;
use lesson::processes::Program;
use network_node::{Tested, prerequisites};

const PROGRAM: Program = Program(env!("CARGO_BIN_EXE_ch10-small"));

#[test]
fn a_frame_arrives_whole_even_in_pieces() {
    lesson::covers(&["10a Values as bytes"]);
    prerequisites();
    transport::pieces();
}

#[test]
fn each_peer_has_a_connection_that_is_replaced_when_it_breaks() {
    prerequisites();
    transport::sending();
}

#[test]
fn the_event_loop_serves_every_connection_and_ticks() {
    prerequisites();
    transport::receiving();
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
fn a_join_can_be_repeated_but_no_id_or_address_is_shared() {
    lesson::covers(&[
        "10c Addresses in the log",
        "10c A return address",
        "10c Who may join",
    ]);
    prerequisites();
    lesson::given(clients::results);
    joining::admission();
    joining::return_addresses();
    joining::unanswered_joins(&["join", &harness::free_address()]);
}

#[test]
fn an_invalid_frame_closes_only_its_connection() {
    prerequisites();
    lesson::given(transport::receiving);
    hazards::invalid_frames();
}

#[test]
fn idle_connections_cannot_lock_others_out() {
    prerequisites();
    lesson::given(|| {
        transport::all();
        clients::all();
    });
    hazards::idle_connections();
}

#[test]
fn three_processes_keep_the_sum_when_the_first_is_killed_and_refuse_its_return() {
    prerequisites();
    let (address, survivors) = in_memory::failover();
    hazards::amnesia();
    claim("10d A node that has lost its log", || {
        PROGRAM.is_refused(&[
            "join",
            &address,
            "--id",
            "1",
            "--via",
            &survivors[0].address,
        ])
    });
}

#[test]
fn the_earlier_claims_still_hold() {
    lesson::covers_all_before("10a");
    prerequisites();
    replication::all::<Tested>();
    snapshots::all::<Tested>();
}
