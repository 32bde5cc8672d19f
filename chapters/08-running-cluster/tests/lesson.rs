//! The claims of chapter 08. `cargo exercise test 08` checks them on your own crate.

// The program is compiled against wrappers, which fail a check if it breaks a rule of the loop.
// The rules are in `tools/test/lesson/src`; "persist, then send", for example, in `cluster.rs`.
extern crate lesson as raft_kernel;

#[allow(dead_code, unreachable_pub)]
#[path = "checks/program.rs"]
mod program;

// A call such as `replication::…` leads to one of these files, which has its scenario.
#[path = "../../05-two-node-cluster/tests/checks/channel_node.rs"]
mod channel_node;
#[path = "../../05-two-node-cluster/tests/checks/replication.rs"]
mod replication;
#[path = "checks/restarts.rs"]
mod restarts;
#[path = "checks/simulated.rs"]
mod simulated;
#[path = "checks/simulation.rs"]
mod simulation;
#[path = "../../06-two-node-snapshot/tests/checks/snapshots.rs"]
mod snapshots;
#[path = "../../07-detour-change-state-machine/tests/checks/sum.rs"]
mod sum;
#[path = "checks/verbs.rs"]
mod verbs;

use channel_node::{Tested, prints_numbers};
use lesson::processes::Program;
use lesson::{Result, claim};
use program::node::Node;
use sum::{command, describe};

const PROGRAM: Program = Program(env!("CARGO_BIN_EXE_ch08-small"));

fn settle(node: &mut Node) -> Result {
    node.settle()
}

#[test]
fn a_restarted_node_remembers_its_term_and_its_vote() {
    restarts::votes::<Tested>(|node| node.0.restart());
}

#[test]
fn a_restarted_node_rebuilds_its_state_from_its_snapshot_and_its_log() {
    lesson::given(sum::node);
    restarts::replay::<Tested>(|node| node.0.restart());
}

#[test]
fn the_nodes_agree_under_faults_and_a_seed_repeats_its_run() {
    simulated::parts();
    simulated::seeds();
}

#[test]
fn the_simulation_crashes_nodes_and_loses_delays_and_reorders_messages() {
    simulated::parts();
    simulation::faults(simulated::run);
}

#[test]
fn the_simulation_fails_if_a_node_has_a_bug() {
    simulation::bugs(simulated::run);
}

#[test]
fn the_search_tries_many_seeds_and_reports_a_failure() {
    simulation::search(program::simulation::search);
}

#[test]
fn the_checker_notices_two_votes_two_leaders_and_two_sums() {
    simulated::checker();
}

#[test]
fn the_earlier_claims_still_hold() {
    lesson::covers_all_before("08");
    sum::node();
    replication::all::<Tested>();
    channel_node::full_inboxes();
    channel_node::forwarding();
    claim("07 Many proposals at once", || {
        prints_numbers(&["threads"], &[500_500], 2)
    });
}
