//! The log of a node: the entries in storage, and those that are not persisted yet.
//!
//! ```text
//!               first_index   applied          applying       committed      last_index
//!               ↓                   ↓                 ↓               ↓               ↓
//! ┌─────────────┬───────────────────┬─────────────────┬───────────────┬───────────────┐
//! │  compacted  │      applied      │  being applied  │   committed   │  uncommitted  │
//! └─────────────┴───────────────────┴─────────────────┴───────────────┴───────────────┘
//! ```
//!
//! These positions never move back, except for `last_index`: uncommitted entries can be replaced by
//! those of another leader (paper, section 5.3). The diagram does not show durability: the entries
//! starting at `unstable.offset()` are not yet known to be durable.

use crate::entry::{Entries, Entry, EntryId};
use crate::error::Error;
use crate::state::Snapshot;
use crate::storage::{Storage, StorageError};
use crate::unstable::Unstable;
use crate::{Index, Term};

pub(crate) struct RaftLog<S> {
    storage: S,
    pub(crate) unstable: Unstable,
    /// The highest index known to be committed.
    committed: Index,
    /// The highest index that was handed out to be applied.
    applying: Index,
    /// The highest index that is known to be applied.
    applied: Index,
    max_applying_bytes: u64,
    /// The size of the entries that were handed out and are not applied yet.
    applying_bytes: u64,
    /// Whether handing out committed entries is paused until the state machine acknowledges earlier
    /// ones.
    applying_paused: bool,
}

/// Converts an error from storage. It is fatal: the node stops.
pub(crate) fn storage_failed<E: std::error::Error + Send + Sync + 'static>(
    error: StorageError<E>,
) -> Error {
    Error::Storage(Box::new(error))
}

/// Validates an index from storage, so that arithmetic on it cannot overflow.
fn in_range(index: Index, least: Index) -> Result<Index, Error> {
    if (least..=crate::MAX_INDEX + least).contains(&index) {
        Ok(index)
    } else {
        Err(Error::Invariant(
            "the storage's first or last index is out of range",
        ))
    }
}

impl<S: Storage> RaftLog<S> {
    pub(crate) fn new(storage: S, max_applying_bytes: u64) -> Result<Self, Error> {
        let first = storage.first_index().map_err(storage_failed)?;
        let last = storage.last_index().map_err(storage_failed)?;
        if first == 0 || last < first - 1 || last > crate::MAX_INDEX {
            return Err(Error::Invariant(
                "the storage's first and last index are inconsistent",
            ));
        }
        Ok(RaftLog {
            storage,
            unstable: Unstable::new(last + 1),
            // Compacted entries must have been applied, and therefore committed.
            committed: first - 1,
            applying: first - 1,
            applied: first - 1,
            max_applying_bytes,
            applying_bytes: 0,
            applying_paused: false,
        })
    }

    pub(crate) fn storage(&self) -> &S {
        &self.storage
    }

    pub(crate) fn committed(&self) -> Index {
        self.committed
    }

    pub(crate) fn applied(&self) -> Index {
        self.applied
    }

    pub(crate) fn first_index(&self) -> Result<Index, Error> {
        match self.unstable.first_index() {
            Some(first) => Ok(first),
            None => in_range(self.storage.first_index().map_err(storage_failed)?, 1),
        }
    }

    pub(crate) fn last_index(&self) -> Index {
        self.unstable.last_index()
    }

    pub(crate) fn last_id(&self) -> Result<EntryId, Error> {
        if let Some(last) = self.unstable.last_id() {
            return Ok(last);
        }
        let index = self.last_index();
        let term = self
            .term(index)?
            .ok_or(Error::Invariant("the last entry has no term"))?;
        Ok(EntryId { index, term })
    }

    /// Returns the last durable entry.
    pub(crate) fn stored_last_id(&self) -> Result<EntryId, Error> {
        let index = self.unstable.offset() - 1;
        let term = self
            .term(index)?
            .ok_or(Error::Invariant("the last stored entry has no term"))?;
        Ok(EntryId { index, term })
    }

    /// Returns the last entry that is known to be committed.
    pub(crate) fn committed_id(&self) -> Result<EntryId, Error> {
        let index = self.committed;
        let term = self
            .term(index)?
            .ok_or(Error::Invariant("the last committed entry has no term"))?;
        Ok(EntryId { index, term })
    }

