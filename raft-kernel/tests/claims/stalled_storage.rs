//! A leader whose storage has stopped responding steps down, so that another node can take over.
//!
//! Neither the paper nor the dissertation covers this. Heartbeats do not need a disk, so a leader
//! with a hung disk would prevent elections, although it could no longer complete its clients'
//! writes.

use crate::network::words::{message, vote, vote_request};
use crate::network::{Network, asynchronous, founded, plain};
use raft_kernel::{
    CampaignRefusal, Change, ConfChange, ConfState, Config, Error, Event, MessageBody, NodeId,
    RawNode, Role, StorageWrites, WriteTimeout,
};

/// The write timeout in most tests. It is longer than an election timeout, which is 10 ticks.
const LIMIT: u32 = 30;

fn with_write_timeout(id: NodeId) -> Config {
    Config {
        write_timeout: WriteTimeout::Ticks(LIMIT),
        ..asynchronous(id)
    }
}

/// The default settings, which include pre-vote and check quorum.
fn default_settings(id: NodeId) -> Config {
    Config {
        storage_writes: StorageWrites::Asynchronous,
        ..Config::new(id)
    }
}

/// Node 1 is the leader, and its disk has stopped completing writes.
fn with_hanging_disk(count: NodeId, config: fn(NodeId) -> Config) -> Network {
    let mut network = Network::with(count, config);
    network.elect(1);
    network.take_events(1);
    network.server(1).holds_appends = true;
    network
}

/// Advances the clock of node 1 only. The other nodes receive its messages and respond.
fn tick(network: &mut Network, ticks: u32) {
    for _ in 0..ticks {
        network.tick(1);
        network.settle();
    }
}

fn was_refused(network: &mut Network) -> bool {
    let refused = Event::CampaignRefused(CampaignRefusal::StorageSilent);
    network.take_events(1).contains(&refused)
}

#[test]
fn a_leader_whose_writes_are_not_acknowledged_in_time_steps_down() {
    let mut network = with_hanging_disk(3, with_write_timeout);
    network.propose(1, "a");
    tick(&mut network, LIMIT - 1);
    assert_eq!(network.role(1), Role::Leader);
    tick(&mut network, 1);
    assert_eq!((network.role(1), network.term(1)), (Role::Follower, 2));
    let stalled = Event::StorageStalled { ticks: LIMIT };
    let events = network.take_events(1);
    assert_eq!(events.iter().filter(|event| **event == stalled).count(), 1);
    tick(&mut network, 3 * LIMIT);
    let again = |event: &Event| matches!(event, Event::StorageStalled { .. });
    assert!(
        !network.take_events(1).iter().any(again),
        "the event is emitted only once"
    );
}

/// The caller continues to call `tick` while another thread is writing.
#[test]
fn a_synchronous_leader_steps_down_while_its_ready_is_not_advanced() {
    let config = Config {
        write_timeout: WriteTimeout::Ticks(LIMIT),
        ..plain(1)
    };
    let storage = founded(ConfState::of_voters([1, 2, 3]));
    let mut node = RawNode::new(&config, storage).unwrap();
    node.campaign().unwrap();
    let ready = node.ready().unwrap();
    node.advance(ready).unwrap();
    node.step(message(2, 1, 2, vote(true))).unwrap();
    let ready = node.ready().unwrap();
    assert_eq!(ready.append.entries.len(), 1, "the leader's first entry");
    for _ in 0..LIMIT {
        assert_eq!(node.role(), Role::Leader);
        node.tick().unwrap();
    }
    assert_eq!(node.role(), Role::Follower);
    node.advance(ready).unwrap();
    node.campaign().unwrap();
    assert_eq!(node.role(), Role::Candidate, "the disk works again");
}

#[test]
fn a_node_with_working_storage_replaces_a_stalled_leader() {
    for config in [with_write_timeout, default_settings] {
        let mut network = with_hanging_disk(3, config);
        network.propose(1, "a");
        // Node 1 steps down after at most five election timeouts, and the election takes some time
        // as well.
        network.tick_all(50 + 60);
        let leader = network.leader().expect("two of three can write");
        assert_ne!(leader, 1);
        network.propose(leader, "b");
        assert_eq!(network.commands(leader), ["a", "b"]);
        assert_eq!(network.commands(1), [""; 0]);
        network.server(1).holds_appends = false;
        network.settle();
        network.tick_all(5);
        assert_eq!(network.commands(1), ["a", "b"]);
        assert_eq!(network.leader(), Some(leader));
    }
}

#[test]
fn a_slow_disk_that_completes_writes_in_time_does_not_depose_the_leader() {
    let mut network = with_hanging_disk(3, with_write_timeout);
    for _ in 0..20 {
        // The queue grows, so the age of its oldest write soon exceeds the timeout.
        network.propose(1, "a");
        network.propose(1, "b");
        tick(&mut network, LIMIT - 1);
        assert!(network.write_oldest(1) && network.acknowledge_oldest(1));
    }
    assert_eq!((network.role(1), network.term(1)), (Role::Leader, 2));
}

#[test]
fn time_without_a_pending_write_does_not_count() {
    let mut network = with_hanging_disk(3, with_write_timeout);
    tick(&mut network, 3 * LIMIT);
    assert_eq!(network.role(1), Role::Leader, "there was nothing to write");
    network.node(1).propose("a").unwrap();
    for _ in 0..3 * LIMIT {
        network.tick(1);
    }
    assert_eq!(network.role(1), Role::Leader, "nobody took the `Ready`");
    network.settle();
    tick(&mut network, LIMIT - 1);
    assert_eq!(network.role(1), Role::Leader);
    tick(&mut network, 1);
    assert_eq!(network.role(1), Role::Follower);
}

