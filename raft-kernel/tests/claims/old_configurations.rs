//! Nodes with an outdated configuration, and how they learn about newer ones.
//!
//! A change takes effect when it is applied. Until then, a node requests votes from the old voters
//! instead of the new ones. All nodes must still learn about newer terms and about the change.

use crate::network::server::MachineFate;
use crate::network::words::{append, heartbeat, message, vote, vote_request};
use crate::network::{Network, plain};
use raft_kernel::{
    Change, ConfChange, ConfState, Config, EntryId, Event, HardState, MessageBody, NodeId, Role,
    VoteOutcome,
};

/// The guard is `!is_voter` in `handle_older_term`. Node 3 does not know that node 1 was added, so
/// it never requests node 1's vote. Node 1 is the leader of an older term, and would keep sending
/// entries that node 3 ignores.
#[test]
fn a_leader_learns_about_the_newer_term_of_a_node_that_does_not_know_it() {
    let mut network = Network::founded_as(&ConfState::of_voters(2..=3), (1..=3).map(plain));
    network.hear(message(1, 3, 4, append((0, 0), 0, &[])));
    assert_eq!(network.term(3), 4);
    let sent = network.hear(message(1, 3, 2, heartbeat(0)));
    let terms: Vec<_> = sent
        .iter()
        .map(|message| (message.to, message.term))
        .collect();
    assert_eq!(terms, [(1, 4)]);
}

/// The guard is `!is_voter` in the `RequestVote` arm of `handle_older_term`. Nodes 1 and 3 do not
/// request votes from each other, so neither would learn about the other's term.
#[test]
fn a_candidate_learns_about_the_newer_term_of_a_node_that_does_not_know_it() {
    let mut network = Network::founded_as(&ConfState::of_voters(2..=3), (1..=3).map(plain));
    network.node(3).campaign().unwrap();
    network.answers(3);
    network.node(3).campaign().unwrap();
    network.answers(3);
    assert_eq!(network.term(3), 3);
    let sent = network.hear(message(1, 3, 2, vote_request((9, 2))));
    let refusals: Vec<_> = sent
        .iter()
        .map(|message| (message.to, message.term))
        .collect();
    assert_eq!(refusals, [(1, 3)]);
    // A node that hears from a leader does not respond, because the candidate may have been
    // removed.
    network.hear(message(2, 3, 3, append((1, 1), 1, &[])));
    assert_eq!(network.hear(message(1, 3, 2, vote_request((9, 2)))), []);
}

/// The guard is `!self.promotable()` in `handle_older_term`. Node 3 receives vote requests, but
/// never sends any.
#[test]
fn a_candidate_learns_about_the_newer_term_of_a_node_that_cannot_campaign() {
    let learner = ConfState {
        voters: vec![1, 2],
        learners: vec![3],
        ..ConfState::default()
    };
    let mut network = Network::founded_as(&learner, (1..=3).map(plain));
    assert_eq!(
        network.hear(message(2, 3, 4, vote_request((1, 1)))).len(),
        1
    );
    let sent = network.hear(message(1, 3, 2, vote_request((9, 2))));
    assert_eq!(sent, [message(3, 1, 4, vote(false))]);
}

const REMOVAL: EntryId = EntryId { index: 2, term: 2 };

/// There are three voters. Node 2 is the leader, and its entry 2 removes node 3. Node `id` has this
/// entry, but does not know that it is committed.
fn with_unknown_removal(id: NodeId) -> Network {
    let mut network = Network::of(3);
    let removal = raft_kernel::Entry {
        term: REMOVAL.term,
        index: REMOVAL.index,
        payload: ConfChange::single(Change::Remove(3)).into(),
    };
    network.hear(message(2, id, 2, append((1, 1), 1, &[removal])));
    assert_eq!(network.commit(id), 1);
    network
}

fn refusal(committed: EntryId) -> MessageBody {
    MessageBody::RequestVoteResponse(VoteOutcome::Refused { committed })
}

