//! A voter that may not campaign still helps to replace a dead leader.
//!
//! With check quorum, a follower ignores candidates while it knows a leader and its election timer
//! is below the shortest timeout. The timer restarts whenever it expires, so a follower that cannot
//! campaign must forget its leader at that moment. The guard is in `Raft::tick`.

use crate::network::Network;
use crate::network::words::{heartbeat, message, pre_vote, pre_vote_request};
use raft_kernel::{
    CampaignRefusal, Change, ConfChange, Config, DropReason, Error, Event, NodeId, Proposed,
    ReadMode, Role, SoftState, StorageWrites,
};

const ELECTION_TICKS: u32 = 10;

fn settings(id: NodeId) -> Config {
    Config {
        election_ticks: ELECTION_TICKS,
        storage_writes: StorageWrites::Asynchronous,
        forward_proposals: true,
        ..Config::new(id)
    }
}

/// Node 1, the leader, has crashed. Node 2 has not applied the last entry, which is a committed
/// configuration change at index 3.
fn with_unapplied_change(config: impl Fn(NodeId) -> Config) -> Network {
    let mut network = Network::with(3, config);
    network.elect(1);
    network.server(2).holds_applies = true;
    network.change(1, ConfChange::single(Change::AddLearner(4)));
    network.crash(1);
    network
}

/// Advances the clock of node 2 only.
fn tick(network: &mut Network, ticks: u32) {
    for _ in 0..ticks {
        network.tick(2);
    }
}

fn was_refused(network: &mut Network, why: CampaignRefusal) -> bool {
    let refusal = Event::CampaignRefused(why);
    network.take_events(2).contains(&refusal)
}

#[test]
fn a_voter_with_an_unapplied_change_does_not_block_the_failover() {
    for pre_vote in [false, true] {
        for reads in [ReadMode::Safe, ReadMode::Lease] {
            let mut network = with_unapplied_change(|id| Config {
                pre_vote,
                reads,
                ..settings(id)
            });
            // With the shortest timeout, the timer of node 2 restarts as soon as it gets there.
            network.node(2).set_election_timeout(ELECTION_TICKS);
            network.node(3).set_election_timeout(ELECTION_TICKS + 1);
            network.tick_all(ELECTION_TICKS + 1);
            let why = CampaignRefusal::UnappliedConfChange;
            assert!(was_refused(&mut network, why));
            assert_eq!(network.leader(), Some(3));
        }
    }
}

/// The disk of node 2 recovers just after the refusal, so the node can store its vote.
#[test]
fn a_voter_whose_storage_was_silent_does_not_block_the_failover() {
    let mut network = Network::with(3, settings);
    network.elect(1);
    network.server(2).holds_appends = true;
    network.propose(1, "a");
    network.crash(1);
    network.node(2).set_election_timeout(ELECTION_TICKS);
    network.node(3).set_election_timeout(ELECTION_TICKS + 1);
    network.tick_all(ELECTION_TICKS);
    assert!(was_refused(&mut network, CampaignRefusal::StorageSilent));
    network.server(2).holds_appends = false;
    network.tick_all(1);
    assert_eq!(network.leader(), Some(3));
}

/// A refusal alone says nothing about the leader. Only the timeout does.
#[test]
fn a_voter_that_may_not_campaign_ignores_candidates_until_its_timeout() {
    for reads in [ReadMode::Safe, ReadMode::Lease] {
        let mut network = with_unapplied_change(|id| Config {
            reads,
            ..settings(id)
        });
        network.node(2).set_election_timeout(ELECTION_TICKS);
        let request = message(3, 2, 3, pre_vote_request((3, 2)));
        tick(&mut network, ELECTION_TICKS - 1);
        network.campaign(2);
        assert_eq!(network.hear(request.clone()), []);
        tick(&mut network, 1);
        assert_eq!(network.hear(request), [message(2, 3, 3, pre_vote(true))]);
    }
}

#[test]
fn a_voter_that_may_not_campaign_has_no_leader_until_it_hears_from_one() {
    let mut network = with_unapplied_change(settings);
    tick(&mut network, 2 * ELECTION_TICKS);
    let node = network.node(2);
    assert!(node.has_ready());
    let without_leader = SoftState {
        leader: None,
        role: Role::Follower,
    };
    assert_eq!(node.ready().unwrap().soft_state, Some(without_leader));
    assert!(matches!(
        node.propose("a"),
        Err(Error::ProposalDropped {
            reason: DropReason::NoLeader,
            ..
        })
    ));

    network.hear(message(1, 2, 2, heartbeat(3)));
    let proposed = network.node(2).propose("a").unwrap();
    assert_eq!(proposed, Proposed::Forwarded { to: 1 });
}
