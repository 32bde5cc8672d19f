//! A node reports a stored commit index beyond the end of its log, and starts nevertheless.

use std::sync::mpsc;

use crate::network::{plain, with_log};
use raft_kernel::{ConfState, Event, HardState, Index, RawNode};

/// Starts a node whose log ends at index 3. Returns its commit index, and the reports that the sink
/// has received when the constructor returns.
fn start_with_commit(commit: Index) -> (Index, Vec<Event>) {
    let storage = with_log(ConfState::of_voters([1, 2, 3]), &[1, 1]);
    storage.set_hard_state(HardState {
        commit,
        ..storage.hard_state()
    });
    let (send, events) = mpsc::channel();
    let sink = move |event| send.send(event).unwrap();
    let node = RawNode::with_events(&plain(1), storage, sink).unwrap();
    let is_report = |event: &Event| matches!(event, Event::CommitBeyondLog { .. });
    let reports = events.try_iter().filter(is_report).collect();
    (node.status().hard_state.commit, reports)
}

#[test]
fn a_commit_index_beyond_the_log_is_reported_and_lowered() {
    for committed in [4, Index::MAX] {
        let report = Event::CommitBeyondLog {
            committed,
            last_index: 3,
        };
        assert_eq!(start_with_commit(committed), (3, vec![report]));
    }
}

#[test]
fn a_commit_index_within_the_log_is_not_reported() {
    for committed in 1..=3 {
        assert_eq!(start_with_commit(committed), (committed, vec![]));
    }
}
