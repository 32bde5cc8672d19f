//! Terms (paper, section 5.1).
//!
//! "Terms act as a logical clock in Raft." A node's term only increases, and is persisted. A node
//! that sees a newer term adopts it and becomes a follower. Messages from an older term are
//! ignored.

use crate::network::words::{accepted, append, heartbeat, install, message, vote, vote_request};
use crate::network::{Network, asynchronous, plain};
use raft_kernel::{AppendOutcome, ConfState, Config, MessageBody, Role, Snapshot};

fn every_kind() -> Vec<MessageBody> {
    vec![
        vote_request((1, 1)),
        vote(false),
        append((1, 1), 1, &[]),
        accepted(1),
        heartbeat(1),
        MessageBody::HeartbeatResponse { read: None },
        install(Snapshot {
            index: 1,
            term: 1,
            ..Snapshot::default()
        }),
    ]
}

/// Sends `body` to node 1 in term 9, and checks that node 1 becomes a follower.
#[track_caller]
fn a_newer_term_makes_a_follower(network: &mut Network, body: MessageBody) {
    let name = body.name();
    network.hear(message(2, 1, 9, body));
    assert_eq!(
        (network.role(1), network.term(1)),
        (Role::Follower, 9),
        "{name}"
    );
}

/// The guard is `handle_newer_term`.
#[test]
fn a_leader_that_sees_a_newer_term_becomes_a_follower() {
    for body in every_kind() {
        let mut network = Network::of(3);
        network.elect(1);
        a_newer_term_makes_a_follower(&mut network, body);
    }
}

#[test]
fn a_candidate_that_sees_a_newer_term_becomes_a_follower() {
    for body in every_kind() {
        let mut network = Network::of(3);
        network.isolate(1);
        network.campaign(1);
        assert_eq!(network.role(1), Role::Candidate);
        a_newer_term_makes_a_follower(&mut network, body);
    }
}

#[test]
fn messages_from_an_older_term_are_ignored() {
    for body in every_kind() {
        let name = body.name();
        let mut network = Network::of(3);
        network.elect(1);
        network.elect(2);
        let before = format!("{:?}", network.status(2));
        network.hear(message(1, 2, 2, body));
        assert_eq!(format!("{:?}", network.status(2)), before, "{name}");
    }
}

/// trap 28: the guard is `handle_older_term`. "Reply false if term < currentTerm" (paper, figure
/// 2). Without a response, a node in a newer term that cannot win an election could be locked out
/// forever. Other voters may ignore it because they hear from the old leader, or it may not be a
/// voter yet. The randomized tests found the second case.
#[test]
fn a_leader_of_an_older_term_learns_about_the_newer_one() {
    let voters = ConfState::of_voters(1..=3);
    let a_learner = ConfState {
        voters: vec![1, 2],
        learners: vec![3],
        ..ConfState::default()
    };
    let reports_its_term = |conf_state: &ConfState, check_quorum, pre_vote, body| {
        let settings = |id| Config {
            check_quorum,
            pre_vote,
            ..plain(id)
        };
        let mut network = Network::founded_as(conf_state, (1..=3).map(settings));
        network.hear(message(2, 3, 7, vote_request((0, 0))));
        let answers = network.hear(message(1, 3, 2, body));
        let outcome = AppendOutcome::Accepted { match_index: 0 };
        answers
            == [message(
                3,
                1,
                7,
                MessageBody::AppendEntriesResponse(outcome),
            )]
    };
    for body in [append((1, 1), 1, &[]), heartbeat(1)] {
        assert!(reports_its_term(&voters, true, false, body.clone()));
        assert!(reports_its_term(&voters, false, true, body.clone()));
        assert!(reports_its_term(&a_learner, false, false, body.clone()));
        // If voters do not ignore candidates, the node's own election informs the leader.
        assert!(!reports_its_term(&voters, false, false, body));
    }
}

/// trap 5: the guard is the choice of a queue in `Raft::send_at_term`.
#[test]
fn no_promise_is_sent_before_its_term_is_durable() {
    let promises = [
        vote_request((1, 1)),
        append((1, 1), 1, &[]),
        append((7, 5), 1, &[]),
    ];
    for body in promises {
        let mut network = Network::with(3, asynchronous);
        network.server(1).holds_appends = true;
        let early = network.hear(message(2, 1, 5, body.clone()));
        assert_eq!(early, [], "{body:?} was answered before the write");
        network.server(1).holds_appends = false;
        let answers = network.answers(1);
        assert_eq!(answers.len(), 1, "{body:?}");
        assert_eq!(network.server(1).storage.hard_state().term, 5);
    }
}

#[test]
fn a_term_is_never_forgotten() {
    let mut network = Network::of(3);
    network.elect(1);
    network.elect(2);
    for id in network.ids() {
        network.crash(id);
        network.restart(id);
        assert_eq!((network.role(id), network.term(id)), (Role::Follower, 3));
    }
}

#[test]
fn a_vote_is_never_forgotten() {
    let mut network = Network::of(3);
    let granted = network.hear(message(2, 1, 5, vote_request((1, 1))));
    assert_eq!(granted, [message(1, 2, 5, vote(true))]);
    network.crash(1);
    network.restart(1);
    let other = network.hear(message(3, 1, 5, vote_request((9, 4))));
    assert_eq!(
        other,
        [message(1, 3, 5, vote(false))],
        "node 1 has voted for node 2"
    );
    let again = network.hear(message(2, 1, 5, vote_request((1, 1))));
    assert_eq!(again, [message(1, 2, 5, vote(true))]);
}
