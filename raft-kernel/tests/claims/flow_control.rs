//! Limits on what a node sends, accepts and hands out at a time.
//!
//! A leader sends entries without waiting for earlier responses (pipelining; dissertation, section
//! 10.2.2). The limits can slow replication down, but they never stop it: lost messages are sent
//! again, and one entry is always allowed.

use crate::network::words::{accepted, message, rejected, vote};
use crate::network::{Network, asynchronous, plain};
use raft_kernel::{
    Config, DropReason, Error, Event, InflightLimit, Message, MessageBody, NodeId, Payload,
    Progress, ProgressState, Role, SnapshotOutcome,
};

/// The size of each command below, with and without the entry overhead.
const ENTRY: u64 = 20 + 10;
const PAYLOAD: u64 = 10;

fn ten_bytes() -> Vec<u8> {
    vec![b'x'; 10]
}

/// Allows one entry per message, and limits the number and total size of in-flight messages.
fn window(messages: usize, bytes: u64) -> impl Fn(NodeId) -> Config {
    move |id| Config {
        max_message_bytes: 1,
        inflight: InflightLimit { messages, bytes },
        ..plain(id)
    }
}

/// Creates three nodes. Node 1 is the leader, and the test responds on behalf of node 2, which has
/// acknowledged the first entry.
fn with_manual_follower(config: impl Fn(NodeId) -> Config) -> Network {
    let mut network = Network::with(3, config);
    network.node(1).campaign().unwrap();
    network.answers(1);
    network.hear(message(2, 1, 2, vote(true)));
    network.hear(message(2, 1, 2, accepted(2)));
    assert_eq!(network.role(1), Role::Leader);
    network
}

/// Returns the number of entries in each append to node 2.
fn appends(messages: &[Message]) -> Vec<usize> {
    let count = |message: &Message| match &message.body {
        MessageBody::AppendEntries { entries, .. } if message.to == 2 => Some(entries.len()),
        _ => None,
    };
    messages.iter().filter_map(count).collect()
}

fn propose(network: &mut Network, count: usize) -> Vec<usize> {
    let mut sent = Vec::new();
    for _ in 0..count {
        network.node(1).propose(ten_bytes()).unwrap();
        sent.extend(appends(&network.answers(1)));
    }
    sent
}

fn progress(network: &mut Network) -> Progress {
    network.status(1).progress[&2].clone()
}

/// Makes node 2 respond to a heartbeat. Returns the number of entries in each append that follows.
fn answer_heartbeat(network: &mut Network) -> Vec<usize> {
    let body = MessageBody::HeartbeatResponse { read: None };
    let sent = network.hear(message(2, 1, 2, body));
    appends(&sent)
}

#[test]
fn the_number_of_inflight_messages_is_limited() {
    let mut network = with_manual_follower(window(3, 0));
    assert_eq!(propose(&mut network, 5), [1, 1, 1]);
    assert_eq!(progress(&mut network).inflight(), 3);
    let sent = network.hear(message(2, 1, 2, accepted(4)));
    assert_eq!(appends(&sent), [1, 1], "room for two more");
    assert_eq!(progress(&mut network).inflight(), 3);
}

/// The guard is the pause in `sent_entries`. The responses of node 3 advance the commit index.
/// Without the pause, the leader would send each new commit index to node 2 immediately.
#[test]
fn nothing_is_sent_to_a_follower_with_a_full_window_until_it_responds() {
    let mut network = with_manual_follower(window(2, 0));
    assert_eq!(propose(&mut network, 4), [1, 1]);
    for index in 3..=6 {
        let sent = network.hear(message(3, 1, 2, accepted(index)));
        assert_eq!(network.commit(1), index);
        assert_eq!(appends(&sent), [0; 0], "index {index} is committed");
    }
}

/// The guard is `!full` in `send_append`. A heartbeat response does not mean that the window
/// has any more room.
#[test]
fn a_heartbeat_response_does_not_open_a_full_window_for_entries() {
    let mut network = with_manual_follower(window(2, 0));
    assert_eq!(propose(&mut network, 4), [1, 1]);
    for _ in 0..3 {
        assert_eq!(answer_heartbeat(&mut network), [0], "an empty message");
        let after = progress(&mut network);
        assert_eq!((after.next, after.inflight()), (5, 2));
    }
}