    /// Returns the term of the entry at `index`, or `None` if the term is unknown. The term is
    /// unknown for indexes beyond the end of the log, and for most compacted entries.
    // Inlined so that the common case creates no `Result`.
    #[inline]
    pub(crate) fn term(&self, index: Index) -> Result<Option<Term>, Error> {
        match self.unstable.term(index) {
            Some(term) => Ok(Some(term)),
            None => self.stored_term(index),
        }
    }

    /// Like [`term`](Self::term), for an entry that is not in memory.
    #[inline(never)]
    fn stored_term(&self, index: Index) -> Result<Option<Term>, Error> {
        if index >= self.unstable.offset() || self.unstable.first_index().is_some() {
            return Ok(None);
        }
        match self.storage.term(index) {
            Ok(term) => Ok(Some(term)),
            Err(StorageError::Compacted | StorageError::Unavailable) => Ok(None),
            Err(error) => Err(storage_failed(error)),
        }
    }

    /// Returns `true` if the log is known to contain the entry. A compacted entry whose term is
    /// unknown never matches.
    #[inline]
    pub(crate) fn contains(&self, id: EntryId) -> Result<bool, Error> {
        Ok(self.term(id.index)? == Some(id.term))
    }

    /// Returns `true` if a log that ends with `last` is at least as up-to-date as this one (paper,
    /// section 5.4.1).
    // ANCHOR: up_to_date
    pub(crate) fn is_up_to_date(&self, last: EntryId) -> Result<bool, Error> {
        let own = self.last_id()?;
        Ok((last.term, last.index) >= (own.term, own.index))
    }
    // ANCHOR_END: up_to_date

    /// Returns the last entry at which this log might match another node's log. All that is known
    /// about the other log is that its entry at `index` has the term `term`. The returned term is 0
    /// if the returned entry is compacted or beyond the end of this log.
    ///
    /// Terms never decrease within a log, so no entry with a term greater than `term` can match.
    /// After a rejected append, both leader and follower use this fact to skip whole terms (paper,
    /// end of section 5.3):
    ///
    /// ```text
    /// index              1 2 3 4 5 6 7 8 9
    /// leader's terms     1 3 3 3 5 5 5 5 5
    /// follower's terms   1 1 1 1 2 2
    /// ```
    ///
    /// The leader sends an append whose preceding entry has index 9 and term 5. The follower
    /// rejects the append, and responds with the index and term of its last entry: 6 and 2. In the
    /// leader's log, entry 1 is the last one whose term is at most 2, so the leader continues
    /// there. If the response contained only the index, the leader would try the entries 6, 5, 4, 3
    /// and 2 first.
    #[cold]
    pub(crate) fn find_conflict_by_term(&self, index: Index, term: Term) -> Result<EntryId, Error> {
        if index > self.last_index() {
            return Ok(EntryId { index, term: 0 });
        }
        let oldest = self.first_index()? - 1;
        if index < oldest || self.term(oldest)?.is_none_or(|own| own > term) {
            return Ok(EntryId {
                index: index.min(oldest.saturating_sub(1)),
                term: 0,
            });
        }
        let (mut fits, mut beyond) = (oldest, index + 1);
        while beyond - fits > 1 {
            let middle = fits + (beyond - fits) / 2;
            match self.term(middle)? {
                Some(own) if own <= term => fits = middle,
                _ => beyond = middle,
            }
        }
        Ok(EntryId {
            index: fits,
            term: self.term(fits)?.unwrap_or(0),
        })
    }

    /// Appends an entry that this node created as the leader.
    pub(crate) fn push(&mut self, entry: Entry) {
        self.unstable.push(entry);
    }

    /// Appends entries. Any existing entries at or after the first new index are removed.
    #[inline]
    pub(crate) fn append(&mut self, entries: Entries) -> Result<(), Error> {
        if entries
            .first()
            .is_some_and(|first| first.index <= self.committed)
        {
            return Err(Error::Invariant("a committed entry would be overwritten"));
        }
        self.unstable.truncate_and_append(entries);
        Ok(())
    }

    /// Appends entries from a leader. Returns `false` if the log does not contain `prev`, the entry
    /// that precedes them.
    ///
    /// If the log already contains all of `entries`, the log does not change. In particular, any
    /// later entries are kept, because the message may be outdated (paper, section 5.3
    /// and figure 2, step 3).
    // ANCHOR: maybe_append
    pub(crate) fn maybe_append(&mut self, prev: EntryId, entries: Entries) -> Result<bool, Error> {
        if !self.contains(prev)? {
            return Ok(false);
        }
        if prev.index == self.last_index() {
            // The most common case: all entries are new, so there is nothing to compare.
            self.append(entries)?;
            return Ok(true);
        }
        // ANCHOR: overwrite
        for (place, entry) in entries.iter().enumerate() {
            if !self.contains(EntryId {
                index: entry.index,
                term: entry.term,
            })? {
                self.append(entries.slice(place..entries.len()))?;
                break;
            }
        }
        // ANCHOR_END: overwrite
        Ok(true)
    }
    // ANCHOR_END: maybe_append

