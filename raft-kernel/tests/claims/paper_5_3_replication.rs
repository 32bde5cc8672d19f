//! Log replication (paper, section 5.3).
//!
//! Only the leader creates entries. It sends them to the followers until all logs are identical,
//! and commits an entry of its own term when a majority has stored it. A follower appends entries
//! only if its log contains the preceding one (figure 2), and removes entries that conflict with
//! the leader's.

use crate::network::server::MachineFate;
use crate::network::words::{accepted, append, command, heartbeat, message, rejected, vote};
use crate::network::{Network, asynchronous, plain};
use raft_kernel::{Config, Entry, Error, Index, Message, MessageBody, Storage};

/// Creates three nodes. Node 1 is the leader of term 2, and its log ends with an empty entry at
/// index 2.
fn with_leader_of_term_2(config: impl Fn(u64) -> Config) -> Network {
    let mut network = Network::with(3, config);
    network.node(1).campaign().unwrap();
    network.answers(1);
    network.hear(message(2, 1, 2, vote(true)));
    network
}

fn appends_to(to: u64, messages: &[Message]) -> Vec<(Index, usize)> {
    let sent = |m: &Message| match &m.body {
        MessageBody::AppendEntries {
            prev_index,
            entries,
            ..
        } if m.to == to => Some((*prev_index, entries.len())),
        _ => None,
    };
    messages.iter().filter_map(sent).collect()
}

#[test]
fn an_entry_is_committed_when_a_majority_has_stored_it() {
    let mut network = with_leader_of_term_2(plain);
    network.hear(message(2, 1, 2, accepted(2)));
    network.node(1).propose("a").unwrap();
    network.answers(1);
    assert_eq!(network.commit(1), 2, "only the leader has stored 'a'");
    network.hear(message(3, 1, 2, accepted(3)));
    assert_eq!(
        (network.commit(1), network.commands(1)),
        (3, vec!["a".to_owned()])
    );
}

/// trap 2: the guard is `appliable`. If writing and applying happen at the same time, an entry that
/// could still be lost in a crash must not be applied.
#[test]
fn an_asynchronous_node_applies_only_stored_entries() {
    let mut network = Network::with(3, asynchronous);
    network.server(1).holds_appends = true;
    let entries = [command(2, 1, "a"), command(3, 1, "b")];
    network.hear(message(2, 1, 1, append((1, 1), 3, &entries)));
    assert_eq!(network.commit(1), 3);
    network.hear(message(2, 1, 1, heartbeat(3)));
    assert!(network.server(1).applies.is_empty());
    network.server(1).holds_appends = false;
    network.work(1);
    assert_eq!(network.commands(1), ["a", "b"]);
}

/// trap 2 in a cluster with one voter, where an entry is committed as soon as it is written.
#[test]
fn a_single_voter_commits_an_entry_only_after_its_write() {
    let mut network = Network::with(1, asynchronous);
    network.elect(1);
    network.server(1).holds_appends = true;
    network.propose(1, "a");
    assert_eq!((network.commit(1), network.commands(1)), (2, vec![]));
    network.server(1).holds_appends = false;
    network.settle();
    assert_eq!(
        (network.commit(1), network.commands(1)),
        (3, vec!["a".to_owned()])
    );
}

#[test]
fn a_returning_follower_receives_all_missing_entries() {
    let mut network = Network::of(3);
    network.elect(1);
    network.isolate(3);
    for text in ["a", "b", "c"] {
        network.propose(1, text);
    }
    assert_eq!(network.commands(3), [""; 0]);
    network.heal();
    network.tick_all(2);
    assert_eq!(network.commands(3), ["a", "b", "c"]);
}

/// The guard is `contains(prev)` in `maybe_append`.
#[test]
fn an_append_is_rejected_if_the_preceding_entry_does_not_match() {
    for (prev, hint) in [((5, 3), (3, 2)), ((3, 3), (3, 2)), ((2, 3), (2, 2))] {
        let mut network = Network::with_logs(&[&[2, 2], &[], &[]], plain);
        let answers = network.hear(message(2, 1, 3, append(prev, 1, &[])));
        assert_eq!(
            answers,
            [message(1, 2, 3, rejected(prev.0, hint))],
            "after {prev:?}"
        );
        assert_eq!(network.terms(1), [2, 2]);
    }
}

