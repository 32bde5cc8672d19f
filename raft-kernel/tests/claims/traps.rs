//! Known bugs in Raft implementations, and the tests that prevent them here.
//!
//! Each entry was a bug or a near miss in etcd, `raft-rs`, openraft or `LogCabin`, or is described
//! in the papers. Each test's comment names its guard: the code without which the test fails. The
//! last column gives the location of the test as `file::test`. Tests that belong in no other file
//! are in this one.
//!
//! | trap | what goes wrong | test |
//! |---|---|---|
//! | 1 | A leader commits an entry of an earlier term because a majority has stored it, and a later leader overwrites it. | `paper_5_4_safety::a_leader_does_not_commit_entries_of_earlier_terms_by_counting_replicas` |
//! | 2 | A node that writes and applies at the same time applies an entry, and then loses it in a crash. | `paper_5_3_replication::an_asynchronous_node_applies_only_stored_entries` |
//! | 3 | A late acknowledgement of a write covers other entries that have replaced the written ones. | `paper_5_3_replication::a_late_acknowledgement_does_not_cover_entries_that_were_appended_later` |
//! | 4 | A late acknowledgement is ignored, and no later one covers its entries. | `paper_5_3_replication::the_next_acknowledgement_covers_entries_that_a_late_one_did_not` |
//! | 5 | A node sends a vote or an append response, crashes before its write, and forgets what it promised. | `paper_5_1_terms::no_promise_is_sent_before_its_term_is_durable`, `paper_5_2_election::a_candidate_becomes_the_leader_only_after_its_own_vote_is_stored`, `paper_5_2_election::a_vote_request_mentions_only_stored_entries` |
//! | 6 | The term of a compacted entry is assumed to be 0, so a slow follower is asked about an entry that does not exist. | `traps::a_compacted_entry_has_no_term` |
//! | 7 | A heartbeat makes a follower commit entries that differ from the leader's. | `paper_5_3_replication::a_heartbeat_commits_only_entries_that_the_follower_is_known_to_have` |
//! | 8 | A node whose disk lost the end of its log panics at the leader's first message, instead of telling its caller what is wrong. | `traps::a_node_that_lost_committed_entries_reports_it_and_can_be_replaced` |
//! | 9 | An entry that exceeds a size limit is never sent, stored or applied. | `paper_5_3_replication::no_size_limit_stops_replication` |
//! | 10 | A node does not start because it has applied more entries than its stored commit index says. | `paper_5_4_safety::a_node_starts_if_its_state_machine_is_ahead_of_the_stored_commit_index`, `paper_5_4_safety::a_node_starts_if_the_stored_commit_index_is_beyond_its_log` |
//! | 11 | A late rejection makes a leader resend entries that were acknowledged long ago. | `paper_5_3_replication::a_late_rejection_does_not_move_next_back`, `traps::a_rejection_of_an_earlier_probe_is_ignored`, `traps::a_rejection_of_acknowledged_entries_is_ignored` |
//! | 12 | Reordered acknowledgements make a leader forget which entries a follower has. | `paper_5_3_replication::reordered_acknowledgements_do_not_lower_match` |
//! | 13 | All messages of a full window are lost, and the leader waits for their responses forever. | `flow_control::a_window_of_lost_messages_is_sent_again` |
//! | 14 | The size of acknowledged messages is never subtracted, so the leader eventually cannot send any more entries. | `flow_control::acknowledged_messages_no_longer_count_towards_the_size_limit` |
//! | 15 | A follower that was reported unreachable and needs no entries remains in the probe state forever. | `flow_control::replication_to_a_follower_resumes_after_it_was_unreachable` |
//! | 16 | A leader waits for a snapshot that the follower no longer needs. | `paper_7_snapshots::a_follower_that_catches_up_by_other_means_ends_the_wait_for_a_snapshot` |
//! | 17 | Entries are applied to a state machine that does not have the preceding snapshot yet. | `paper_7_snapshots::entries_are_not_applied_before_the_snapshot_that_they_follow` |
//! | 18 | The limit on uncommitted data refuses an empty proposal, or its counter wraps around. | `flow_control::empty_proposals_and_single_proposals_are_never_refused_for_their_size`, `flow_control::entries_of_earlier_leaders_do_not_affect_the_size_limit` |
//! | 19 | The combination of a snapshot and the entries around it leaves a node with a configuration that never existed. | `paper_7_snapshots::an_earlier_change_does_not_alter_the_configuration_of_a_snapshot`, `paper_7_snapshots::a_new_node_accepts_a_snapshot_that_does_not_contain_it` |
//! | 20 | A new voter that does not know about its promotion refuses to vote, and no leader can be elected. | `dissertation_4_membership::a_learner_that_does_not_know_about_its_promotion_votes` |
//! | 21 | A node is elected by the voters of an outdated configuration. | `dissertation_4_membership::a_node_starts_no_election_before_it_has_applied_every_committed_change`, `paper_7_snapshots::a_node_starts_no_election_while_a_snapshot_is_pending` |
//! | 22 | Two changes are in progress at the same time, and their majorities do not overlap. | `dissertation_4_membership::a_second_concurrent_change_becomes_an_empty_entry`, `dissertation_4_membership::a_new_leader_refuses_changes_until_it_has_applied_its_whole_log` |
//! | 23 | A joint configuration is never left, or the leader keeps proposing to leave it. | `dissertation_4_membership::a_joint_configuration_is_left_after_an_abandoned_transfer`, `dissertation_4_membership::leaving_a_joint_configuration_is_proposed_only_once` |
//! | 24 | The target of a leadership transfer loses its vote, and proposals remain blocked. | `dissertation_4_membership::a_transfer_to_a_node_that_loses_its_vote_is_abandoned` |
//! | 25 | A removed leader remains the leader. | `dissertation_4_membership::a_removed_leader_steps_down_and_stops_sending`, `dissertation_4_membership::a_removed_leader_that_does_not_step_down_accepts_no_proposals` |
//! | 26 | A change without steps is treated as invalid, so the joint configuration is not left. | `dissertation_4_membership::a_change_without_steps_leaves_the_joint_configuration` |
//! | 27 | Nodes that could elect each other ignore each other's pre-votes. | `dissertation_9_6_pre_vote::a_pre_vote_request_from_an_older_term_gets_a_response`, `dissertation_9_6_pre_vote::a_pre_candidate_forgets_its_leader` |
//! | 28 | A node in a newer term is ignored as a candidate and ignores the leader, so it can never rejoin. Or a leader steps down because a node that it has just added has not responded yet. | `dissertation_6_2_check_quorum::a_node_that_returns_in_a_newer_term_can_rejoin`, `dissertation_6_2_check_quorum::a_new_node_counts_as_active_until_the_next_quorum_check` |
//! | 29 | A new leader serves a read before it knows all entries that the previous leader committed. Or it postpones such reads, and their queue grows without limit. | `dissertation_6_4_reads::a_read_waits_until_the_leader_has_committed_an_entry_of_its_own_term`, `dissertation_6_4_reads::the_number_of_pending_reads_is_limited` |
//! | 30 | Two reads with the same context are confused, and the second one gets the response to the first. | `reads_mixed_up::a_leader_distinguishes_reads_with_the_same_context`, `reads_mixed_up::a_follower_distinguishes_reads_with_the_same_context` |
//! | 31 | A special case commits entries without a majority, or a leader without a majority prevents the election of another one. | `traps::no_configuration_commits_without_a_majority`, `dissertation_6_2_check_quorum::a_leader_without_a_quorum_does_not_block_the_election_of_another` |
//! | 32 | The order of messages depends on a hash set, so runs are not reproducible. | `traps::a_repeated_run_sends_the_same_messages` |