    /// Advances the commit index.
    pub(crate) fn commit_to(&mut self, index: Index) -> Result<(), Error> {
        let last_index = self.last_index();
        if index > last_index {
            return Err(Error::LostEntries {
                committed: index,
                last_index,
            });
        }
        self.committed = self.committed.max(index);
        Ok(())
    }

    /// Returns the entries of `low..high` that fit in `max_bytes`, and always at least one entry.
    // Inlined so that the common case does not copy the entries out of a `Result`.
    #[inline]
    pub(crate) fn slice(
        &mut self,
        low: Index,
        high: Index,
        max_bytes: u64,
    ) -> Result<Entries, Error> {
        if low >= high {
            return Ok(Entries::default());
        }
        if self.unstable.covers(low) {
            return Ok(self.unstable.slice(low, high, max_bytes));
        }
        self.slice_from_storage(low, high, max_bytes)
    }

    /// Like [`slice`](Self::slice), for a range whose first entry is only in storage.
    #[cold]
    fn slice_from_storage(
        &mut self,
        low: Index,
        high: Index,
        max_bytes: u64,
    ) -> Result<Entries, Error> {
        let offset = self.unstable.offset();
        let stored_high = high.min(offset);
        let stored = self
            .storage
            .entries(low..stored_high, max_bytes)
            .map_err(storage_failed)?;
        if stored.is_empty() {
            // If an empty result were accepted, a caller that sends entries in batches would
            // request the same range forever.
            return Err(Error::Invariant("the storage returned no entries"));
        }
        let complete = stored.len() as Index == stored_high - low;
        let size = stored
            .iter()
            .fold(0_u64, |sum, entry| sum.saturating_add(entry.size()));
        if high <= offset || !complete || size >= max_bytes {
            return Ok(stored);
        }
        let room = max_bytes - size;
        let rest = self.unstable.slice(offset, high, room);
        // Only the first entry of the result may exceed the limit, and that entry is in `stored`.
        if rest.first().is_none_or(|entry| entry.size() > room) {
            return Ok(stored);
        }
        Ok(stored.iter().chain(rest.iter()).cloned().collect())
    }

    /// Returns the entries from `low` on, or `None` if they are compacted.
    #[inline]
    pub(crate) fn entries_from(
        &mut self,
        low: Index,
        max_bytes: u64,
    ) -> Result<Option<Entries>, Error> {
        if low < self.unstable.offset() && low < self.first_index()? {
            return Ok(None);
        }
        let high = self.last_index() + 1;
        match self.slice(low, high, max_bytes) {
            // Another thread can compact the log at any time, even after the check above.
            Err(error) if Self::is_compacted(&error) => Ok(None),
            entries => entries.map(Some),
        }
    }

    /// Returns `true` if the entries could not be read because they are compacted.
    fn is_compacted(error: &Error) -> bool {
        let Error::Storage(cause) = error else {
            return false;
        };
        let cause = cause.downcast_ref::<StorageError<S::Error>>();
        matches!(cause, Some(StorageError::Compacted))
    }

    /// Returns the latest snapshot, or `None` while one is being created.
    pub(crate) fn snapshot(&self) -> Result<Option<Snapshot>, Error> {
        match self.storage.snapshot() {
            Ok(snapshot) => Ok(Some(snapshot)),
            Err(StorageError::SnapshotTemporarilyUnavailable) => Ok(None),
            Err(error) => Err(storage_failed(error)),
        }
    }

    /// Replaces the whole log with `snapshot`.
    pub(crate) fn restore(&mut self, snapshot: Snapshot) {
        self.committed = snapshot.index;
        self.unstable.restore(snapshot);
    }

    /// Handles an acknowledgement from storage. Returns `false` if the acknowledgement is stale.
    pub(crate) fn stable_to(&mut self, id: EntryId) -> bool {
        let counts = self.unstable.stable_to(id.index, id.term);
        self.unstable.evict(self.applying);
        counts
    }