#[test]
fn a_conflicting_entry_is_removed_with_all_that_follow_it() {
    let mut network = Network::with_logs(&[&[2, 2, 2, 2], &[], &[]], plain);
    let entries = [command(3, 2, "old"), command(4, 3, "new")];
    let answers = network.hear(message(2, 1, 3, append((2, 2), 1, &entries)));
    assert_eq!(answers, [message(1, 2, 3, accepted(4))]);
    assert_eq!(network.terms(1), [2, 2, 3]);
    assert_eq!(network.server(1).storage.last_index().unwrap(), 4);
}

/// The guard is the loop in `maybe_append`: entries are removed only "if an existing entry
/// conflicts".
#[test]
fn a_late_append_does_not_truncate_the_log() {
    let mut network = Network::of(3);
    let entries = [command(2, 1, "a"), command(3, 1, "b"), command(4, 1, "c")];
    network.hear(message(2, 1, 1, append((1, 1), 1, &entries)));
    let late = network.hear(message(2, 1, 1, append((1, 1), 1, &entries[..1])));
    assert_eq!(late, [message(1, 2, 1, accepted(2))]);
    assert_eq!(network.terms(1), [1, 1, 1]);
}

/// The logs from figure 7 of the paper, as a new leader of term 8 may find them. All indexes are
/// shifted by 1 here, because of the initial snapshot.
#[test]
fn a_leader_repairs_every_log_of_figure_7() {
    let leader: &[u64] = &[1, 1, 1, 4, 4, 5, 5, 6, 6, 6];
    let followers: [&[u64]; 6] = [
        &[1, 1, 1, 4, 4, 5, 5, 6, 6],
        &[1, 1, 1, 4],
        &[1, 1, 1, 4, 4, 5, 5, 6, 6, 6, 6],
        &[1, 1, 1, 4, 4, 5, 5, 6, 6, 6, 7, 7],
        &[1, 1, 1, 4, 4, 4, 4],
        &[1, 1, 1, 2, 2, 2, 3, 3, 3, 3, 3],
    ];
    let logs: Vec<&[u64]> = std::iter::once(leader).chain(followers).collect();
    for max_message_bytes in [0, 1 << 20] {
        let mut network = Network::with_logs(&logs, |id| Config {
            max_message_bytes,
            ..plain(id)
        });
        // In the paper, the leader is in term 8. After this message from term 7, node 1 campaigns
        // in term 8, too.
        network.hear(message(5, 1, 7, heartbeat(1)));
        network.elect(1);
        let whole: Vec<u64> = leader.iter().copied().chain([8]).collect();
        for id in network.ids() {
            assert_eq!(network.terms(id), whole, "n{id}");
        }
    }
}

#[test]
fn an_append_commits_only_entries_that_are_known_to_match() {
    // After index 3, the follower has entries from an earlier leader.
    let mut network = Network::with_logs(&[&[2, 2, 2, 2], &[], &[]], plain);
    network.hear(message(2, 1, 3, append((2, 2), 5, &[command(3, 2, "old")])));
    assert_eq!(network.commit(1), 3);
}

/// trap 7: the guard is the minimum in `broadcast_heartbeat`.
#[test]
fn a_heartbeat_commits_only_entries_that_the_follower_is_known_to_have() {
    let mut network = with_leader_of_term_2(plain);
    network.hear(message(2, 1, 2, accepted(2)));
    assert_eq!(network.commit(1), 2);
    network.tick(1);
    let beats = network.answers(1);
    assert_eq!(
        beats,
        [
            message(1, 2, 2, heartbeat(2)),
            message(1, 3, 2, heartbeat(0))
        ]
    );
}

/// traps 7 and 8: the guard is in `RaftLog::commit_to`. The node reports the lost entries each time
/// the leader refers to them. It neither commits them nor stops.
#[test]
fn a_follower_that_lost_committed_entries_reports_it_and_continues() {
    let mut network = Network::of(3);
    for _ in 0..2 {
        let error = network
            .node(1)
            .step(message(2, 1, 1, heartbeat(9)))
            .unwrap_err();
        assert!(
            matches!(
                error,
                Error::LostEntries {
                    committed: 9,
                    last_index: 1
                }
            ),
            "{error}"
        );
        assert!(!error.is_fatal());
    }
    assert_eq!(network.commit(1), 1);
    network.hear(message(2, 1, 1, append((1, 1), 2, &[command(2, 1, "a")])));
    assert_eq!(network.commands(1), ["a"]);
}

/// trap 9: the guard is in `fitting`, `MemoryStorage::entries` and `RaftLog::applied_to`.
#[test]
fn no_size_limit_stops_replication() {
    let mut network = Network::with(3, |id| Config {
        max_message_bytes: 0,
        max_applying_bytes: 0,
        max_uncommitted_bytes: 0,
        ..plain(id)
    });
    network.elect(1);
    for text in ["a", "b", "c"] {
        network.propose(1, text);
    }
    // After a restart, the node reads the log from its storage.
    network.server(1).start(MachineFate::Lost);
    network.elect(2);
    for id in 1..=3 {
        assert_eq!(network.commands(id), ["a", "b", "c"], "n{id}");
    }
}

