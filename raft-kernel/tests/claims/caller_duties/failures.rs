//! When the disk fails.

use raft_kernel::{ConfState, Error, Event};

use super::{
    NOTHING, copy_of, fail_over, next_write, relying_on_node_2, restart_from, try_to_write,
    unobserved,
};
use crate::network::server::MachineFate;
use crate::network::{Network, founded, plain};

/// Node 2 fails to store "x", so it neither acknowledges that write nor sends its messages. Its
/// caller reacts with `on_failure`. A little later, node 2 restarts and node 1 goes down.
fn fail_a_write(on_failure: impl FnOnce(&mut Network)) -> Network {
    let mut network = relying_on_node_2();
    network.node(1).propose("x").unwrap();
    drop(next_write(&mut network, 2));
    on_failure(&mut network);
    network.tick_all(1);

    network.server(2).start(MachineFate::Lost);
    fail_over(&mut network);
    assert_eq!(network.commands(3), ["other"]);
    network
}

/// D13.
#[test]
fn a_failed_write_counts_as_stored_unless_the_node_stops() {
    let mut running = fail_a_write(|_| {});
    assert_eq!(running.commands(1), ["x"], "the client has heard \"done\"");

    let mut stopped = fail_a_write(|network| network.crash(2));
    assert_eq!(stopped.commands(1), NOTHING, "the client has no answer");
}

/// Nodes 1 and 2 commit "acknowledged", and node 2 restarts from an old disk. Its caller reacts to
/// the error with `on_lost_entries`. Then node 1 goes down, and node 3 returns and campaigns.
fn campaign_after_lost_entries(on_lost_entries: impl FnOnce(&mut Network)) -> Network {
    let mut network = unobserved(3, plain);
    network.elect(1);
    network.crash(3);
    network.propose(1, "acknowledged");

    network.server(2).storage = founded(ConfState::of_voters(1..=3));
    network.server(2).start(MachineFate::Lost);
    network.tick_all(1);
    let errors = std::mem::take(&mut network.refused);
    assert!(
        matches!(errors[..], [Error::LostEntries { .. }]),
        "{errors:?}"
    );
    on_lost_entries(&mut network);

    network.crash(1);
    network.restart(3);
    network.campaign(3);
    network
}

/// D14.
#[test]
fn a_node_that_lost_entries_lets_the_logs_diverge_unless_it_is_stopped() {
    let mut running = campaign_after_lost_entries(|_| {});
    assert_eq!(running.leader(), Some(3));
    running.propose(3, "other");
    running.tick_all(5);
    assert_eq!(running.commands(1), ["acknowledged"]);
    assert_eq!(running.commands(2), ["other"]);
    assert_eq!(running.commands(3), ["other"]);
    assert!(running.refused.is_empty(), "the election hides the loss");

    let mut stopped = campaign_after_lost_entries(|network| network.crash(2));
    assert_eq!(stopped.leader(), None, "node 3 has to wait for node 1");
    stopped.restart(1);
    stopped.tick_all(100);
    stopped.propose(1, "other");
    assert_eq!(stopped.commands(1), ["acknowledged", "other"]);
    assert_eq!(stopped.commands(3), ["acknowledged", "other"]);
}

/// Nodes 1 and 2 commit "acknowledged". The disk of node 2 loses that entry, but keeps the hard
/// state. When node 2 starts again, its caller reacts to the event with `on_commit_beyond_log`.
fn start_with_a_short_log(on_commit_beyond_log: impl FnOnce(&mut Network)) -> Network {
    let mut network = relying_on_node_2();
    let disk = copy_of(&network.server(2).storage);
    network.propose(1, "acknowledged");
    disk.set_hard_state(network.server(2).storage.hard_state());

    restart_from(&mut network, 2, disk);
    let report = Event::CommitBeyondLog {
        committed: 3,
        last_index: 2,
    };
    assert!(network.take_events(2).contains(&report));
    on_commit_beyond_log(&mut network);
    fail_over(&mut network);
    network
}

/// D14.
#[test]
fn a_commit_index_beyond_the_log_loses_a_write_unless_the_node_is_stopped() {
    let mut running = start_with_a_short_log(|_| {});
    assert_eq!(running.commands(1), ["acknowledged"]);
    assert_eq!(running.commands(3), ["other"]);
    assert!(running.refused.is_empty(), "no error reveals the loss");

    let mut stopped = start_with_a_short_log(|network| network.crash(2));
    assert_eq!(stopped.leader(), None, "node 3 has to wait for node 1");
    stopped.restart(1);
    try_to_write(&mut stopped, "other");
    assert_eq!(stopped.commands(3), ["acknowledged", "other"]);
}
