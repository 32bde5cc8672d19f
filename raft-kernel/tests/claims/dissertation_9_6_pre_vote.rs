//! Pre-vote (dissertation, section 9.6).
//!
//! A node checks that it could win an election before it starts a new term. Neither requesting nor
//! granting a pre-vote changes a node's term or vote. So a node that was isolated can return
//! without forcing an election. The real election follows only after a majority of pre-votes.

use crate::network::words::{
    accepted, append, command, heartbeat, message, pre_vote, pre_vote_request, vote, vote_request,
};
use crate::network::{Network, plain};
use raft_kernel::{Config, DropReason, Error, HardState, NodeId, Role};

/// Pre-vote without check quorum.
fn with_pre_vote(id: NodeId) -> Config {
    Config {
        pre_vote: true,
        ..plain(id)
    }
}

/// Pre-vote with check quorum, which is the default.
fn with_pre_vote_and_check_quorum(id: NodeId) -> Config {
    Config {
        check_quorum: true,
        ..with_pre_vote(id)
    }
}

/// Node 1 of three has requested pre-votes for term 2.
fn with_pre_candidate() -> Network {
    let mut network = Network::with(3, with_pre_vote);
    network.node(1).campaign().unwrap();
    let asked = network.answers(1);
    let expected = [2, 3].map(|to| message(1, to, 2, pre_vote_request((1, 1))));
    assert_eq!(asked, expected, "the request is for the next term");
    network
}

#[test]
fn a_pre_candidate_starts_no_term_and_stores_no_vote() {
    let mut network = with_pre_candidate();
    let promises = network.status(1).hard_state;
    assert_eq!((network.role(1), promises.term), (Role::PreCandidate, 1));
    assert_eq!(promises.vote, None);
    let mut other = Network::with(3, with_pre_vote);
    other.node(1).campaign().unwrap();
    let ready = other.node(1).ready().unwrap();
    assert_eq!(ready.append.hard_state, None, "there is nothing to write");
    assert!(!ready.append.must_sync);
}

#[test]
fn a_granted_pre_vote_is_not_a_promise() {
    let mut network = Network::with(3, with_pre_vote);
    let before = network.status(1).hard_state;
    for candidate in [2, 3] {
        let answers = network.hear(message(candidate, 1, 5, pre_vote_request((1, 1))));
        let granted = message(1, candidate, 5, pre_vote(true));
        assert_eq!(
            answers,
            [granted],
            "a pre-vote does not exclude another one"
        );
    }
    assert_eq!(network.status(1).hard_state, before);
    let answers = network.hear(message(3, 1, 5, vote_request((1, 1))));
    assert_eq!(answers, [message(1, 3, 5, vote(true))]);
}

#[test]
fn a_granted_pre_vote_does_not_restart_the_election_timeout() {
    let mut network = Network::with(3, with_pre_vote);
    network.node(1).set_election_timeout(7);
    for _ in 0..6 {
        network.tick(1);
    }
    network.hear(message(2, 1, 2, pre_vote_request((1, 1))));
    network.tick(1);
    assert_eq!(network.role(1), Role::PreCandidate);
}

#[test]
fn a_majority_of_pre_votes_starts_the_election() {
    let mut network = with_pre_candidate();
    let sent = network.hear(message(2, 1, 2, pre_vote(true)));
    assert_eq!((network.role(1), network.term(1)), (Role::Candidate, 2));
    let expected = [2, 3].map(|to| message(1, to, 2, vote_request((1, 1))));
    assert_eq!(sent, expected);
}

#[test]
fn a_pre_vote_does_not_count_as_a_vote() {
    let mut network = with_pre_candidate();
    network.hear(message(2, 1, 2, pre_vote(true)));
    network.hear(message(3, 1, 2, pre_vote(true)));
    assert_eq!(
        network.role(1),
        Role::Candidate,
        "a late pre-vote is not a vote"
    );
    network.hear(message(3, 1, 2, vote(true)));
    assert_eq!(network.role(1), Role::Leader);
}