use std::collections::BTreeMap;
use std::path::Path;
use std::sync::{Arc, Mutex};

use crate::network::words::{accepted, message, rejected, vote};
use crate::network::{Network, founded, plain};
use raft_kernel::{
    Change, ConfChange, ConfState, Config, Error, HardState, InflightLimit, Message, MessageBody,
    NodeId, ProgressState, Role, Storage,
};

/// trap 6: the guard is `RaftLog::term`, which returns no term for compacted entries. The window of
/// node 2 is full, so the leader would send it an empty append. That append would refer to an entry
/// that the leader has compacted, and whose term it no longer knows.
#[test]
fn a_compacted_entry_has_no_term() {
    let mut network = Network::with(3, |id| Config {
        inflight: InflightLimit {
            messages: 1,
            bytes: 0,
        },
        ..plain(id)
    });
    network.elect(1);
    network.isolate(2);
    // These entries also evict the earliest ones from memory.
    for _ in 0..30 {
        network.propose(1, "a");
    }
    let progress = &network.status(1).progress[&2];
    assert_eq!((progress.next, progress.inflight()), (4, 1));
    network.server(1).compact(0);
    assert_eq!(network.server(1).storage.first_index().unwrap(), 33);
    let alive = MessageBody::HeartbeatResponse { read: None };
    let sent = network.hear(message(2, 1, 2, alive));
    let names: Vec<&str> = sent.iter().map(|message| message.body.name()).collect();
    assert_eq!(names, ["InstallSnapshot"]);
}

