//! Four wrong storages, and the operations that expose each.

use raft_kernel::{Entry, Index, Payload, Term};
use storage_cases::Operation;

/// Appends entries with these indexes and terms. Each carries a command of ten bytes.
pub fn append(places: &[(Index, Term)]) -> Operation {
    let entry = |&(index, term)| Entry {
        term,
        index,
        payload: Payload::Command(vec![7; 10].into()),
    };
    Operation::Append(places.iter().map(entry).collect())
}

/// This storage never truncates: when an entry is replaced, the entries after it stay.
pub fn never_cuts_off() -> Vec<Operation> {
    vec![
        append(&[(1, 1), (2, 1)]),
        append(&[(1, 2)]),
        // The correct storage no longer has entry 2.
        Operation::Term(2),
    ]
}

/// This storage does not keep the term of the last removed entry, and returns 0.
pub fn keeps_no_term() -> Vec<Operation> {
    vec![
        append(&[(1, 1)]),
        // Without a snapshot, nothing can be removed.
        Operation::CreateSnapshot(1),
        Operation::Compact(1),
        Operation::Term(1),
    ]
}

/// This storage never exceeds a limit: if the first entry does not fit, it returns no entries.
pub fn takes_a_limit_at_its_word() -> Vec<Operation> {
    vec![
        append(&[(1, 1)]),
        Operation::Entries {
            range: 1..2,
            max_bytes: 1,
        },
    ]
}

/// On append, this storage skips only compacted entries, not all entries that the snapshot covers.
pub fn skips_too_little() -> Vec<Operation> {
    vec![
        append(&[(1, 1), (2, 1)]),
        Operation::CreateSnapshot(2),
        // Both entries are in the snapshot and still in the log. The correct storage skips the
        // next append.
        append(&[(1, 1)]),
        Operation::Term(2),
    ]
}