#[test]
fn the_size_of_inflight_messages_is_limited() {
    let mut network = with_manual_follower(window(100, 2 * PAYLOAD));
    assert_eq!(propose(&mut network, 5), [1, 1]);
    let sent = network.hear(message(2, 1, 2, accepted(3)));
    assert_eq!(appends(&sent), [1]);
}

/// trap 13: the guard is `has_entries` in `send_append`, which allows an empty append when
/// the window is full. All messages in the window are lost, so there will be no response to them.
/// The response to the empty append shows which entries are missing.
#[test]
fn a_window_of_lost_messages_is_sent_again() {
    let mut network = Network::with(3, window(2, 0));
    network.elect(1);
    network.isolate(2);
    for text in ["a", "b", "c", "d"] {
        network.propose(1, text);
    }
    assert_eq!(progress(&mut network).inflight(), 2);
    network.heal();
    network.tick_all(4);
    assert_eq!(network.commands(2), ["a", "b", "c", "d"]);
}

/// trap 14: the guards are `free_up_to`, which subtracts the size of the messages that it removes,
/// and `clear`, which resets the size. Otherwise, the size would grow until the leader could not
/// send any more entries.
#[test]
fn acknowledged_messages_no_longer_count_towards_the_size_limit() {
    let mut network = with_manual_follower(window(100, 3 * PAYLOAD));
    for round in 0..20 {
        assert_eq!(propose(&mut network, 2), [1, 1], "round {round}");
        let last = network.terms(1).len() as u64 + 1;
        if round % 2 == 0 {
            network.hear(message(2, 1, 2, accepted(last)));
        } else {
            network.node(1).report_unreachable(2);
            answer_heartbeat(&mut network);
            network.hear(message(2, 1, 2, accepted(last)));
        }
        assert_eq!(progress(&mut network).inflight(), 0);
    }
}

/// trap 15: the guard is `matches_probe` in `handle_accepted`. The follower already has all
/// entries, so its responses contain nothing new. One of them must still end the probe state.
#[test]
fn replication_to_a_follower_resumes_after_it_was_unreachable() {
    let mut network = Network::of(3);
    network.elect(1);
    network.node(1).report_unreachable(2);
    assert_eq!(progress(&mut network).state, ProgressState::Probe);
    network.tick_all(1);
    assert_eq!(progress(&mut network).state, ProgressState::Replicate);
}

/// A node responds to a leader from an earlier term, to report the newer term. If the old leader
/// wins the newer term before the response arrives, the response says nothing about the follower's
/// log. The leader must not start again from the beginning of the log.
#[test]
fn a_response_from_an_earlier_term_does_not_end_the_probe_state() {
    let mut network = Network::with_logs(&[&[2; 6], &[], &[]], plain);
    network.node(1).campaign().unwrap();
    network.answers(1);
    network.hear(message(3, 1, 3, vote(true)));
    let view = |network: &mut Network| (progress(network).state, progress(network).next);
    assert_eq!(view(&mut network), (ProgressState::Probe, 8));
    assert_eq!(network.hear(message(2, 1, 3, accepted(0))), []);
    assert_eq!(view(&mut network), (ProgressState::Probe, 8));
}

#[test]
fn an_unreachable_follower_is_probed_with_one_message() {
    let mut network = with_manual_follower(window(100, 0));
    network.node(1).report_unreachable(2);
    assert_eq!(propose(&mut network, 3), [1]);
    assert_eq!(answer_heartbeat(&mut network), [1], "the same entry again");
    let sent = network.hear(message(2, 1, 2, accepted(3)));
    assert_eq!(appends(&sent), [1, 1], "the remaining entries");
}

#[test]
fn a_report_about_an_unknown_node_or_on_a_follower_changes_nothing() {
    let mut network = with_manual_follower(plain);
    let before = format!("{:?}", network.status(1));
    network.node(1).report_unreachable(9);
    for outcome in [SnapshotOutcome::Arrived, SnapshotOutcome::Failed] {
        network.node(1).report_snapshot(9, outcome);
        network.node(1).report_snapshot(2, outcome);
    }
    assert_eq!(format!("{:?}", network.status(1)), before);
    network.node(2).report_unreachable(1);
    network.node(2).report_snapshot(1, SnapshotOutcome::Failed);
    assert!(!network.node(2).has_ready());
}

