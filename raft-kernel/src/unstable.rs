//! The entries and the snapshot that are not durable yet, and the progress of their writes.
//!
//! An entry is *unstable* from the moment it is appended until its write is acknowledged. While the
//! caller is writing it, the entry is *in progress*. A snapshot received from the leader goes
//! through the same two states.

use crate::entry::{Entries, Entry, EntryId};
use crate::state::Snapshot;
use crate::tail::LogTail;
use crate::{Index, Term};

/// The entries and the snapshot that are not durable yet.
#[derive(Debug)]
pub(crate) struct Unstable {
    snapshot: Option<Snapshot>,
    snapshot_in_progress: bool,
    /// All unstable entries, and the latest durable ones.
    tail: LogTail,
    /// The index of the first unstable entry, or of the next entry if there is none.
    offset: Index,
    /// The index of the first entry whose write has not started.
    in_progress: Index,
}

impl Unstable {
    /// Creates a log without unstable entries. The next entry will have the index `offset`.
    pub(crate) fn new(offset: Index) -> Self {
        Unstable {
            snapshot: None,
            snapshot_in_progress: false,
            tail: LogTail::new(offset),
            offset,
            in_progress: offset,
        }
    }

    /// Returns the index of the first unstable entry, or of the next entry if there is none.
    pub(crate) fn offset(&self) -> Index {
        self.offset
    }

    /// If there is an unstable snapshot, returns the first index of the log: the index that follows
    /// the snapshot.
    pub(crate) fn first_index(&self) -> Option<Index> {
        self.snapshot.as_ref().map(|snapshot| snapshot.index + 1)
    }

    /// Returns the last index of the log.
    pub(crate) fn last_index(&self) -> Index {
        self.tail.next() - 1
    }

    /// Returns the last entry of the log if it is in memory or included in an unstable snapshot.
    pub(crate) fn last_id(&self) -> Option<EntryId> {
        self.tail.last_id().or_else(|| {
            self.snapshot.as_ref().map(|snapshot| EntryId {
                index: snapshot.index,
                term: snapshot.term,
            })
        })
    }

    /// Returns the last entry of the log if it is unstable.
    pub(crate) fn last_unstable(&self) -> Option<EntryId> {
        self.last_id().filter(|_| self.has_entries())
    }

    /// Returns the term at `index` if the entry is in memory or is the last entry of an unstable
    /// snapshot.
    #[inline]
    pub(crate) fn term(&self, index: Index) -> Option<Term> {
        if index >= self.tail.next() {
            return None;
        }
        if index == self.last_index() {
            // The most common case.
            return self.last_id().map(|last| last.term);
        }
        self.tail.term(index).or_else(|| {
            self.snapshot
                .as_ref()
                .filter(|snapshot| snapshot.index == index)
                .map(|snapshot| snapshot.term)
        })
    }

    /// Returns `true` if the entry at `index` is in memory, whether it is durable or not.
    pub(crate) fn covers(&self, index: Index) -> bool {
        self.tail.covers(index)
    }

    /// Returns the entries of `low..high` that fit in `max_bytes`, and always at least one entry.
    /// The first entry must be in memory.
    #[inline]
    pub(crate) fn slice(&mut self, low: Index, high: Index, max_bytes: u64) -> Entries {
        self.tail.slice(low, high, max_bytes)
    }

    /// Returns the entries whose write has not started.
    pub(crate) fn next_entries(&mut self) -> Entries {
        if self.has_next_entries() {
            self.slice(self.in_progress, self.tail.next(), u64::MAX)
        } else {
            Entries::default()
        }
    }

    /// Returns `true` if there are entries whose write has not started.
    pub(crate) fn has_next_entries(&self) -> bool {
        self.in_progress < self.tail.next()
    }

    /// Returns the snapshot if its write has not started.
    pub(crate) fn next_snapshot(&self) -> Option<&Snapshot> {
        self.snapshot
            .as_ref()
            .filter(|_| !self.snapshot_in_progress)
    }

    /// Returns `true` if there is an unstable snapshot.
    pub(crate) fn has_snapshot(&self) -> bool {
        self.snapshot.is_some()
    }

    /// Returns `true` if there are unstable entries.
    pub(crate) fn has_entries(&self) -> bool {
        self.offset < self.tail.next()
    }

    /// Records that the caller is writing everything that is unstable.
    pub(crate) fn accept_in_progress(&mut self) {
        self.in_progress = self.tail.next();
        self.snapshot_in_progress = self.snapshot.is_some();
    }

    /// Handles the acknowledgement of all entries up to `index`. `term` is the term that the entry
    /// at `index` had at the time of the write. Returns whether the acknowledgement is valid.
    ///
    /// The acknowledgement is not valid if the entry at `index` has been replaced since the write,
    /// or if that entry has already been acknowledged.
    // ANCHOR: stable_to
    pub(crate) fn stable_to(&mut self, index: Index, term: Term) -> bool {
        if index < self.offset || self.term(index) != Some(term) {
            return false;
        }
        self.offset = index + 1;
        self.in_progress = self.in_progress.max(self.offset);
        self.tail.mark_stored(self.offset);
        true
    }
    // ANCHOR_END: stable_to