#[test]
fn a_majority_of_refused_pre_votes_leaves_the_term_unchanged() {
    let mut network = with_pre_candidate();
    network.hear(message(2, 1, 1, pre_vote(false)));
    assert_eq!(network.role(1), Role::PreCandidate);
    network.hear(message(3, 1, 1, pre_vote(false)));
    assert_eq!((network.role(1), network.term(1)), (Role::Follower, 1));
}

/// The guard is the `RequestPreVoteResponse(VoteOutcome::Granted)` arm in `handle_newer_term`.
#[test]
fn a_late_granted_pre_vote_does_not_change_the_term() {
    let mut network = with_pre_candidate();
    network.hear(message(2, 1, 1, heartbeat(1)));
    assert_eq!(network.role(1), Role::Follower);
    network.hear(message(3, 1, 2, pre_vote(true)));
    assert_eq!((network.role(1), network.term(1)), (Role::Follower, 1));
    assert_eq!(network.node(1).leader(), Some(2));
}

#[test]
fn a_refused_pre_vote_from_a_newer_term_updates_the_term() {
    let mut network = with_pre_candidate();
    network.hear(message(2, 1, 6, pre_vote(false)));
    assert_eq!((network.role(1), network.term(1)), (Role::Follower, 6));
}

#[test]
fn a_pre_candidate_that_hears_from_the_leader_follows_it() {
    for body in [heartbeat(1), append((1, 1), 1, &[command(2, 1, "a")])] {
        let mut network = with_pre_candidate();
        network.hear(message(3, 1, 1, body));
        assert_eq!(network.role(1), Role::Follower);
        assert_eq!(network.node(1).leader(), Some(3));
    }
}

#[test]
fn a_less_complete_log_gets_no_pre_vote() {
    let mut network = Network::with_logs(&[&[2, 3], &[], &[]], with_pre_vote);
    for (last, granted) in [((9, 2), false), ((2, 3), false), ((3, 3), true)] {
        let answers = network.hear(message(2, 1, 4, pre_vote_request(last)));
        // A refused pre-vote reports the voter's own term.
        let term = if granted { 4 } else { 3 };
        assert_eq!(answers, [message(1, 2, term, pre_vote(granted))]);
    }
}

/// This is why pre-vote exists: without it, the returning node would depose the leader.
#[test]
fn an_isolated_node_returns_without_an_election() {
    let remains_leader = |config: fn(NodeId) -> Config| {
        let mut network = Network::with(3, config);
        network.elect(1);
        network.isolate(3);
        for _ in 0..100 {
            network.tick(3);
            network.work(3);
        }
        network.propose(1, "a");
        network.heal();
        network.tick_all(40);
        for id in 1..=3 {
            assert_eq!(network.commands(id), ["a"], "n{id}");
        }
        network.leader() == Some(1) && network.term(1) == 2
    };
    assert!(remains_leader(with_pre_vote));
    assert!(remains_leader(with_pre_vote_and_check_quorum));
    assert!(!remains_leader(plain));
}

/// trap 27: the guard is the `RequestPreVote` arm in `handle_older_term`. Node 1 has the most
/// up-to-date log but an old term. Node 2 has the newest term but a shorter log. The third node is
/// down. If node 2 did not report its term, neither of them could ever win.
#[test]
fn a_pre_vote_request_from_an_older_term_gets_a_response() {
    let mut network = Network::with_logs(&[&[2, 2], &[2], &[2]], with_pre_vote);
    network.crash(3);
    network.hear(message(3, 2, 7, vote_request((1, 1))));
    assert_eq!((network.term(1), network.term(2)), (2, 7));
    let answers = network.hear(message(1, 2, 3, pre_vote_request((3, 2))));
    assert_eq!(answers, [message(2, 1, 7, pre_vote(false))]);
    network.tick_all(100);
    assert_eq!(network.leader(), Some(1));
    assert_eq!(network.term(1), 8);
}