#[test]
fn a_message_contains_the_entries_that_fit_but_at_least_one() {
    for (max_message_bytes, expected) in [
        (2 * ENTRY, vec![2, 2, 1]),
        (2 * ENTRY - 1, vec![1; 5]),
        (0, vec![1; 5]),
        (u64::MAX, vec![5]),
    ] {
        let mut network = with_manual_follower(|id| Config {
            max_message_bytes,
            ..plain(id)
        });
        for _ in 0..5 {
            network.node(1).propose(ten_bytes()).unwrap();
        }
        let mut sent = appends(&network.answers(1));
        while sent.iter().sum::<usize>() < 5 {
            let acknowledged = 2 + sent.iter().sum::<usize>() as u64;
            let more = network.hear(message(2, 1, 2, accepted(acknowledged)));
            sent.extend(appends(&more));
        }
        assert_eq!(sent, expected, "at most {max_message_bytes} bytes");
    }
}

fn refused_for_its_size(result: &Result<raft_kernel::Proposed, Error>) -> bool {
    let expected = DropReason::TooMuchUncommitted;
    matches!(result, Err(Error::ProposalDropped { reason, .. }) if *reason == expected)
}

fn with_quota(id: NodeId) -> Config {
    Config {
        max_uncommitted_bytes: 2 * PAYLOAD,
        ..plain(id)
    }
}

#[test]
fn the_size_of_uncommitted_proposals_is_limited() {
    let mut network = with_manual_follower(with_quota);
    assert_eq!(propose(&mut network, 2).len(), 2);
    assert!(refused_for_its_size(&network.node(1).propose(ten_bytes())));
    network.hear(message(2, 1, 2, accepted(3)));
    network
        .node(1)
        .propose(ten_bytes())
        .expect("one command was applied");
    assert!(refused_for_its_size(&network.node(1).propose("x")));
}

/// trap 18: the guards are `bytes > 0` and `waiting > 0` in `may_propose`.
#[test]
fn empty_proposals_and_single_proposals_are_never_refused_for_their_size() {
    let mut network = with_manual_follower(with_quota);
    network
        .node(1)
        .propose(vec![0; 1000])
        .expect("no other proposal is pending");
    assert!(refused_for_its_size(&network.node(1).propose("x")));
    network.node(1).propose("").expect("a zero-size proposal");
    let batch = MessageBody::Propose {
        payloads: vec![Payload::Empty],
    };
    network.node(1).step(message(2, 1, 0, batch)).unwrap();
    // It must always be possible to leave a joint configuration.
    let leave = raft_kernel::ConfChange::leave_joint();
    network
        .node(1)
        .propose_conf_change(leave)
        .expect("a zero-size proposal");
}

/// trap 18: the guard is `saturating_sub` in `applied`. The node applies entries from an earlier
/// leader. It never counted those entries towards the limit.
#[test]
fn entries_of_earlier_leaders_do_not_affect_the_size_limit() {
    let mut network = Network::with_logs(&[&[1, 1, 1], &[], &[]], with_quota);
    network.node(1).campaign().unwrap();
    network.answers(1);
    network.hear(message(2, 1, 2, vote(true)));
    network.node(1).propose(ten_bytes()).unwrap();
    network.answers(1);
    network.hear(message(2, 1, 2, accepted(6)));
    assert_eq!(
        network.status(1).applied,
        6,
        "three commands 'old' and one of ten bytes"
    );
    assert_eq!(propose(&mut network, 2).len(), 2);
    assert!(refused_for_its_size(&network.node(1).propose("x")));
}

#[test]
fn a_new_term_resets_the_size_of_uncommitted_proposals() {
    let mut network = Network::with(3, with_quota);
    network.elect(1);
    network.isolate(1);
    propose(&mut network, 2);
    assert!(refused_for_its_size(&network.node(1).propose("x")));
    network.elect(2);
    network.heal();
    network.tick_all(3);
    network.elect(1);
    assert_eq!(propose(&mut network, 2).len(), 2);
}

