//! All cases.
//!
//! All cases but one start with the same log: entries 4, 5 and 6, after a dummy entry that marks
//! index 3 as the last compacted one. So readers need to remember only one log. The results are not
//! hard-coded: [`Setting::run`] runs each operation and records its result.

use raft_kernel::{Bytes, ConfState, Entry, Index, MemoryStorage, Payload, Snapshot, Term};

use crate::case::{Case, Setting};
use crate::operation::Operation;

/// A log after its first compaction: a snapshot has replaced entries 1 to 3.
fn the_log() -> MemoryStorage {
    storage_after(&[
        append(&[(1, 1), (2, 1), (3, 1), (4, 1), (5, 2), (6, 2)]),
        Operation::CreateSnapshot(3),
        Operation::Compact(3),
    ])
}

/// [`the_log`] with a newer snapshot, which ends at index 5. The log still has entries 4 and 5,
/// although the snapshot contains them.
fn the_log_with_a_newer_snapshot() -> MemoryStorage {
    let storage = the_log();
    run_or_panic(&Operation::CreateSnapshot(5), &storage);
    storage
}

fn storage_after(operations: &[Operation]) -> MemoryStorage {
    let storage = MemoryStorage::new();
    for operation in operations {
        run_or_panic(operation, &storage);
    }
    storage
}

fn run_or_panic(operation: &Operation, storage: &MemoryStorage) {
    if let Err(error) = operation.run(storage) {
        unreachable!(
            "{} failed while setting up a case: {error}",
            operation.in_words()
        );
    }
}

/// Returns an operation that appends entries with these indexes and terms. Each entry has a 10-byte
/// command.
fn append(places: &[(Index, Term)]) -> Operation {
    Operation::Append(places.iter().map(|&place| entry(place)).collect())
}

fn entry((index, term): (Index, Term)) -> Entry {
    Entry {
        term,
        index,
        payload: Payload::Command(Bytes::from_static(b"set x = 7!")),
    }
}

fn apply_snapshot(index: Index, term: Term) -> Operation {
    Operation::ApplySnapshot(Snapshot {
        index,
        term,
        conf_state: ConfState::of_voters([1, 2, 3]),
        data: Bytes::from_static(b"the leader's state"),
    })
}

fn entries(from: Index, end: Index, max_bytes: u64) -> Operation {
    Operation::Entries {
        range: from..end,
        max_bytes,
    }
}

/// All cases, grouped by topic. Within a topic, common cases come first.
pub fn cases() -> Vec<Case> {
    let settings = [appending(), snapshots(), compacting(), reading()];
    settings.into_iter().flatten().map(Setting::run).collect()
}

/// The case with this name, or `None` if there is none.
pub fn case(name: &str) -> Option<Case> {
    cases().into_iter().find(|case| case.name == name)
}

/// The names of all cases, in the order of [`cases`].
pub fn names() -> Vec<&'static str> {
    cases().iter().map(|case| case.name).collect()
}

fn appending() -> Vec<Setting> {
    let on_the_log = |name, title, operation| Setting {
        name,
        title,
        storage: the_log,
        operation,
    };
    vec![
        on_the_log(
            "append-exactly-after",
            "the new entries start right after the last one",
            append(&[(7, 3), (8, 3)]),
        ),
        on_the_log(
            "append-overlapping-end",
            "the new entries start inside the log and end after it",
            append(&[(6, 3), (7, 3)]),
        ),
        on_the_log(
            "append-inside-entries",
            "the new entry replaces one inside the log",
            append(&[(5, 3)]),
        ),
        on_the_log(
            "append-repeated",
            "the new entry is already in the log",
            append(&[(5, 2)]),
        ),
        on_the_log(
            "append-overlapping-snapshot",
            "the new entries start inside the snapshot and end after it",
            append(&[(2, 1), (3, 1), (4, 3)]),
        ),
        on_the_log(
            "append-inside-snapshot",
            "the snapshot contains all of the new entries",
            append(&[(2, 1), (3, 1)]),
        ),
        Setting {
            storage: the_log_with_a_newer_snapshot,
            ..on_the_log(
                "append-inside-newer-snapshot",
                "the new entries are in the snapshot and also in the log",
                append(&[(4, 1), (5, 2)]),
            )
        },
        on_the_log("append-nothing", "there are no new entries", append(&[])),
        on_the_log(
            "append-with-gap",
            "the new entries start too late: index 7 is missing",
            append(&[(8, 3)]),
        ),
        on_the_log(
            "append-not-consecutive",
            "the new entries themselves have a gap",
            append(&[(7, 3), (9, 3)]),
        ),
    ]
}

