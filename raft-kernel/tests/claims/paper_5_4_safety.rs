//! Safety (paper, section 5.4).
//!
//! A leader has all committed entries, because voters refuse candidates with less up-to-date logs
//! (5.4.1). A leader counts replicas only to commit entries of its own term (5.4.2, figure 8).

use crate::network::server::MachineFate;
use crate::network::words::{accepted, append, command, message, vote, vote_request};
use crate::network::{Network, plain};
use raft_kernel::Role;

/// Returns `true` if a voter with the given terms in its log votes for a candidate whose last entry
/// is `last`.
fn votes_for(own: &[u64], last: (u64, u64)) -> bool {
    let mut network = Network::with_logs(&[own, &[], &[]], plain);
    let answers = network.hear(message(2, 1, 9, vote_request(last)));
    assert_eq!(answers.len(), 1);
    answers == [message(1, 2, 9, vote(true))]
}

/// The guard is `is_up_to_date`.
#[test]
fn the_log_with_the_later_last_term_is_more_complete() {
    assert!(votes_for(&[2, 2, 2], (2, 3)));
    assert!(!votes_for(&[2, 3], (9, 2)));
}

#[test]
fn with_equal_last_terms_the_longer_log_is_more_complete() {
    assert!(votes_for(&[2, 2], (4, 2)));
    assert!(votes_for(&[2, 2], (3, 2)), "the logs have the same length");
    assert!(!votes_for(&[2, 2], (2, 2)));
}

#[test]
fn a_candidate_without_a_committed_entry_is_not_elected() {
    let mut network = Network::of(3);
    network.elect(1);
    network.isolate(3);
    network.propose(1, "a");
    network.heal();
    network.cut(1, 3);
    network.campaign(3);
    assert_eq!(
        network.leader(),
        Some(1),
        "n2 refuses n3, which does not have 'a'"
    );
    network.campaign(2);
    assert_eq!(network.role(2), Role::Leader);
    network.tick_all(2);
    assert_eq!(network.commands(3), ["a"]);
}

/// trap 1: the guard is the term in `maybe_commit`. This is figure 8 of the paper, with five nodes.
/// In (c), a majority has the entry of term 2, but in (d) it is overwritten.
#[test]
fn a_leader_does_not_commit_entries_of_earlier_terms_by_counting_replicas() {
    // (b): n1 was the leader of term 2 and n5 of term 3. Each of them has appended an entry that no
    // other node has.
    let logs: [&[u64]; 5] = [&[2], &[2], &[], &[], &[3]];
    let mut network = Network::with_logs(&logs, plain);
    // (c): n1 is the leader again. It sends n3 the entry of term 2, but not its new entry yet.
    network.node(1).step(message(5, 1, 3, vote(false))).unwrap();
    network.node(1).campaign().unwrap();
    network.answers(1);
    for from in [2, 3] {
        network.hear(message(from, 1, 4, vote(true)));
    }
    assert_eq!((network.role(1), network.term(1)), (Role::Leader, 4));
    for from in [2, 3] {
        network.hear(message(from, 1, 4, accepted(2)));
    }
    assert_eq!(
        network.commit(1),
        1,
        "stored on three of five nodes, but not committed"
    );
    // (e): when a majority has n1's new entry, both it and the entry of term 2 are committed.
    for from in [2, 3] {
        network.hear(message(from, 1, 4, accepted(3)));
    }
    assert_eq!(network.commit(1), 3);
}

/// Figure 8 (d): a majority has the entry of term 2, but then n5 is elected and overwrites it on
/// all nodes.
#[test]
fn an_uncommitted_entry_on_a_majority_can_be_overwritten() {
    let logs: [&[u64]; 5] = [&[2], &[2], &[2], &[], &[3]];
    let mut network = Network::with_logs(&logs, plain);
    network.elect(5);
    for id in 1..=5 {
        assert_eq!(network.terms(id), [3, 4], "n{id}");
        assert_eq!(network.commit(id), 3);
    }
}

#[test]
fn a_new_leader_commits_earlier_entries_with_an_entry_of_its_own() {
    let mut network = Network::with_logs(&[&[2, 2], &[2, 2], &[]], plain);
    network.elect(1);
    assert_eq!(network.terms(3), [2, 2, 3]);
    assert_eq!(network.commands(3), ["old", "old"]);
}

/// trap 10: the guard is in `Raft::restart`, which commits all applied entries. The stored commit
/// index may be out of date, because a node does not wait for it to become durable.
#[test]
fn a_node_starts_if_its_state_machine_is_ahead_of_the_stored_commit_index() {
    let mut network = Network::of(3);
    network.elect(1);
    network.propose(1, "a");
    network.propose(1, "b");
    for id in 1..=3 {
        network.server(id).crash_losing_unsynced();
        let stored = network.server(id).storage.hard_state().commit;
        assert!(
            stored < 4,
            "the last commit index was written without a sync"
        );
        network.restart(id);
        assert_eq!(network.commit(id), 4, "applied entries are committed");
    }
    network.elect(2);
    for id in 1..=3 {
        assert_eq!(network.commands(id), ["a", "b"]);
    }
}

/// trap 10: the guard is the minimum in `Raft::restart`. Here, the stored commit index is ahead of
/// the log.
#[test]
fn a_node_starts_if_the_stored_commit_index_is_beyond_its_log() {
    let mut network = Network::of(1);
    let mut hard_state = network.server(1).storage.hard_state();
    hard_state.commit = 7;
    network.server(1).storage.set_hard_state(hard_state);
    network.server(1).start(MachineFate::Lost);
    assert_eq!(network.commit(1), 1);
}

/// The guard is the first comparison in `handle_append`: if an append starts before the commit
/// index, the node responds without changing its log.
#[test]
fn committed_entries_are_never_overwritten() {
    let mut network = Network::of(3);
    let entries = [command(2, 1, "a"), command(3, 1, "b")];
    network.hear(message(2, 1, 1, append((1, 1), 3, &entries)));
    let other = [command(2, 2, "x"), command(3, 2, "y")];
    let answers = network.hear(message(3, 1, 2, append((1, 1), 3, &other)));
    assert_eq!(answers, [message(1, 3, 2, accepted(3))]);
    assert_eq!(network.terms(1), [1, 1]);
}