/// trap 11: the guard is the comparison with `next` in `Progress::reject`. The rejection of an
/// earlier probe says nothing about the current one.
#[test]
fn a_rejection_of_an_earlier_probe_is_ignored() {
    let mut network = Network::with_logs(&[&[2; 6], &[], &[]], plain);
    network.node(1).campaign().unwrap();
    network.answers(1);
    network.hear(message(3, 1, 3, vote(true)));
    let sent = network.hear(message(2, 1, 3, rejected(7, (4, 2))));
    assert_eq!((sent.len(), network.status(1).progress[&2].next), (1, 5));
    for late in [
        rejected(7, (4, 2)),
        rejected(7, (1, 1)),
        rejected(6, (2, 2)),
    ] {
        assert_eq!(network.hear(message(2, 1, 3, late)), []);
        assert_eq!(network.status(1).progress[&2].next, 5);
    }
    let sent = network.hear(message(2, 1, 3, rejected(4, (3, 1))));
    assert_eq!((sent.len(), network.status(1).progress[&2].next), (1, 2));
}

/// trap 11: the guard is the comparison with `match_index` in `Progress::reject`. Acknowledged
/// entries are rejected only if the follower's disk has lost the end of its log, or if the
/// rejection is late. If the leader sent the same entries again after each rejection, this would
/// never end, and every duplicated message would double the traffic.
#[test]
fn a_rejection_of_acknowledged_entries_is_ignored() {
    let mut network = Network::with(3, plain);
    network.elect(1);
    network.propose(1, "a");
    let progress = &network.status(1).progress[&2];
    let (match_index, next) = (progress.match_index, progress.next);
    assert_eq!(next, match_index + 1, "node 2 has all entries");
    network.node(1).report_unreachable(2);
    assert_eq!(network.status(1).progress[&2].state, ProgressState::Probe);
    for _ in 0..2 {
        let refusal = rejected(match_index, (match_index - 1, 1));
        assert_eq!(network.hear(message(2, 1, 2, refusal)), []);
        assert_eq!(network.status(1).progress[&2].next, next);
    }
}

/// trap 8: the guard is the error from `RaftLog::commit_to`, which is not fatal. The node reports
/// the lost entries each time the leader tells it to commit them. Its caller must stop it at the
/// first report; `caller_duties` shows why.
#[test]
fn a_node_that_lost_committed_entries_reports_it_and_can_be_replaced() {
    let mut network = Network::of(3);
    network.elect(1);
    for text in ["a", "b"] {
        network.propose(1, text);
    }
    let before = network.server(3).storage.entries(2..3, 0).unwrap();
    for _ in 0..2 {
        let storage = founded(ConfState::of_voters(1..=3));
        storage.append(&before).unwrap();
        storage.set_hard_state(HardState {
            term: 2,
            vote: Some(1),
            commit: 2,
        });
        network.crash(3);
        network.server(3).storage = storage;
        network
            .server(3)
            .start(crate::network::server::MachineFate::Lost);
        network.tick_all(5);
        let reports = std::mem::take(&mut network.refused);
        assert_eq!(reports.len(), 5, "one for each heartbeat: {reports:?}");
        let is_report = |error: &Error| {
            matches!(
                error,
                Error::LostEntries {
                    committed: 4,
                    last_index: 2
                }
            )
        };
        assert!(reports.iter().all(is_report), "{reports:?}");
    }
    network.crash(3);
    network.add(plain(4));
    network.change(1, ConfChange::single(Change::Remove(3)));
    network.change(1, ConfChange::single(Change::AddVoter(4)));
    network.tick_all(2);
    network.isolate(2);
    network.propose(1, "c");
    assert_eq!(network.commands(4), ["a", "b", "c"]);
}

fn config_of(voters: &[NodeId], outgoing: &[NodeId], learners: &[NodeId]) -> ConfState {
    ConfState {
        voters: voters.to_vec(),
        voters_outgoing: outgoing.to_vec(),
        learners: learners.to_vec(),
        ..ConfState::default()
    }
}

/// trap 31: the guard is `quorum_index` of `NodeSet` and `JointConfig`. These are configurations
/// for which a shortcut might look correct.
#[test]
fn no_configuration_commits_without_a_majority() {
    let even = config_of(&[1, 2, 3, 4], &[], &[]);
    let two = config_of(&[1, 2], &[], &[]);
    let one_and_learners = config_of(&[1], &[], &[2, 3]);
    let shrinking_to_one = config_of(&[1], &[1, 2, 3], &[]);
    let growing_from_one = config_of(&[1, 2, 3], &[1], &[]);
    let moving_away = config_of(&[2, 3, 4], &[1], &[]);
    let cases: [(&ConfState, &[NodeId], bool); 12] = [
        (&even, &[2], false),
        (&even, &[2, 3], true),
        (&two, &[], false),
        (&two, &[2], true),
        (&one_and_learners, &[], true),
        (&shrinking_to_one, &[], false),
        (&shrinking_to_one, &[3], true),
        (&growing_from_one, &[], false),
        (&growing_from_one, &[2], true),
        (&moving_away, &[], false),
        (&moving_away, &[2], false),
        (&moving_away, &[2, 4], true),
    ];
    for (conf_state, acknowledged, expected) in cases {
        let everybody = (1..=4).filter(|id| conf_state.contains(*id));
        let mut network = Network::founded_as(conf_state, everybody.map(plain));
        network.node(1).campaign().unwrap();
        network.answers(1);
        for from in (2..=4).filter(|id| conf_state.contains(*id)) {
            network.hear(message(from, 1, 2, vote(true)));
        }
        assert_eq!(network.role(1), Role::Leader, "{conf_state:?}");
        for from in acknowledged {
            network.hear(message(*from, 1, 2, accepted(2)));
        }
        let committed = network.commit(1) == 2;
        assert_eq!(committed, expected, "{acknowledged:?} of {conf_state:?}");
        network.node(1).read_index("x").unwrap();
        network.answers(1);
        let is_alone = acknowledged.is_empty() && expected;
        assert_eq!(
            !network.take_reads(1).is_empty(),
            is_alone,
            "a read without other nodes"
        );
    }
}