/// The limit applies to all entries that are being applied, summed over all `ApplyWork`s.
#[test]
fn the_size_of_entries_that_are_being_applied_is_limited() {
    let mut network = Network::with(1, |id| Config {
        max_applying_bytes: 3 * ENTRY,
        ..asynchronous(id)
    });
    network.elect(1);
    network.server(1).holds_applies = true;
    for _ in 0..8 {
        network.node(1).propose(ten_bytes()).unwrap();
        network.settle();
    }
    let handed_out = |network: &mut Network| -> usize {
        let works = &network.server(1).applies;
        works.iter().map(|work| work.entries.len()).sum()
    };
    assert_eq!(network.commit(1), 10);
    assert_eq!(handed_out(&mut network), 3);
    assert!(
        network.server(1).applies.len() > 1,
        "in several `ApplyWork`s"
    );
    network.apply_oldest(1);
    network.settle();
    assert_eq!(
        handed_out(&mut network),
        3,
        "one was applied, and another one handed out"
    );
    network.server(1).holds_applies = false;
    network.settle();
    assert_eq!(network.commands(1).len(), 8);
}

#[test]
fn the_limit_on_entries_to_apply_holds_for_synchronous_nodes_too() {
    let mut network = Network::with(1, |id| Config {
        max_applying_bytes: 2 * ENTRY,
        ..plain(id)
    });
    network.elect(1);
    for _ in 0..5 {
        network.node(1).propose(ten_bytes()).unwrap();
    }
    let mut applied = Vec::new();
    while network.turn(1) {
        applied.push(network.commands(1).len());
    }
    applied.dedup();
    assert_eq!(applied, [0, 2, 4, 5]);
}

/// Node 2 was isolated, and the leader has compacted the entries that node 2 needs.
fn with_lagging_follower() -> Network {
    let mut network = Network::of(3);
    network.elect(1);
    network.isolate(2);
    for text in ["a", "b", "c"] {
        network.propose(1, text);
    }
    network.server(1).compact(0);
    network.heal();
    network.drop_when(|message| message.to == 2);
    network
}

/// A snapshot is large, and a node that does not respond cannot use it. The leader updates its list
/// of active followers at each quorum check.
#[test]
fn no_snapshot_is_sent_to_an_inactive_follower() {
    let mut network = Network::with(3, |id| Config {
        check_quorum: true,
        ..plain(id)
    });
    network.elect(1);
    network.crash(2);
    for _ in 0..30 {
        network.propose(1, "a");
    }
    network.server(1).compact(0);
    network.tick_all(20);
    assert!(!progress(&mut network).recently_active);
    network.node(1).report_unreachable(2);
    network.propose(1, "b");
    let is_snapshot = |event: &Event| matches!(event, Event::SentSnapshot { .. });
    assert!(!network.take_events(1).iter().any(is_snapshot));
    assert_eq!(progress(&mut network).state, ProgressState::Probe);
    network.restart(2);
    network.tick_all(3);
    assert!(network.take_events(1).iter().any(is_snapshot));
    assert_eq!(network.commands(2).len(), 31);
}

#[test]
fn a_failed_snapshot_is_retried_after_the_next_heartbeat_response() {
    let mut network = with_lagging_follower();
    network.hear(message(2, 1, 2, rejected(5, (2, 2))));
    network.node(1).report_unreachable(2);
    answer_heartbeat(&mut network);
    assert_eq!(progress(&mut network).state, ProgressState::Snapshot);
    network.node(1).report_snapshot(2, SnapshotOutcome::Failed);
    let after = progress(&mut network);
    assert_eq!((after.state, after.next), (ProgressState::Probe, 3));
    assert!(after.is_paused() && after.pending_snapshot == 0);
    answer_heartbeat(&mut network);
    assert_eq!(progress(&mut network).state, ProgressState::Snapshot);
}

#[test]
fn the_next_entries_follow_a_snapshot_that_has_arrived() {
    let mut network = with_lagging_follower();
    network.node(1).report_unreachable(2);
    answer_heartbeat(&mut network);
    network.node(1).report_snapshot(2, SnapshotOutcome::Arrived);
    let after = progress(&mut network);
    assert_eq!((after.state, after.next), (ProgressState::Probe, 6));
    assert!(after.is_paused(), "the snapshot is not acknowledged yet");
    network.hear(message(2, 1, 2, accepted(5)));
    assert_eq!(progress(&mut network).state, ProgressState::Replicate);
    assert_eq!(propose(&mut network, 1), [1]);
}
