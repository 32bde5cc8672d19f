//! Storage operations as values, so that a test can generate them.

use std::ops::Range;

use raft_kernel::{
    ConfState, Entries, Entry, Index, MemoryResult, MemoryStorage, Snapshot, Storage, Term,
};

/// One call to a storage.
#[derive(Clone, Debug, PartialEq, Eq)]
pub(super) enum Operation {
    /// Appends entries. The loop does this with `ready.append.entries`.
    Append(Vec<Entry>),
    /// Installs a leader's snapshot. The loop does this with `ready.append.snapshot`.
    ApplySnapshot(Snapshot),
    /// Creates a snapshot of the node's own state machine, up to and including this index.
    CreateSnapshot(Index),
    /// Removes the entries up to and including this index.
    Compact(Index),
    /// Reads the term at this index.
    Term(Index),
    /// Reads entries.
    Entries {
        /// The indexes to read.
        range: Range<Index>,
        /// The maximum total size of the entries in bytes. The first entry is returned even if it
        /// is larger.
        max_bytes: u64,
    },
}

/// The result of a successful operation.
#[derive(Clone, Debug, PartialEq, Eq)]
pub(super) enum Answer {
    /// The operation wrote to the storage. It returns no value.
    Done,
    /// The requested term.
    Term(Term),
    /// The requested entries.
    Entries(Entries),
}

impl Operation {
    /// Runs the operation on `storage`.
    ///
    /// # Errors
    /// The storage's own error. An error leaves the storage unchanged.
    pub(super) fn run(&self, storage: &MemoryStorage) -> MemoryResult<Answer> {
        match self {
            Operation::Append(entries) => storage.append(entries)?,
            Operation::ApplySnapshot(snapshot) => storage.apply_snapshot(snapshot.clone())?,
            Operation::CreateSnapshot(index) => {
                storage.create_snapshot(*index, ConfState::default(), "the state")?;
            }
            Operation::Compact(index) => storage.compact(*index)?,
            Operation::Term(index) => return storage.term(*index).map(Answer::Term),
            Operation::Entries { range, max_bytes } => {
                return storage
                    .entries(range.clone(), *max_bytes)
                    .map(Answer::Entries);
            }
        }
        Ok(Answer::Done)
    }
}