    /// Returns the last entry that may be applied. It must be committed, and with asynchronous
    /// writes it must also be durable.
    // ANCHOR: appliable
    fn appliable(&self, allow_unstable: bool) -> Index {
        if allow_unstable {
            self.committed
        } else {
            self.committed.min(self.unstable.offset() - 1)
        }
    }
    // ANCHOR_END: appliable

    /// Returns `true` if there are committed entries to hand out.
    // ANCHOR: has_next_committed
    pub(crate) fn has_next_committed(&self, allow_unstable: bool) -> bool {
        // A pending snapshot must be applied before the entries that follow it.
        !self.unstable.has_snapshot()
            && !self.applying_paused
            && self.applying < self.appliable(allow_unstable)
    }
    // ANCHOR_END: has_next_committed

    /// Returns the next committed entries to apply.
    #[inline]
    pub(crate) fn next_committed(&mut self, allow_unstable: bool) -> Result<Entries, Error> {
        if !self.has_next_committed(allow_unstable) {
            return Ok(Entries::default());
        }
        let room = self.max_applying_bytes.saturating_sub(self.applying_bytes);
        self.slice(self.applying + 1, self.appliable(allow_unstable) + 1, room)
    }

    /// Records that the entries up to `last`, with a total size of `bytes`, were handed out.
    pub(crate) fn accept_applying(&mut self, last: Index, bytes: u64, allow_unstable: bool) {
        self.applying = self.applying.max(last);
        self.applying_bytes = self.applying_bytes.saturating_add(bytes);
        self.applying_paused =
            self.applying_bytes >= self.max_applying_bytes || last < self.appliable(allow_unstable);
        self.unstable.evict(self.applying);
    }

    /// Records that the entries up to `index`, with a total size of `bytes`, were applied.
    pub(crate) fn applied_to(&mut self, index: Index, bytes: u64) -> Result<(), Error> {
        if index > self.committed {
            return Err(Error::Invariant("applied index exceeds commit index"));
        }
        self.applied = self.applied.max(index);
        self.applying = self.applying.max(self.applied);
        self.applying_bytes = self.applying_bytes.saturating_sub(bytes);
        // If nothing else is being applied, one entry is always handed out, even with a limit of 0.
        self.applying_paused =
            self.applying_bytes > 0 && self.applying_bytes >= self.max_applying_bytes;
        Ok(())
    }

    /// Returns `true` if a committed configuration change has not been applied yet.
    pub(crate) fn has_unapplied_conf_change(&mut self) -> Result<bool, Error> {
        let change = self.next_conf_change(self.applied + 1, self.committed)?;
        Ok(change.is_some())
    }

    /// Returns the index of the first configuration change in `low..=high`. Skips compacted
    /// entries.
    pub(crate) fn next_conf_change(
        &mut self,
        low: Index,
        high: Index,
    ) -> Result<Option<Index>, Error> {
        const PAGE: u64 = 1 << 20;
        let mut low = low.max(self.first_index()?);
        while low <= high {
            let page = match self.slice(low, high + 1, PAGE) {
                // Another thread has compacted these entries in the meantime.
                Err(error) if Self::is_compacted(&error) => {
                    low = self.first_index()?.max(low + 1);
                    continue;
                }
                page => page?,
            };
            if let Some(change) = page.iter().find(|entry| entry.conf_change().is_some()) {
                return Ok(Some(change.index));
            }
            low += (page.len() as Index).max(1);
        }
        Ok(None)
    }
}

#[cfg(test)]
mod tests {
    use super::*;
    use crate::entry::Payload;
    use crate::memory_storage::MemoryStorage;

    fn log_with_terms(terms: &[Term]) -> RaftLog<MemoryStorage> {
        let mut log = RaftLog::new(MemoryStorage::new(), u64::MAX).unwrap();
        for (&term, index) in terms.iter().zip(1..) {
            log.push(Entry {
                term,
                index,
                payload: Payload::Empty,
            });
        }
        log
    }

    /// The example in the documentation of `find_conflict_by_term`.
    #[test]
    fn a_rejected_append_skips_whole_terms() {
        let leader = log_with_terms(&[1, 3, 3, 3, 5, 5, 5, 5, 5]);
        let follower = log_with_terms(&[1, 1, 1, 1, 2, 2]);
        let hint = follower.find_conflict_by_term(6, 5).unwrap();
        assert_eq!((hint.index, hint.term), (6, 2));
        let next = leader.find_conflict_by_term(hint.index, hint.term).unwrap();
        assert_eq!((next.index, next.term), (1, 1));
    }
}
