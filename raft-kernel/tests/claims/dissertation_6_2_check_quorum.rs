//! Check quorum (dissertation, sections 6.2 and 4.2.3).
//!
//! A leader steps down if it has not heard from a majority for an election timeout, so that clients
//! look for another leader (6.2). Voters that hear from a leader ignore candidates, so that a
//! removed or returning node does not disrupt the cluster (4.2.3).

use crate::network::words::{
    START, accepted, heartbeat, message, pre_vote_request, vote, vote_request,
};
use crate::network::{Network, plain};
use raft_kernel::{
    Change, ConfChange, ConfState, Config, Event, MessageBody, NodeId, ReadMode, Role,
};

/// Check quorum without pre-vote.
fn with_check_quorum(id: NodeId) -> Config {
    Config {
        check_quorum: true,
        ..plain(id)
    }
}

fn with_pre_vote(id: NodeId) -> Config {
    Config {
        pre_vote: true,
        ..with_check_quorum(id)
    }
}

fn with_leader(count: NodeId) -> Network {
    let mut network = Network::with(count, with_check_quorum);
    network.elect(1);
    network
}

/// Advances the clock of one node by `ticks`, and delivers the messages that it sends.
fn tick(network: &mut Network, id: NodeId, ticks: u32) {
    for _ in 0..ticks {
        network.tick(id);
        network.work(id);
    }
}

#[test]
fn a_leader_that_does_not_hear_from_a_majority_steps_down() {
    let mut network = with_leader(5);
    network.take_events(1);
    network.partition(&[&[1, 2], &[3, 4, 5]]);
    // The first quorum check still counts responses from before the partition.
    for _ in 0..20 {
        network.tick(1);
        network.settle();
    }
    assert_eq!((network.role(1), network.term(1)), (Role::Follower, 2));
    assert_eq!(network.node(1).leader(), None);
    assert!(network.take_events(1).contains(&Event::LostQuorum));
}

#[test]
fn a_leader_that_hears_from_a_majority_remains_the_leader() {
    let mut network = with_leader(5);
    network.partition(&[&[1, 2, 3], &[4, 5]]);
    for _ in 0..100 {
        network.tick(1);
        network.settle();
    }
    assert_eq!((network.role(1), network.term(1)), (Role::Leader, 2));
}

#[test]
fn the_majority_elects_a_new_leader_and_the_old_one_follows_it() {
    let mut network = with_leader(5);
    network.partition(&[&[1, 2], &[3, 4, 5]]);
    network.tick_all(60);
    let leader = network.leader().expect("three of five are enough");
    assert!(leader >= 3, "n{leader} leads");
    assert_ne!(network.role(1), Role::Leader);
    network.propose(leader, "a");
    network.heal();
    network.tick_all(60);
    assert_eq!(network.commands(1), ["a"]);
}

#[test]
fn a_voter_that_hears_from_a_leader_ignores_candidates() {
    for body in [vote_request((9, 2)), pre_vote_request((9, 2))] {
        let mut network = with_leader(3);
        for id in [1, 2] {
            network.take_events(id);
            let from = 3;
            assert_eq!(network.hear(message(from, id, 7, body.clone())), []);
            assert_eq!(network.term(id), 2, "node {id} does not adopt the term");
            let ignored = Event::IgnoredCandidate { candidate: from };
            assert_eq!(network.take_events(id), [ignored]);
        }
    }
}

#[test]
fn without_check_quorum_no_voter_ignores_a_candidate() {
    let mut network = Network::of(3);
    network.elect(1);
    let answers = network.hear(message(3, 2, 7, vote_request((2, 2))));
    assert_eq!(answers, [message(2, 3, 7, vote(true))]);
}