/// Runs a cluster of seven nodes through many kinds of events, and returns all its messages in
/// order.
fn everything_sent() -> Vec<String> {
    let everybody = config_of(&[1, 2, 3, 4, 5], &[1, 2, 6], &[7]);
    let config = |id| Config {
        seed: id,
        ..Config::new(id)
    };
    let mut network = Network::founded_as(&everybody, (1..=7).map(config));
    let sent = Arc::new(Mutex::new(Vec::new()));
    let list = Arc::clone(&sent);
    network.drop_when(move |message: &Message| {
        list.lock().unwrap().push(format!("{message:?}"));
        false
    });
    for round in 0..40 {
        network.tick_all(1);
        let Some(leader) = network.leader() else {
            continue;
        };
        network.node(leader).propose("x").unwrap();
        network.node(leader % 7 + 1).read_index("y").unwrap();
        network.settle();
        if round % 10 == 9 {
            network.campaign(leader % 5 + 1);
        }
    }
    let sent = sent.lock().unwrap().clone();
    assert!(sent.len() > 1000, "{} messages", sent.len());
    sent
}

/// trap 32: the guard is that the engine keeps nodes only in sorted collections, such as
/// `ProgressMap` and `NodeSet`. A hash set's iteration order differs from run to run.
#[test]
fn a_repeated_run_sends_the_same_messages() {
    let (first, second) = (everything_sent(), everything_sent());
    let differs = first.iter().zip(&second).position(|(a, b)| a != b);
    assert_eq!(differs, None, "the position of the first different message");
    assert_eq!(first.len(), second.len());
}

/// Returns the tests that the table above lists for each trap.
fn named_tests() -> BTreeMap<u32, Vec<(String, String)>> {
    let rows = include_str!("traps.rs").lines();
    let rows = rows.filter_map(|line| line.strip_prefix("//! | "));
    rows.filter_map(|row| {
        let mut cells = row.split(" | ");
        let number = cells.next()?.parse().ok()?;
        let tests = cells.nth(1)?.trim_end_matches(" |").split(", ");
        let path = |test: &str| {
            let (file, name) = test.trim_matches('`').split_once("::")?;
            Some((file.to_owned(), name.to_owned()))
        };
        Some((number, tests.filter_map(path).collect()))
    })
    .collect()
}

/// Returns the comment above a test.
fn comment_above(source: &str, test: &str) -> Option<String> {
    let lines: Vec<&str> = source.lines().collect();
    let signature = format!("fn {test}() {{");
    let place = lines.iter().position(|line| *line == signature)?;
    let above = lines[..place].iter().rev();
    let mut comment: Vec<&str> = above
        .take_while(|line| line.starts_with("///") || line.starts_with("#["))
        .filter_map(|line| line.strip_prefix("/// "))
        .collect();
    comment.reverse();
    Some(comment.join(" "))
}

#[test]
fn every_trap_has_a_test_that_names_its_guard() {
    let tests = Path::new(env!("CARGO_MANIFEST_DIR")).join("tests/claims");
    let named = named_tests();
    assert!(named.keys().copied().eq(1..=32), "{:?}", named.keys());
    for (trap, names) in named {
        assert!(!names.is_empty(), "trap {trap} has no test");
        for (file, test) in names {
            let path = tests.join(format!("{file}.rs"));
            let source = std::fs::read_to_string(&path)
                .unwrap_or_else(|error| panic!("{}: {error}", path.display()));
            let comment = comment_above(&source, &test)
                .unwrap_or_else(|| panic!("there is no test {file}::{test}"));
            assert!(
                comment.starts_with(&format!("trap {trap}: the guard")),
                "the comment of {file}::{test} must name the guard against trap {trap}: {comment}"
            );
        }
    }
}
