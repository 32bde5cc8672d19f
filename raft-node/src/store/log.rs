//! Storage of the log.

use std::ops::Range;

use raft_kernel::{Entry, EntryId, Index, Term};

use super::StoreError;
use crate::disk::Directory;
use crate::wal::{Wal, WalReader};

/// Stores the entries of the log.
///
/// After an error, a node makes no further calls, unless [`compact`](LogStore::compact) or
/// [`shrink`](LogStore::shrink) found the [disk full](StoreError::is_storage_full).
pub trait LogStore: Send + 'static {
    /// Reads the log while it is being written.
    type Reader: LogReader;

    /// Returns a reader. It sees all synced entries.
    fn reader(&self) -> Self::Reader;

    /// Appends consecutive entries. The first may replace an existing entry, which also removes all
    /// entries after it. The new entries need not be durable before [`sync`](LogStore::sync).
    ///
    /// A crash must leave the log as it was before this call or after some of the new entries. It
    /// must never leave a gap, or a removed entry after a new one.
    fn append(&mut self, entries: &[Entry]) -> Result<(), StoreError>;

    /// The highest recorded commit index.
    fn commit(&self) -> Index;

    /// Records a commit index. It need not be durable before the next [`sync`](LogStore::sync).
    ///
    /// It must not become durable before the entries that were appended earlier. Otherwise, a crash
    /// could leave it pointing at old entries that they were to replace, which the node would then
    /// apply. One atomic write for both is the simplest way to ensure that.
    fn set_commit(&mut self, commit: Index);

    /// Returns once everything appended and recorded would survive a power failure.
    fn sync(&mut self) -> Result<(), StoreError>;

    /// Removes all entries, and returns once this is durable. The log then continues after the
    /// entry `last`, which is covered by a durable snapshot.
    fn begin_after(&mut self, last: EntryId) -> Result<(), StoreError>;

    /// Frees the space of the entries up to `index`. These entries are already covered by a
    /// snapshot, or by the state machine's own files. Some of them may be kept if that is more
    /// efficient.
    fn compact(&mut self, index: Index) -> Result<(), StoreError>;

    /// Frees the space of the oldest entries, until the log takes about `bytes` bytes or less.
    /// Keeps all entries after `index`, because only the others are covered by a durable state.
    ///
    /// By default, this does nothing, so only the number of entries is limited.
    fn shrink(&mut self, index: Index, bytes: u64) -> Result<(), StoreError> {
        let _ = (index, bytes);
        Ok(())
    }
}

/// Reads a log. Clones read the same log.
pub trait LogReader: Clone + Send + 'static {
    /// The index and the term of the entry that immediately precedes the log. Both are 0 if the log
    /// starts at index 1.
    fn before_first(&self) -> EntryId;

    /// The index of the last entry. For an empty log, this is the index just before its start.
    fn last_index(&self) -> Index;

    /// The term at `index`, if that index is in the log or immediately precedes the log.
    fn term(&self, index: Index) -> Option<Term>;

    /// Returns the entries of `range` that fit in `max_bytes`, and always at least one entry.
    /// Returns `None` if the range is not entirely in the log.
    fn entries(
        &self,
        range: Range<Index>,
        max_bytes: u64,
    ) -> Result<Option<Vec<Entry>>, StoreError>;
}

impl<D: Directory> LogStore for Wal<D> {
    type Reader = WalReader<D>;

    fn reader(&self) -> WalReader<D> {
        Wal::reader(self)
    }

    fn append(&mut self, entries: &[Entry]) -> Result<(), StoreError> {
        Ok(Wal::append(self, entries)?)
    }

    fn commit(&self) -> Index {
        Wal::commit(self)
    }

    fn set_commit(&mut self, commit: Index) {
        Wal::set_commit(self, commit);
    }

    fn sync(&mut self) -> Result<(), StoreError> {
        Ok(Wal::sync(self)?)
    }

    fn begin_after(&mut self, last: EntryId) -> Result<(), StoreError> {
        Ok(Wal::begin_after(self, last)?)
    }

    fn compact(&mut self, index: Index) -> Result<(), StoreError> {
        Ok(Wal::compact(self, index)?)
    }

    fn shrink(&mut self, index: Index, bytes: u64) -> Result<(), StoreError> {
        Ok(Wal::shrink(self, index, bytes)?)
    }
}

impl<D: Directory> LogReader for WalReader<D> {
    fn before_first(&self) -> EntryId {
        WalReader::before_first(self)
    }

    fn last_index(&self) -> Index {
        WalReader::last_index(self)
    }

    fn term(&self, index: Index) -> Option<Term> {
        WalReader::term(self, index)
    }

    fn entries(
        &self,
        range: Range<Index>,
        max_bytes: u64,
    ) -> Result<Option<Vec<Entry>>, StoreError> {
        Ok(WalReader::entries(self, range, max_bytes)?)
    }
}
