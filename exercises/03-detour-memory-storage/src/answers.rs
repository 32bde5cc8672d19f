//! Write: the reading half of a storage.
//!
//! The tests use the cases in `tools/lib/storage-cases`, not your crate.
//!
//! A `Log` is what the engine reads: the dummy entry and the entries after it. Write its four
//! methods. They must return the same results as the engine's own `MemoryStorage`, errors included.
//! In the last test, a node runs on your log, becomes the leader and brings another node up to
//! date.
//!
//! An entry has `entry.index`, `entry.term` and `entry.size()`, its size in bytes.
//! `MemoryResult<T>` is a `Result` with a `StorageError`. You need two errors:
//! `StorageError::Compacted` means "no longer available", and `StorageError::Unavailable` means
//! "not yet available".

use std::ops::Range;

use raft_kernel::{Entry, EntryId, Index, MemoryResult, StorageError, Term};

/// The readable part of a storage.
#[derive(Clone, Debug)]
pub struct Log {
    /// The dummy entry: the `index` and the `term` of the last entry that was removed. Both are 0
    /// in a new log.
    pub dummy: EntryId,
    /// The entries after it, without gaps.
    pub entries: Vec<Entry>,
}

impl Log {
    /// The index of the first entry. If the log is empty, the index that the next entry will get.
    pub fn first_index(&self) -> Index {
        todo!("first_index: where the log starts, even if it is empty")
    }

    /// The index of the last entry, or of the dummy entry if the log is empty.
    pub fn last_index(&self) -> Index {
        todo!("last_index: where the log ends, even if it is empty")
    }

    /// The term at an index.
    pub fn term(&self, index: Index) -> MemoryResult<Term> {
        todo!("term: of an entry, of the dummy entry, or an error")
    }

    /// Returns as many entries in `range` as fit in `max_bytes`. The end of the range is exclusive:
    /// `4..7` means 4, 5 and 6.
    pub fn entries(&self, range: Range<Index>, max_bytes: u64) -> MemoryResult<Vec<Entry>> {
        todo!("entries: a range, as far as the limit allows, or an error")
    }
}