/// trap 11: the guards are in `Progress::reject`.
#[test]
fn a_late_rejection_does_not_move_next_back() {
    let mut network = with_leader_of_term_2(plain);
    network.hear(message(2, 1, 2, accepted(2)));
    network.node(1).propose("a").unwrap();
    network.answers(1);
    network.hear(message(2, 1, 2, accepted(3)));
    for late in [
        rejected(1, (1, 1)),
        rejected(3, (1, 1)),
        rejected(0, (0, 0)),
    ] {
        let answers = network.hear(message(2, 1, 2, late));
        assert_eq!(appends_to(2, &answers), []);
        let progress = network.status(1).progress[&2].clone();
        assert_eq!((progress.match_index, progress.next), (3, 4));
    }
    // A new rejection moves `next` back, but never to an acknowledged entry.
    let answers = network.hear(message(2, 1, 2, rejected(4, (0, 0))));
    assert_eq!(appends_to(2, &answers), [(3, 0)]);
    // A rejection of acknowledged entries is stale, even if it looks new.
    let answers = network.hear(message(2, 1, 2, rejected(3, (0, 0))));
    assert_eq!(appends_to(2, &answers), []);
}

/// trap 12: the guard is in `Progress::acknowledge`.
#[test]
fn reordered_acknowledgements_do_not_lower_match() {
    let mut network = with_leader_of_term_2(plain);
    for text in ["a", "b"] {
        network.node(1).propose(text).unwrap();
    }
    network.answers(1);
    network.hear(message(2, 1, 2, accepted(4)));
    network.hear(message(2, 1, 2, accepted(2)));
    let progress = network.status(1).progress[&2].clone();
    assert_eq!((progress.match_index, progress.next), (4, 5));
    assert_eq!(network.commit(1), 4);
}

/// trap 6: the guards are `RaftLog::term`, which returns no term for compacted entries, and
/// `RaftLog::entries_from`. In this test, either of them is sufficient. The randomized tests still
/// pass if only the guard in `RaftLog::term` is removed.
#[test]
fn a_compacted_entry_never_matches_by_accident() {
    let mut network = Network::of(3);
    network.elect(1);
    network.isolate(3);
    for text in ["a", "b", "c"] {
        network.propose(1, text);
    }
    network.server(1).compact(0);
    // The follower needs entries from index 3 on, but the log starts at 6.
    network.heal();
    network.tick(1);
    network.settle();
    assert_eq!(network.server(3).snapshot().index, 5);
    assert_eq!(network.commands(3), ["a", "b", "c"]);
}

/// trap 3: the guard is the comparison of terms in `appended`. The entry at index 2 is replaced by
/// another one and then appended again, before the writes are acknowledged.
#[test]
fn a_late_acknowledgement_does_not_cover_entries_that_were_appended_later() {
    let mut network = Network::with(3, asynchronous);
    network.server(1).holds_appends = true;
    let first: [Entry; 1] = [command(2, 1, "a")];
    network.hear(message(2, 1, 1, append((1, 1), 1, &first)));
    network.hear(message(3, 1, 2, append((1, 1), 1, &[command(2, 2, "b")])));
    network.hear(message(2, 1, 3, append((1, 1), 2, &first)));
    // Only the first write is complete. Its entry is identical to the one that is in the log now.
    assert!(network.write_oldest(1) && network.acknowledge_oldest(1));
    network.turn(1);
    assert!(
        network.server(1).applies.is_empty(),
        "the log may still change to 'b'"
    );
    network.server(1).holds_appends = false;
    network.work(1);
    assert_eq!(network.commands(1), ["a"]);
}

/// trap 4: the guard is `last` in `RawNode::ready`. The acknowledgement of the first write arrives
/// in a later term and is ignored, so the acknowledgement of an empty write must cover the entries.
#[test]
fn the_next_acknowledgement_covers_entries_that_a_late_one_did_not() {
    let mut network = Network::with(3, asynchronous);
    network.server(1).holds_appends = true;
    let entries = [command(2, 1, "a")];
    network.hear(message(2, 1, 1, append((1, 1), 1, &entries)));
    network.hear(message(3, 1, 2, append((2, 1), 2, &[])));
    network.server(1).holds_appends = false;
    network.work(1);
    assert_eq!(network.commands(1), ["a"]);
}
