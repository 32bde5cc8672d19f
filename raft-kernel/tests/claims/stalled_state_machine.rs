//! The limits of a cluster in which one node has stopped applying entries.
//!
//! The engine watches its storage, but not its state machine. With asynchronous writes, a node
//! whose apply thread hangs keeps ticking, storing entries and sending messages.

use crate::network::Network;
use raft_kernel::{
    CampaignRefusal, Change, ConfChange, Config, DropReason, Error, Event, NodeId, Role,
    StorageWrites,
};

/// A hundred election timeouts.
const LONG: u32 = 1000;

fn settings(id: NodeId) -> Config {
    Config {
        storage_writes: StorageWrites::Asynchronous,
        max_uncommitted_bytes: 10,
        ..Config::new(id)
    }
}

/// Node 2 has stopped applying entries, and has a longer log than node 3. Then the leader crashes.
fn with_stalled_survivor(seed: u64, last_entry: fn(&mut Network)) -> Network {
    let mut network = Network::with(3, |id| Config {
        seed,
        ..settings(id)
    });
    network.elect(1);
    network.server(2).holds_applies = true;
    network.isolate(3);
    last_entry(&mut network);
    network.crash(1);
    network.heal();
    network
}

/// Node 2 may not campaign, and must refuse node 3, which lacks a committed entry.
#[test]
fn no_leader_is_elected_while_the_only_up_to_date_survivor_has_an_unapplied_change() {
    for seed in 0..10 {
        let mut network = with_stalled_survivor(seed, |network| {
            network.change(1, ConfChange::single(Change::AddLearner(4)));
        });
        network.tick_all(LONG);
        assert_eq!((network.leader(), network.term(2)), (None, 2));
        let events = network.take_events(2);
        let why = CampaignRefusal::UnappliedConfChange;
        assert!(events.contains(&Event::CampaignRefused(why)));
        assert!(events.contains(&Event::Voted {
            candidate: 3,
            term: 3,
            pre_vote: true,
            granted: false,
        }));

        network.server(2).holds_applies = false;
        network.tick_all(30);
        assert_eq!(network.leader(), Some(2));
    }
}

#[test]
fn unapplied_commands_do_not_keep_a_node_from_becoming_the_leader() {
    let mut network = with_stalled_survivor(0, |network| {
        network.propose(1, "a");
    });
    network.tick_all(30);
    assert_eq!(network.leader(), Some(2));
    assert_eq!(network.commands(2), [""; 0]);
}

/// Node 1 is the leader. It has committed `max_uncommitted_bytes` of commands, but applied none.
fn with_stalled_leader() -> Network {
    let mut network = Network::with(3, settings);
    network.elect(1);
    network.server(1).holds_applies = true;
    network.propose(1, "12345");
    network.propose(1, "67890");
    network
}

#[test]
fn a_leader_that_applies_nothing_keeps_leading_and_drops_proposals_at_the_limit() {
    let mut network = with_stalled_leader();
    network.take_events(1);
    network.tick_all(LONG);
    assert_eq!((network.role(1), network.term(1)), (Role::Leader, 2));
    assert_eq!(network.take_events(1), [], "nothing reports the stall");
    assert_eq!(network.commands(1), [""; 0]);
    assert_eq!(network.commands(2), ["12345", "67890"]);
    assert!(matches!(
        network.node(1).propose("a"),
        Err(Error::ProposalDropped {
            reason: DropReason::TooMuchUncommitted,
            ..
        })
    ));

    network.server(1).holds_applies = false;
    network.settle();
    network.propose(1, "a");
    assert_eq!(network.commands(1), ["12345", "67890", "a"]);
}

#[test]
fn a_leader_that_applies_nothing_can_transfer_its_leadership() {
    let mut network = with_stalled_leader();
    network.node(1).transfer_leader(2).unwrap();
    network.settle();
    assert_eq!(network.leader(), Some(2));
    network.propose(2, "a");
    assert_eq!(network.commands(2), ["12345", "67890", "a"]);
}