/// The guard is `learn_commit` in `step`.
#[test]
fn a_refused_candidate_learns_about_a_removal_from_the_voter() {
    let mut network = with_unknown_removal(1);
    network.node(1).campaign().unwrap();
    let asked: Vec<_> = network.answers(1).iter().map(|m| m.to).collect();
    assert_eq!(asked, [2, 3], "node 1 still needs a majority of three");
    network.take_events(1);
    network.hear(message(2, 1, 3, refusal(REMOVAL)));
    let learned = Event::LearnedCommit { from: 2, index: 2 };
    assert!(network.take_events(1).contains(&learned));
    assert_eq!((network.role(1), network.term(1)), (Role::Follower, 3));
    network.node(1).campaign().unwrap();
    let asked: Vec<_> = network.answers(1).iter().map(|m| m.to).collect();
    assert_eq!(asked, [2]);
}

/// The guard is `learn_commit` in `handle_vote_request`.
#[test]
fn a_voter_learns_about_a_removal_from_the_candidate_that_it_refuses() {
    let mut network = with_unknown_removal(1);
    let request = |committed| MessageBody::RequestVote {
        last_index: 1,
        last_term: 1,
        committed,
        transfer: false,
    };
    let answers = network.hear(message(2, 1, 3, request(REMOVAL)));
    assert_eq!(answers, [message(1, 2, 3, vote(false))]);
    assert_eq!(network.commit(1), 2);
    assert_eq!(network.status(1).config.conf_state().voters, [1, 2]);
}

/// The guard is `contains` in `learn_commit`. The log may have a different entry at this index.
#[test]
fn a_node_does_not_commit_an_entry_that_its_log_does_not_contain() {
    let mut network = with_unknown_removal(1);
    network.node(1).campaign().unwrap();
    network.answers(1);
    for (index, term) in [(2, 1), (2, 3), (3, 2)] {
        network.hear(message(2, 1, 3, refusal(EntryId { index, term })));
        assert_eq!(network.commit(1), 1, "entry {index} of term {term}");
    }
}

/// The guard is `Role::Leader` in `learn_commit`. A leader determines the commit index itself, and
/// does not step down because of a late vote request.
#[test]
fn a_leader_does_not_step_down_because_a_candidate_knows_about_a_change() {
    let mut network = with_unknown_removal(1);
    network.node(1).campaign().unwrap();
    network.answers(1);
    network.hear(message(2, 1, 3, vote(true)));
    assert_eq!((network.role(1), network.commit(1)), (Role::Leader, 1));
    let request = MessageBody::RequestVote {
        last_index: 2,
        last_term: 2,
        committed: REMOVAL,
        transfer: false,
    };
    network.hear(message(3, 1, 3, request));
    assert_eq!((network.role(1), network.commit(1)), (Role::Leader, 1));
}

/// Without the guards above, no node could ever win this election. Node 2 was the leader and
/// removed itself. Its log has one more entry, so it refuses to vote for node 1. But as long as
/// node 1 does not know that the removal is committed, it needs the vote of node 2.
#[test]
fn a_cluster_elects_a_leader_after_the_commit_of_a_removal_was_lost() {
    let mut network = Network::of(2);
    network.elect(2);
    let removal = ConfChange::single(Change::Remove(2));
    network.node(2).propose_conf_change(removal).unwrap();
    let sent = network.answers(2);
    network.node(2).propose("a").unwrap();
    let lost = network.answers(2);
    assert_eq!(lost.len(), 1);
    let acks: Vec<_> = sent.into_iter().flat_map(|m| network.hear(m)).collect();
    for ack in acks {
        network.hear(ack);
    }
    assert_eq!((network.role(2), network.commit(2)), (Role::Follower, 3));
    assert_eq!(network.commit(1), 2);
    network.tick_all(60);
    assert_eq!(network.leader(), Some(1));
    assert_eq!(network.status(1).config.conf_state().voters, [1]);
}