#[test]
fn a_voter_ignores_candidates_for_an_election_timeout() {
    for (ticks, answers) in [(9, 0), (10, 1)] {
        let mut network = with_leader(3);
        network.hear(message(1, 2, 2, heartbeat(2)));
        network.node(2).set_election_timeout(20);
        tick(&mut network, 2, ticks);
        let heard = network.hear(message(3, 2, 7, vote_request((2, 2))));
        assert_eq!(heard.len(), answers, "after {ticks} ticks");
    }
}

#[test]
fn the_target_of_a_leadership_transfer_is_not_ignored() {
    let mut network = with_leader(3);
    let body = MessageBody::RequestVote {
        last_index: 2,
        last_term: 2,
        committed: START,
        transfer: true,
    };
    let answers = network.hear(message(3, 2, 3, body));
    assert_eq!(answers, [message(2, 3, 3, vote(true))]);
}

/// trap 28: the guard is `recently_active = true` in `newcomer`. Node 2 was added immediately
/// before the quorum check, so it has not had time to respond yet.
#[test]
fn a_new_node_counts_as_active_until_the_next_quorum_check() {
    let mut network = with_leader(1);
    tick(&mut network, 1, 9);
    network.change(1, ConfChange::single(Change::AddVoter(2)));
    tick(&mut network, 1, 1);
    assert_eq!(
        network.role(1),
        Role::Leader,
        "node 2 could not respond yet"
    );
    tick(&mut network, 1, 9);
    assert_eq!(network.role(1), Role::Leader);
    tick(&mut network, 1, 1);
    assert_eq!(
        network.role(1),
        Role::Follower,
        "node 2 has had time to respond"
    );
}

#[test]
fn a_learner_does_not_count_towards_the_quorum() {
    let conf_state = ConfState {
        voters: vec![1, 2],
        learners: vec![3, 4],
        ..ConfState::default()
    };
    let mut network = Network::founded_as(&conf_state, (1..=4).map(with_check_quorum));
    network.elect(1);
    network.isolate(2);
    network.tick_all(20);
    assert_eq!(network.role(1), Role::Follower);
}

#[test]
fn in_a_joint_configuration_both_majorities_must_be_active() {
    let joint = ConfState {
        voters: vec![1, 4, 5],
        voters_outgoing: vec![1, 2, 3],
        ..ConfState::default()
    };
    for (away, role) in [
        ([2, 4], Role::Leader),
        ([4, 5], Role::Follower),
        ([2, 3], Role::Follower),
    ] {
        let mut network = Network::founded_as(&joint, (1..=5).map(with_check_quorum));
        network.elect(1);
        for id in away {
            network.isolate(id);
        }
        for _ in 0..20 {
            network.tick(1);
            network.settle();
        }
        assert_eq!(network.role(1), role, "without {away:?}");
    }
}

#[test]
fn a_follower_that_has_forgotten_its_leader_votes_immediately() {
    let mut network = with_leader(3);
    network.take_events(2);
    network.node(2).forget_leader().unwrap();
    assert_eq!(network.take_events(2), [Event::ForgotLeader { leader: 1 }]);
    assert_eq!((network.node(2).leader(), network.term(2)), (None, 2));
    let answers = network.hear(message(3, 2, 3, vote_request((2, 2))));
    assert_eq!(answers, [message(2, 3, 3, vote(true))]);
}

#[test]
fn a_forgotten_leader_is_followed_again_after_its_next_message() {
    let mut network = with_leader(3);
    network.node(2).forget_leader().unwrap();
    network.hear(message(1, 2, 2, heartbeat(2)));
    assert_eq!(network.node(2).leader(), Some(1));
    assert_eq!(network.hear(message(3, 2, 3, vote_request((2, 2)))), []);
}

#[test]
fn only_a_follower_forgets_its_leader() {
    let mut network = with_leader(3);
    network.node(1).forget_leader().unwrap();
    assert_eq!(network.node(1).leader(), Some(1));
    assert_eq!(network.role(1), Role::Leader);
}