    /// Removes durable entries from memory if there are too many. `applying` is the last entry that
    /// was handed out to be applied.
    #[inline]
    pub(crate) fn evict(&mut self, applying: Index) {
        self.tail.evict(applying);
    }

    /// Handles the acknowledgement of a snapshot. Returns the snapshot, unless a newer one has
    /// replaced it.
    pub(crate) fn stable_snapshot_to(&mut self, index: Index) -> Option<Snapshot> {
        let stored = self.snapshot.take_if(|snapshot| snapshot.index == index)?;
        self.snapshot_in_progress = false;
        Some(stored)
    }

    /// Replaces the whole log with `snapshot`.
    pub(crate) fn restore(&mut self, snapshot: Snapshot) {
        *self = Unstable::new(snapshot.index + 1);
        self.snapshot = Some(snapshot);
    }

    /// Appends an entry, which must follow the last one.
    pub(crate) fn push(&mut self, entry: Entry) {
        self.tail.push(entry);
    }

    /// Appends consecutive entries. Any existing entries at or after the first new index are
    /// removed.
    #[inline]
    pub(crate) fn truncate_and_append(&mut self, entries: Entries) {
        let Some(first) = entries.first().map(|entry| entry.index) else {
            return;
        };
        if first < self.tail.next() {
            self.tail.truncate(first, self.offset);
            // Entries that replace durable ones must be written again.
            self.offset = self.offset.min(first);
            self.in_progress = self.in_progress.min(first);
        }
        self.tail.append(entries);
    }
}

#[cfg(test)]
mod tests {
    use super::*;
    use crate::entry::Payload;

    fn entries(indexes: std::ops::RangeInclusive<Index>, term: Term) -> Entries {
        indexes
            .map(|index| Entry {
                term,
                index,
                payload: Payload::Empty,
            })
            .collect()
    }

    fn indexes(entries: &[Entry]) -> Vec<Index> {
        entries.iter().map(|entry| entry.index).collect()
    }

    #[test]
    fn an_entry_is_handed_out_for_writing_once() {
        let mut unstable = Unstable::new(5);
        unstable.truncate_and_append(entries(5..=6, 1));
        assert_eq!(indexes(&unstable.next_entries()), [5, 6]);
        unstable.accept_in_progress();
        assert!(!unstable.has_next_entries());
        unstable.truncate_and_append(entries(7..=7, 1));
        assert_eq!(indexes(&unstable.next_entries()), [7]);
    }

    #[test]
    fn an_entry_that_is_replaced_during_its_write_is_written_again() {
        let mut unstable = Unstable::new(5);
        unstable.truncate_and_append(entries(5..=7, 1));
        unstable.accept_in_progress();
        unstable.truncate_and_append(entries(6..=6, 2));
        assert_eq!(indexes(&unstable.next_entries()), [6]);
        assert_eq!(unstable.last_index(), 6);
    }

    #[test]
    fn a_replaced_stored_entry_is_written_again() {
        let mut unstable = Unstable::new(5);
        unstable.truncate_and_append(entries(3..=4, 2));
        assert_eq!(indexes(&unstable.next_entries()), [3, 4]);
        assert_eq!(unstable.offset(), 3);
    }

    /// Tests trap 3 in the table of known Raft bugs (`tests/claims/traps.rs`). `stable_to` prevents
    /// this bug by comparing terms.
    #[test]
    fn an_acknowledgement_of_an_overwritten_entry_does_not_count() {
        let mut unstable = Unstable::new(5);
        unstable.truncate_and_append(entries(5..=6, 1));
        unstable.accept_in_progress();
        unstable.truncate_and_append(entries(5..=6, 2));
        assert!(
            !unstable.stable_to(6, 1),
            "the entries of term 1 have been replaced"
        );
        assert_eq!(indexes(&unstable.next_entries()), [5, 6]);
        unstable.accept_in_progress();
        assert!(unstable.stable_to(6, 2));
        assert!(!unstable.has_entries());
    }

    #[test]
    fn a_snapshot_replaces_the_entries_until_it_is_stored() {
        let mut unstable = Unstable::new(5);
        unstable.truncate_and_append(entries(5..=6, 1));
        unstable.restore(Snapshot {
            index: 9,
            term: 3,
            ..Snapshot::default()
        });
        assert_eq!(
            (unstable.first_index(), unstable.last_index()),
            (Some(10), 9)
        );
        assert_eq!((unstable.term(9), unstable.term(6)), (Some(3), None));
        unstable.accept_in_progress();
        assert!(unstable.next_snapshot().is_none() && unstable.has_snapshot());
        assert_eq!(unstable.stable_snapshot_to(8), None);
        assert!(unstable.has_snapshot(), "snapshot 9 is still unstable");
        assert!(unstable.stable_snapshot_to(9).is_some());
        assert!(!unstable.has_snapshot());
    }
}
