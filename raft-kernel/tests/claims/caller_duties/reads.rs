//! Reads and leases.

use raft_kernel::{Config, Error, NodeId, ReadMode, Role};

use super::{LONG, Latency, NOTHING, answer_to_read, try_to_write};
use crate::network::{Network, asynchronous, plain, seeded};

/// Node 1 has missed both the election of node 2 and its write.
fn deposed_leader() -> Network {
    let mut network = Network::with(3, seeded);
    network.elect(1);
    network.isolate(1);
    network.elect(2);
    network.propose(2, "acknowledged");
    assert_eq!(network.commands(2), ["acknowledged"]);
    network
}

/// Node 1 has just been elected, and has not applied the last write of node 2 yet.
fn leader_that_is_catching_up() -> Network {
    let mut network = Network::with(3, asynchronous);
    network.elect(2);
    network.server(1).holds_applies = true;
    network.propose(2, "acknowledged");
    assert_eq!(network.commands(2), ["acknowledged"]);
    network.elect(1);
    network
}

#[derive(Clone, Copy)]
enum Answer {
    AtOnce,
    WhenTheIndexArrives,
    WhenTheIndexIsApplied,
}

/// Reads from node 1, which takes itself for the leader. If the first attempt gets no answer, the
/// node catches up before the second one.
fn read(mut network: Network, answer: Answer) -> Vec<String> {
    assert_eq!(network.role(1), Role::Leader);
    for attempt in ["first attempt", "second attempt"] {
        network.node(1).read_index(attempt).unwrap();
        network.settle();
        let index = network.take_reads(1).pop().map(|(index, _)| index);
        let applied = network.server(1).machine.applied;
        let may_answer = match answer {
            Answer::AtOnce => true,
            Answer::WhenTheIndexArrives => index.is_some(),
            Answer::WhenTheIndexIsApplied => index.is_some_and(|index| applied >= index),
        };
        if may_answer {
            return network.commands(1);
        }
        network.heal();
        network.server(1).holds_applies = false;
        network.tick_all(2);
    }
    panic!("the read was never answered");
}

/// D17.
#[test]
fn a_read_is_stale_unless_it_waits_for_its_read_index() {
    assert_eq!(read(deposed_leader(), Answer::AtOnce), NOTHING);
    for answer in [Answer::AtOnce, Answer::WhenTheIndexArrives] {
        assert_eq!(read(leader_that_is_catching_up(), answer), NOTHING);
    }

    for network in [deposed_leader(), leader_that_is_catching_up()] {
        let state = read(network, Answer::WhenTheIndexIsApplied);
        assert_eq!(state, ["acknowledged"]);
    }
}

/// A follower with room for two pending reads gets one in each tick, and an answer takes more than
/// two ticks. It calls `read_index` only while fewer than `limit` reads are waiting. Returns how
/// many answers it gets.
fn read_steadily(limit: usize) -> usize {
    let mut network = Network::with(3, |id| Config {
        seed: id,
        max_pending_reads: 2,
        ..Config::new(id)
    });
    network.elect(1);
    let mut latency = Latency::of(1);
    let (mut asked, mut answered) = (0, 0);
    for _ in 0..LONG {
        if asked - answered < limit {
            network.node(2).read_index(asked.to_string()).unwrap();
            asked += 1;
        }
        latency.tick(&mut network);
        answered += network.take_reads(2).len();
    }
    answered
}

/// D17.
#[test]
fn a_busy_follower_answers_no_read_unless_it_limits_the_pending_ones() {
    assert_eq!(read_steadily(usize::MAX), 0);
    assert!(read_steadily(2) > 10);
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

/// D18.
#[test]
fn a_lease_allows_a_stale_read_unless_election_ticks_are_equal() {
    assert!(serves_a_stale_read(20, 10));
    assert!(!serves_a_stale_read(10, 10));
    assert!(!serves_a_stale_read(20, 20));
}

fn with_leases(id: NodeId) -> Config {
    Config {
        reads: ReadMode::Lease,
        ..Config::new(id)
    }
}

/// Asks node 1 for a read, and returns what the read sees, if it is answered.
fn read_from_node_1(network: &mut Network) -> Option<Vec<String>> {
    match network.node(1).read_index("x") {
        Ok(()) | Err(Error::RequestDropped(_)) => network.settle(),
        Err(error) => panic!("node 1 has failed: {error}"),
    }
    answer_to_read(network, 1)
}

/// The leader's loop pauses for `LONG` ticks, while the others elect a new leader and commit "new".
/// When the loop resumes, it delivers `ticks` ticks, and then a read.
fn read_after_a_pause(ticks: u32) -> Option<Vec<String>> {
    let mut network = Network::with(3, with_leases);
    network.elect(1);
    network.tick_all(1);
    network.isolate(1);

    let paused = network.server(1).node.take();
    try_to_write(&mut network, "new");
    assert_eq!(network.commands(2), ["new"]);
    network.server(1).node = paused;

    for _ in 0..ticks {
        network.tick(1);
    }
    read_from_node_1(&mut network)
}

/// D18.
#[test]
fn a_paused_leader_serves_a_stale_read_unless_its_ticks_catch_up() {
    assert_eq!(read_after_a_pause(1).unwrap(), NOTHING);
    assert_eq!(read_after_a_pause(LONG), None);
}

/// Only node 2 hears from the leader, so the lease depends on it. It restarts, and gets no messages
/// for `quiet_ticks`. Then it elects node 3, which commits "new", and the old leader gets a read.
fn read_after_a_voter_restarts(quiet_ticks: u32) -> Option<Vec<String>> {
    let mut network = Network::with(3, with_leases);
    network.elect(1);
    network.cut(1, 3);
    network.tick_all(25);

    network.restart(2);
    network.isolate(2);
    network.tick_all(quiet_ticks);
    network.heal();
    network.isolate(1);
    network.elect(3);
    network.propose(3, "new");
    assert_eq!(network.commands(3), ["new"]);

    assert_eq!(network.role(1), Role::Leader, "it has not stepped down yet");
    read_from_node_1(&mut network)
}

/// D18.
#[test]
fn a_restarted_voter_breaks_a_lease_unless_it_waits() {
    assert_eq!(read_after_a_voter_restarts(0).unwrap(), NOTHING);
    let election_ticks = with_leases(2).election_ticks;
    assert_eq!(read_after_a_voter_restarts(election_ticks), None);
}