/// trap 27: the guard is `self.leader = None` in `become_pre_candidate`. Both remaining nodes have
/// timed out, and request pre-votes from each other at the same time. If they still considered the
/// old leader alive, they would ignore each other's requests.
#[test]
fn a_pre_candidate_forgets_its_leader() {
    let mut network = Network::with(3, with_pre_vote_and_check_quorum);
    network.elect(1);
    network.crash(1);
    for id in [2, 3] {
        assert_eq!(network.node(id).leader(), Some(1));
        network.node(id).set_election_timeout(12);
        for _ in 0..12 {
            network.tick(id);
        }
        assert_eq!(network.role(id), Role::PreCandidate);
        assert_eq!(network.node(id).leader(), None);
        let refused = network.node(id).propose("a").unwrap_err();
        let reason = DropReason::NoLeader;
        assert!(
            matches!(refused, Error::ProposalDropped { reason: why, .. } if why == reason),
            "{refused}"
        );
    }
    let answers = network.hear(message(3, 2, 3, pre_vote_request((2, 2))));
    assert!(answers.contains(&message(2, 3, 3, pre_vote(true))));
}

/// With check quorum, a voter ignores pre-vote requests while it hears from a leader. Without check
/// quorum, a voter grants a pre-vote to every node that could win. The leader keeps its role if its
/// followers hear from it in time.
#[test]
fn a_voter_that_hears_from_its_leader_ignores_pre_votes() {
    for (config, answered) in [
        (with_pre_vote as fn(NodeId) -> Config, 1),
        (with_pre_vote_and_check_quorum, 0),
    ] {
        let mut network = Network::with(3, config);
        network.elect(1);
        let answers = network.hear(message(3, 2, 3, pre_vote_request((2, 2))));
        assert_eq!(answers.len(), answered);
        assert_eq!(network.term(2), 2);
    }
}

#[test]
fn a_single_voter_elects_itself_with_pre_vote() {
    let mut network = Network::with(1, with_pre_vote);
    network.elect(1);
    network.propose(1, "a");
    assert_eq!(
        (network.term(1), network.commands(1)),
        (2, vec!["a".to_owned()])
    );
}

/// Some nodes use pre-vote and some do not, for example during an upgrade.
#[test]
fn nodes_with_and_without_pre_vote_elect_each_other() {
    let mut network = Network::with(3, |id| {
        if id == 1 {
            with_pre_vote(id)
        } else {
            plain(id)
        }
    });
    for (id, term) in [(1, 2), (2, 3), (1, 4)] {
        network.elect(id);
        assert_eq!(network.term(id), term);
    }
    // The leader uses pre-vote, and receives a response from a node that does not.
    let answers = network.hear(message(2, 1, 4, accepted(4)));
    assert_eq!(answers, []);
}

/// The guard is the term of the last entry in `Raft::restart`. Two of three nodes are running.
/// After a crash, node 2 has an entry of term 9, but has lost the hard state that recorded that
/// term. If it requested a pre-vote for term 5 with such an entry, the request would be rejected as
/// invalid.
#[test]
fn a_node_that_lost_its_hard_state_adopts_the_term_of_its_last_entry() {
    let mut network = Network::with_logs(&[&[9], &[9, 9], &[9]], with_pre_vote);
    network.crash(3);
    network.crash(2);
    let torn = HardState {
        term: 4,
        vote: Some(3),
        commit: 1,
    };
    network.server(2).storage.set_hard_state(torn);
    network.restart(2);
    let expected = HardState {
        term: 9,
        vote: None,
        commit: 1,
    };
    assert_eq!(network.status(2).hard_state, expected);
    network.settle();
    let stored = network.server(2).storage.hard_state();
    assert_eq!(stored, expected, "the term is written like any newer term");
    network.tick_all(60);
    assert_eq!(network.leader(), Some(2), "node 2 has the longer log");
}
