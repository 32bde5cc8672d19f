//! What the loop, the transport and the settings must provide for a healthy majority to commit.

use raft_kernel::{Config, Entry, Message, MessageBody, NodeId, Role};

use super::{LONG, Latency, NOTHING, try_to_write};
use crate::network::Network;

#[derive(Clone, Copy, PartialEq, Eq)]
enum WhenFull {
    Wait,
    Drop,
    DropAndReport,
}

/// The number of messages that fit into a connection whose other end has stopped reading.
const BUFFER: usize = 8;

/// The number of commands that clients offer in `fill_a_connection`.
const COMMANDS: usize = 100;

/// Node 3 stops reading from its connections, while the leader gets one command in each tick.
/// Returns how many commands node 2 has applied, and how many entries the leader's loop has
/// dropped.
fn fill_a_connection(when_full: WhenFull) -> (usize, usize) {
    let mut network = Network::of(3);
    network.elect(1);
    let (mut buffered, mut dropped) = (0, 0);
    // The message that the leader's loop is waiting to send. Until then, it takes no input.
    let mut unsent = None;

    for _ in 0..COMMANDS {
        network.tick(2);
        if unsent.is_none() {
            network.tick(1);
            network.node(1).propose("x").unwrap();
        }
        while network.work(2) || (unsent.is_none() && network.work(1)) || !network.wire.is_empty() {
            let Some(message) = network.wire.pop_front() else {
                continue;
            };
            match (message.from, message.to) {
                (1, _) | (_, 1) if unsent.is_some() => {}
                (1, 3) if buffered < BUFFER => buffered += 1,
                (1, 3) if when_full == WhenFull::Wait => unsent = Some(message),
                (1, 3) => {
                    dropped += entries_of(&message).len();
                    if when_full == WhenFull::DropAndReport {
                        network.node(1).report_unreachable(3);
                    }
                }
                (_, 3) => {}
                _ => network.deliver(message),
            }
        }
    }
    (network.commands(2).len(), dropped)
}

fn entries_of(message: &Message) -> &[Entry] {
    match &message.body {
        MessageBody::AppendEntries { entries, .. } => entries,
        _ => &[],
    }
}

/// D11.
#[test]
fn one_dead_follower_stops_the_leader_unless_its_messages_are_dropped() {
    let (applied, _) = fill_a_connection(WhenFull::Wait);
    assert!(applied < BUFFER, "node 2 has applied {applied} commands");

    let (applied, _) = fill_a_connection(WhenFull::DropAndReport);
    assert_eq!(applied, COMMANDS);
}

/// D11.
#[test]
fn the_leader_keeps_sending_entries_in_vain_unless_the_drop_is_reported() {
    let (_, dropped) = fill_a_connection(WhenFull::Drop);
    assert!(dropped >= COMMANDS - BUFFER, "{dropped} were dropped");

    let (_, dropped) = fill_a_connection(WhenFull::DropAndReport);
    assert!(dropped < BUFFER, "{dropped} were dropped");
}

/// Every message takes 12 ticks. Returns whether any entry commits in 2000 ticks.
fn commits_on_a_slow_network(election_ticks: u32) -> bool {
    let mut network = Network::with(3, |id| Config {
        election_ticks,
        heartbeat_ticks: election_ticks / 10,
        ..Config::new(id)
    });
    let before = network.commit(1);
    let mut latency = Latency::of(12);
    for _ in 0..2000 {
        latency.tick(&mut network);
    }
    (1..=3).any(|id| network.commit(id) > before)
}

/// D11.
#[test]
fn nothing_commits_unless_the_election_timeout_outlasts_a_round_trip() {
    assert!(!commits_on_a_slow_network(10));
    assert!(commits_on_a_slow_network(100));
}

/// The leader can still send, but receives nothing. Then a client writes "x".
fn deafen_the_leader(config: fn(NodeId) -> Config) -> Network {
    let mut network = Network::with(3, config);
    network.elect(1);
    network.drop_when(|message| message.to == 1);
    network.tick_all(1000);
    try_to_write(&mut network, "x");
    network
}

/// D11.
#[test]
fn a_deaf_leader_blocks_the_majority_unless_it_checks_its_quorum() {
    let mut unchecked = deafen_the_leader(|id| Config {
        check_quorum: false,
        ..Config::new(id)
    });
    assert_eq!(unchecked.leader(), Some(1));
    assert_eq!(unchecked.commands(2), NOTHING);

    let mut checked = deafen_the_leader(Config::new);
    assert_eq!(checked.commands(2), ["x"]);
}

