//! Conditions for safety that the engine leaves to its caller.
//!
//! Each test plays the same run twice: once to show the harm without the condition, and once to
//! show that the condition prevents it.

use raft_kernel::{Change, ConfChange, ConfState, Config, DropReason, Error, ReadMode, Role};

use crate::network::observer::Observer;
use crate::network::server::MachineFate;
use crate::network::{Network, founded, plain};

/// Nodes 1 and 2 commit "acknowledged", and node 2 restarts from an old disk. Its caller reacts to
/// the error with `on_lost_entries`. Then node 1 goes down, and node 3 returns and campaigns.
fn campaign_after_lost_entries(on_lost_entries: impl FnOnce(&mut Network)) -> Network {
    let mut network = Network::of(3);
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

    // An observer that remembers the commit would panic before the test could look at the harm.
    network.observer = Observer::default();
    network.crash(1);
    network.restart(3);
    network.campaign(3);
    network
}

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

/// A client asks a follower to propose "pay" and to add node 4, and turns to the leader if the
/// follower refuses. Node 4 is removed again. Then every message so far arrives a second time.
fn duplicate_all_messages(follower: Config) -> Network {
    let mut network = Network::of(3);
    network.add_with(follower, founded(ConfState::of_voters(1..=3)));
    network.elect(1);
    let (copy, copies) = std::sync::mpsc::channel();
    network.drop_when(move |message| {
        copy.send(message.clone()).unwrap();
        false
    });

    let add = ConfChange::single(Change::AddVoter(4));
    if let Err(Error::ProposalDropped { reason, .. }) = network.node(2).propose("pay") {
        assert_eq!(reason, DropReason::NotForwarding);
        network.propose(1, "pay");
        network.change(1, add);
    } else {
        network.change(2, add);
    }
    assert_eq!(network.server(1).machine.conf_state.voters, [1, 2, 3, 4]);
    network.change(1, ConfChange::single(Change::Remove(4)));
    assert_eq!(network.commands(1), ["pay"]);
    assert_eq!(network.server(1).machine.conf_state.voters, [1, 2, 3]);

    network.heal();
    network.wire.extend(copies.try_iter());
    network.settle();
    network
}

#[test]
fn duplicated_messages_repeat_proposals_unless_forwarding_is_off() {
    let mut forwarding = duplicate_all_messages(plain(2));
    assert_eq!(forwarding.commands(1), ["pay", "pay"]);
    assert_eq!(forwarding.server(1).machine.conf_state.voters, [1, 2, 3, 4]);

    let mut direct = duplicate_all_messages(Config {
        forward_proposals: false,
        ..plain(2)
    });
    assert_eq!(direct.commands(1), ["pay"]);
    assert_eq!(direct.server(1).machine.conf_state.voters, [1, 2, 3]);
}

/// Cuts off the leader, lets the others commit a command as early as they can, and returns whether
/// the old leader still answers a read. All nodes tick at the same rate.
fn serves_a_stale_read(leader_ticks: u32, follower_ticks: u32) -> bool {
    let mut network = Network::with(3, |id| Config {
        election_ticks: match id {
            1 => leader_ticks,
            _ => follower_ticks,
        },
        check_quorum: true,
        reads: ReadMode::Lease,
        ..plain(id)
    });
    network.elect(1);
    network.tick_all(leader_ticks + 1);
    network.isolate(1);
    network.node(2).set_election_timeout(follower_ticks);
    network.node(3).set_election_timeout(follower_ticks + 1);
    network.tick_all(follower_ticks);
    network.propose(2, "new");
    assert_eq!(network.commands(2), ["new"]);

    assert_eq!(network.role(1), Role::Leader, "it has not stepped down yet");
    network.node(1).read_index("x").unwrap();
    network.settle();
    !network.take_reads(1).is_empty()
}

#[test]
fn a_lease_allows_a_stale_read_unless_election_ticks_are_equal() {
    assert!(serves_a_stale_read(20, 10));
    assert!(!serves_a_stale_read(10, 10));
    assert!(!serves_a_stale_read(20, 20));
}