/// The leader may serve reads only because its followers do not elect another leader.
#[test]
fn with_lease_reads_a_follower_does_not_forget_its_leader() {
    let mut network = Network::with(3, |id| Config {
        reads: ReadMode::Lease,
        ..with_check_quorum(id)
    });
    network.elect(1);
    network.node(2).forget_leader().unwrap();
    assert_eq!(network.node(2).leader(), Some(1));
    assert_eq!(network.hear(message(3, 2, 3, vote_request((2, 2)))), []);
}

/// trap 28: the guard is `handle_older_term`. Node 3 was isolated and started elections that it
/// could not win, so its term is ahead. The others ignore it as a candidate. Only its response to
/// the leader allows it to rejoin.
#[test]
fn a_node_that_returns_in_a_newer_term_can_rejoin() {
    let mut network = with_leader(3);
    network.isolate(3);
    for _ in 0..100 {
        network.tick(3);
        network.work(3);
    }
    let ahead = network.term(3);
    assert!(
        ahead > 4,
        "node 3 started several elections, but its term is {ahead}"
    );
    network.heal();
    network.tick_all(60);
    let leader = network.leader().expect("a leader is elected");
    assert!(network.term(leader) > 2);
    network.propose(leader, "a");
    assert_eq!(network.commands(3), ["a"]);
}

/// trap 28: the guard is `handle_older_term`. Even with pre-vote, a node can reach a newer term, by
/// voting for a candidate that disappears before it wins.
#[test]
fn a_node_in_a_newer_term_can_rejoin_with_pre_vote_too() {
    let mut network = Network::with(3, with_pre_vote);
    network.elect(1);
    network.isolate(3);
    network.node(3).forget_leader().unwrap();
    network.hear(message(2, 3, 9, vote_request((5, 3))));
    assert_eq!(network.term(3), 9);
    network.heal();
    network.tick_all(60);
    let leader = network.leader().expect("a leader is elected");
    assert!(network.term(leader) > 9);
    network.propose(leader, "a");
    assert_eq!(network.commands(3), ["a"]);
}

/// trap 31: the guard is `quorum_active` in `step_down_without_quorum`. Only node 3 is connected to
/// a majority, but it still hears from the old leader, which cannot reach any other node. As long
/// as that leader does not step down, node 3 starts no election, and no other node can win one.
#[test]
fn a_leader_without_a_quorum_does_not_block_the_election_of_another() {
    for config in [with_check_quorum, with_pre_vote] {
        let mut network = Network::with(5, config);
        network.elect(1);
        for (a, b) in [(1, 2), (1, 4), (1, 5), (2, 4), (2, 5), (4, 5)] {
            network.cut(a, b);
        }
        network.tick_all(200);
        assert_eq!(network.leader(), Some(3));
        network.propose(3, "a");
        network.tick_all(3);
        for id in 1..=5 {
            assert_eq!(network.commands(id), ["a"], "n{id}");
        }
    }
}

/// Only the connection between the leader and one follower is broken. The leader still has a
/// majority, so this follower cannot depose it.
#[test]
fn a_single_broken_connection_does_not_depose_the_leader() {
    let mut network = Network::with(3, with_pre_vote);
    network.elect(1);
    network.cut(1, 2);
    network.tick_all(100);
    assert_eq!((network.leader(), network.term(1)), (Some(1), 2));
    network.propose(1, "a");
    assert_eq!(network.commands(3), ["a"]);
}

#[test]
fn every_response_marks_a_follower_as_active() {
    for body in [accepted(2), MessageBody::HeartbeatResponse { read: None }] {
        let mut network = with_leader(3);
        network.isolate(2);
        network.isolate(3);
        tick(&mut network, 1, 10);
        network.hear(message(2, 1, 2, body));
        tick(&mut network, 1, 10);
        assert_eq!(network.role(1), Role::Leader);
        tick(&mut network, 1, 10);
        assert_eq!(network.role(1), Role::Follower);
    }
}