#[test]
fn a_node_with_stalled_storage_does_not_start_an_election() {
    let mut network = with_hanging_disk(3, with_write_timeout);
    network.propose(1, "a");
    tick(&mut network, LIMIT);
    network.take_events(1);
    // The node does not start an election when the caller requests it,
    network.campaign(1);
    assert!(was_refused(&mut network));
    // or when the leader requests it,
    network.deliver(message(2, 1, 2, MessageBody::TimeoutNow));
    assert!(was_refused(&mut network));
    // or after an election timeout.
    network.isolate(1);
    tick(&mut network, 100);
    assert!(was_refused(&mut network));
    assert_eq!((network.role(1), network.term(1)), (Role::Follower, 2));

    network.heal();
    assert!(network.write_oldest(1) && network.acknowledge_oldest(1));
    let recovered = |event: &Event| matches!(event, Event::StorageRecovered { .. });
    assert!(network.take_events(1).iter().any(recovered));
    network.server(1).holds_appends = false;
    network.elect(1);
}

/// A follower's disk stops responding shortly before the leader fails. By then, the disk has been
/// unresponsive for less than the write timeout, but long enough to show that a vote would not be
/// written either.
#[test]
fn a_follower_with_stalled_storage_does_not_disturb_an_election() {
    let mut network = Network::with(3, with_write_timeout);
    network.elect(3);
    network.server(1).holds_appends = true;
    network.propose(3, "a");
    network.crash(3);
    network.node(1).set_election_timeout(10);
    network.node(2).set_election_timeout(20);
    tick(&mut network, LIMIT - 1);
    assert_eq!((network.role(1), network.term(1)), (Role::Follower, 2));
    assert_eq!(network.term(2), 2);
}

/// A hung disk can only be detected when there is something to write.
#[test]
fn a_candidate_with_a_hanging_disk_costs_only_one_term() {
    let mut network = Network::with(3, with_write_timeout);
    network.server(1).holds_appends = true;
    network.drop_when(|message| message.from == 2 || message.from == 3);
    tick(&mut network, 200);
    assert_eq!(network.term(1), 2);
}

#[test]
fn a_leader_that_is_the_only_voter_does_not_step_down() {
    let mut network = with_hanging_disk(1, with_write_timeout);
    network.propose(1, "a");
    tick(&mut network, 3 * LIMIT);
    assert_eq!(network.role(1), Role::Leader);
    let stalled = Event::StorageStalled { ticks: LIMIT };
    assert!(network.take_events(1).contains(&stalled));
    network.server(1).holds_appends = false;
    network.settle();
    assert_eq!(network.commands(1), ["a"]);
    // With a second voter, another node can take over.
    network.add(with_write_timeout(2));
    network.change(1, ConfChange::single(Change::AddVoter(2)));
    network.server(1).holds_appends = true;
    network.propose(1, "b");
    tick(&mut network, LIMIT);
    assert_eq!(network.role(1), Role::Follower);
}

#[test]
fn a_leader_without_a_write_timeout_does_not_step_down() {
    let without_timeout = |id| Config {
        write_timeout: WriteTimeout::Never,
        ..asynchronous(id)
    };
    let mut network = with_hanging_disk(3, without_timeout);
    network.propose(1, "a");
    tick(&mut network, 10_000);
    assert_eq!((network.role(1), network.term(1)), (Role::Leader, 2));
    assert_eq!(network.take_events(1), []);
}

#[test]
fn the_default_write_timeout_grows_with_the_election_timeout() {
    for election_ticks in [10, 200] {
        let storage = founded(ConfState::of_voters([1, 2, 3]));
        let config = Config {
            election_ticks,
            check_quorum: false,
            pre_vote: false,
            ..default_settings(1)
        };
        let mut node = RawNode::new(&config, storage).unwrap();
        node.campaign().unwrap();
        let ready = node.ready().unwrap();
        node.appended(ready.append.done()).unwrap();
        node.step(message(2, 1, 2, vote(true))).unwrap();
        assert!(!node.ready().unwrap().append.is_empty());
        let still_leads = |_: &u32| {
            node.tick().unwrap();
            node.role() == Role::Leader
        };
        let ticks = (1..10_000).take_while(still_leads).count();
        assert_eq!(ticks + 1, 5 * election_ticks as usize);
    }
}

/// A caller may drop an acknowledgement that the node does not need, such as the one for writing a
/// vote for another node.
#[test]
fn an_optional_acknowledgement_does_not_prevent_an_election() {
    let storage = founded(ConfState::of_voters([1, 2, 3]));
    let mut node = RawNode::new(&with_write_timeout(1), storage).unwrap();
    node.step(message(2, 1, 2, vote_request((1, 1)))).unwrap();
    let ready = node.ready().unwrap();
    assert!(ready.append.must_sync && ready.append.last_entry().is_none());
    for _ in 0..20 {
        node.tick().unwrap();
    }
    assert_eq!(node.role(), Role::Candidate);
}

#[test]
fn a_write_timeout_of_0_is_refused() {
    for write_timeout in [WriteTimeout::Ticks(0), WriteTimeout::ElectionTimeouts(0)] {
        let config = Config {
            write_timeout,
            ..plain(1)
        };
        assert!(matches!(config.validate(), Err(Error::InvalidConfig(_))));
    }
    let longest = Config {
        write_timeout: WriteTimeout::ElectionTimeouts(u32::MAX),
        ..plain(1)
    };
    longest.validate().unwrap();
}
