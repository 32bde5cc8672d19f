//! Break: four wrong storages.
//!
//! The tests use the cases in `tools/lib/storage-cases`, not your crate.
//!
//! Each of them behaves like `MemoryStorage`, except for one bug that rarely shows up. For each,
//! find a few operations that expose it.
//!
//! The tests run your operations on two fresh storages, one correct and one buggy, and compare only
//! the results. An operation that changes the storage returns "done" or an error, so you need a
//! read to see its effect. The read operations are:
//!
//! - `Operation::Term(4)`
//! - `Operation::Entries { range: 4..7, max_bytes: u64::MAX }`
//!
//! These operations change the storage: `append(&[(1, 1), (2, 1)])` appends entries 1 and 2, both
//! of term 1. `Operation::CreateSnapshot(2)` and `Operation::Compact(2)` take an index.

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
    todo!("never_cuts_off: append entries, replace one, then read what?")
}

/// This storage does not keep the term of the last removed entry, and returns 0.
pub fn keeps_no_term() -> Vec<Operation> {
    todo!("keeps_no_term: make it remove entries, then read which term?")
}

/// This storage never exceeds a limit: if the first entry does not fit, it returns no entries.
pub fn takes_a_limit_at_its_word() -> Vec<Operation> {
    todo!("takes_a_limit_at_its_word: read which entries, and with which limit?")
}

/// On append, this storage skips only compacted entries, not all entries that the snapshot covers.
pub fn skips_too_little() -> Vec<Operation> {
    todo!("skips_too_little: when do the snapshot and the log overlap?")
}