/// Node 3 is cut off for a while, and returns. Returns the role of the leader a tick later.
fn return_from_a_partition(config: fn(NodeId) -> Config) -> Role {
    let mut network = Network::with(3, config);
    network.elect(1);
    network.isolate(3);
    network.tick_all(LONG);
    network.heal();
    network.tick_all(1);
    network.role(1)
}

/// D11.
#[test]
fn a_returning_node_deposes_the_leader_unless_pre_vote_is_on() {
    let without = return_from_a_partition(|id| Config {
        pre_vote: false,
        ..Config::new(id)
    });
    assert_eq!(without, Role::Follower);

    assert_eq!(return_from_a_partition(Config::new), Role::Leader);
}

/// The program prefers node 3 as the leader, which is down. It starts a transfer every `interval`
/// ticks. Returns how many of 1100 proposals, one in each tick, the leader accepts.
fn retry_a_transfer(interval: u32) -> usize {
    let mut network = Network::with(3, Config::new);
    network.elect(1);
    network.crash(3);
    for tick in 0..1100 {
        if tick % interval == 0 {
            network.node(1).transfer_leader(3).unwrap();
        }
        let _ = network.node(1).propose("x");
        network.tick_all(1);
    }
    network.commands(2).len()
}

/// D11. A failed transfer takes one election timeout, which is 10 ticks.
#[test]
fn retried_transfers_drop_every_proposal_unless_they_are_rare() {
    assert_eq!(retry_a_transfer(10), 0);
    assert_eq!(retry_a_transfer(10 + 100), 1000);
}

/// The most bytes that the transport can send at once.
const FRAME: usize = 4096;

fn with_small_appends(id: NodeId) -> Config {
    Config {
        max_message_bytes: FRAME as u64 / 4,
        ..Config::new(id)
    }
}

fn exceeds_a_frame(message: &Message) -> bool {
    let bytes = match &message.body {
        MessageBody::InstallSnapshot { snapshot } => snapshot.data.len() as u64,
        _ => entries_of(message).iter().map(Entry::size).sum(),
    };
    bytes > FRAME as u64
}

/// A client sends a command that does not fit into a frame. The leader proposes it if it `accepts`
/// its length. Much later, a client writes "small". Returns whether that write commits.
fn send_a_large_command(accepts: fn(u64) -> bool) -> bool {
    let mut network = Network::with(3, with_small_appends);
    network.elect(1);
    network.drop_when(exceeds_a_frame);
    let large = "x".repeat(FRAME + 1);
    if accepts(large.len() as u64) {
        network.node(1).propose(large).unwrap();
    }
    network.tick_all(1000);
    try_to_write(&mut network, "small");
    network.tick_all(LONG);
    assert_eq!(network.leader(), Some(1), "its heartbeats still arrive");
    network.commands(1).contains(&"small".to_owned())
}

/// D12.
#[test]
fn a_large_command_blocks_all_later_ones_unless_it_is_refused() {
    assert!(!send_a_large_command(|_| true));

    let fits = |length| length <= with_small_appends(1).max_message_bytes;
    assert!(send_a_large_command(fits));
}

/// The state outgrows a frame while node 3 is down. Then node 3 returns and node 1 fails, so every
/// commit depends on a snapshot. Returns whether a write commits with a transport that `drops`
/// these messages.
fn outgrow_a_frame(drops: fn(&Message) -> bool) -> bool {
    let mut network = Network::with(3, with_small_appends);
    network.elect(1);
    network.crash(3);
    network.drop_when(drops);
    for _ in 0..50 {
        network.node(1).propose("x".repeat(100)).unwrap();
        network.settle();
    }
    network.server(2).compact(5);
    network.crash(1);
    network.restart(3);
    try_to_write(&mut network, "small");
    network.tick_all(1000);
    assert_eq!(network.leader(), Some(2));
    network.commands(2).contains(&"small".to_owned())
}

/// D12. To the engine, a snapshot that travels in pieces is a message that arrives whole.
#[test]
fn a_large_snapshot_stalls_the_majority_unless_it_is_sent_in_pieces() {
    assert!(!outgrow_a_frame(exceeds_a_frame));

    let splitting_snapshots = |message: &Message| {
        !matches!(message.body, MessageBody::InstallSnapshot { .. }) && exceeds_a_frame(message)
    };
    assert!(outgrow_a_frame(splitting_snapshots));
}