/// The guard is the position of `learn_commit` in `step`. Node 2 was the leader and removed itself.
/// Its log has one more entry than the others. It starts no more elections, so it does not learn
/// about the term of nodes 1 and 3, and its refusals come from the previous term.
#[test]
fn a_refused_vote_from_an_older_term_also_reports_a_removal() {
    let with_pre_vote = |id| Config {
        pre_vote: true,
        ..plain(id)
    };
    let mut network = Network::with(4, with_pre_vote);
    network.elect(2);
    let removal = ConfChange::single(Change::Remove(2));
    network.node(2).propose_conf_change(removal).unwrap();
    let sent = network.answers(2);
    network.node(2).propose("a").unwrap();
    network.answers(2);
    let acks: Vec<_> = sent.into_iter().flat_map(|m| network.hear(m)).collect();
    for ack in acks {
        network.hear(ack);
    }
    assert_eq!((network.role(2), network.commit(2)), (Role::Follower, 3));
    assert_eq!([1, 3, 4].map(|id| network.commit(id)), [2, 2, 2]);

    // Node 4 grants a pre-vote to node 1, and crashes before the real vote.
    network.isolate(2);
    network.drop_when(|m| m.to == 4 && matches!(m.body, MessageBody::RequestVote { .. }));
    network.campaign(1);
    assert_eq!([1, 2, 3].map(|id| network.term(id)), [3, 2, 3]);
    network.crash(4);
    network.heal();
    network.tick_all(100);
    assert!(matches!(network.leader(), Some(1 | 3)), "two of three");
}

/// The guard is `Raft::commit_proven_changes`. The original voters were nodes 1, 2 and 3. Then
/// nodes 4 and 5 were added one after the other. After a crash, node 2 has both changes, but has
/// lost the commit index that came with the second one. If it requested votes from the three
/// original voters, it could win without a majority of the five.
#[test]
fn a_node_that_lost_its_commit_index_does_not_campaign_with_outdated_voters() {
    let voters = ConfState::of_voters(1..=3);
    let mut network = Network::founded_as(&voters, (1..=5).map(plain));
    network.elect(1);
    for newcomer in [4, 5] {
        network.change(1, ConfChange::single(Change::AddVoter(newcomer)));
    }
    network.crash(2);
    let stored = network.server(2).storage.hard_state();
    let torn = HardState {
        commit: 2,
        ..stored
    };
    network.server(2).storage.set_hard_state(torn);

    network.partition(&[&[1, 4, 5], &[2, 3]]);
    network.propose(1, "a");
    assert_eq!(network.commands(4), ["a"], "three of five have 'a'");
    network.server(2).start(MachineFate::Lost);
    network.settle();
    network.campaign(2);
    assert_ne!(
        network.role(2),
        Role::Leader,
        "two of five are not a majority"
    );
}

/// The guard is the term of the last entry in `Raft::restart`. Nodes 1 and 2 elected node 1 as the
/// leader of term 2. Node 1 then added nodes 4 and 5, which never voted in this term. After a
/// crash, node 3 has the snapshot that contains them, but has lost the hard state that recorded the
/// term.
#[test]
fn a_node_that_lost_its_term_does_not_become_its_second_leader() {
    let voters = ConfState::of_voters(1..=3);
    let mut network = Network::founded_as(&voters, (1..=5).map(plain));
    network.isolate(3);
    network.elect(1);
    for newcomer in [4, 5] {
        network.change(1, ConfChange::single(Change::AddVoter(newcomer)));
    }
    network.server(1).compact(0);
    network.heal();
    network.tick_all(2);
    assert_eq!(network.server(3).snapshot().term, 2);

    for id in [3, 4, 5] {
        network.crash(id);
    }
    let torn = HardState {
        term: 1,
        vote: None,
        commit: 1,
    };
    network.server(3).storage.set_hard_state(torn);
    network.partition(&[&[1, 2], &[3, 4, 5]]);
    for id in [3, 4, 5] {
        network.server(id).start(MachineFate::Lost);
    }
    network.elect(3);
    assert_eq!((network.term(1), network.term(3)), (2, 3));
}