fn snapshots() -> Vec<Setting> {
    let on_the_log = |name, title, operation| Setting {
        name,
        title,
        storage: the_log,
        operation,
    };
    vec![
        on_the_log(
            "snapshot-received",
            "a leader's snapshot ends after the log",
            apply_snapshot(8, 3),
        ),
        on_the_log(
            "snapshot-received-inside-log",
            "a leader's snapshot ends inside the log",
            apply_snapshot(5, 3),
        ),
        on_the_log(
            "snapshot-received-out-of-date",
            "a leader's snapshot is no newer than the stored one",
            apply_snapshot(3, 1),
        ),
        on_the_log(
            "snapshot-made",
            "the node creates a snapshot of its own state machine",
            Operation::CreateSnapshot(5),
        ),
        on_the_log(
            "snapshot-made-out-of-date",
            "the node creates a snapshot that it already has",
            Operation::CreateSnapshot(3),
        ),
        on_the_log(
            "snapshot-made-unavailable",
            "the node creates a snapshot up to an entry that it does not have",
            Operation::CreateSnapshot(7),
        ),
    ]
}

fn compacting() -> Vec<Setting> {
    let on_the_newer = |name, title, operation| Setting {
        name,
        title,
        storage: the_log_with_a_newer_snapshot,
        operation,
    };
    vec![
        on_the_newer(
            "compact-up-to-snapshot",
            "all entries that the snapshot contains are removed",
            Operation::Compact(5),
        ),
        on_the_newer(
            "compact-before-snapshot",
            "some entries are kept although the snapshot contains them",
            Operation::Compact(4),
        ),
        on_the_newer(
            "compact-already-compacted",
            "the entries have already been removed",
            Operation::Compact(3),
        ),
        Setting {
            storage: the_log,
            ..on_the_newer(
                "compact-without-snapshot",
                "no snapshot contains the entries to remove",
                Operation::Compact(5),
            )
        },
    ]
}

fn reading() -> Vec<Setting> {
    let on_the_log = |name, title, operation| Setting {
        name,
        title,
        storage: the_log,
        operation,
    };
    vec![
        on_the_log(
            "read-entries",
            "all entries in the log",
            entries(4, 7, u64::MAX),
        ),
        on_the_log(
            "read-entries-none",
            "an empty range right after the last entry",
            entries(7, 7, u64::MAX),
        ),
        on_the_log(
            "read-entries-limited",
            "as many entries as fit into 60 bytes",
            entries(4, 7, 60),
        ),
        on_the_log(
            "read-entries-tiny-limit",
            "a limit that is smaller than the first entry",
            entries(4, 7, 10),
        ),
        on_the_log(
            "read-entries-compacted",
            "the first requested entry has been removed",
            entries(3, 6, u64::MAX),
        ),
        on_the_log(
            "read-entries-unavailable",
            "the last requested entry does not exist yet",
            entries(5, 8, u64::MAX),
        ),
        on_the_log(
            "read-term-of-entry",
            "the term of an entry in the log",
            Operation::Term(5),
        ),
        on_the_log(
            "read-term-of-dummy",
            "the term of the entry before the first one",
            Operation::Term(3),
        ),
        on_the_log(
            "read-term-compacted",
            "the term of an entry before the dummy entry",
            Operation::Term(2),
        ),
        on_the_log(
            "read-term-unavailable",
            "the term of an entry that does not exist yet",
            Operation::Term(7),
        ),
        Setting {
            storage: MemoryStorage::new,
            ..on_the_log(
                "read-term-new-log",
                "a new log has a dummy entry too: index 0, term 0",
                Operation::Term(0),
            )
        },
    ]
}
