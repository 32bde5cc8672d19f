//! An index of the log: which entries are in memory, and where in the files the others are.
//!
//! The memory use of this index depends mainly on the settings, and hardly at all on the length of
//! the log. The index stores three things: one file position per [`SPACING`] bytes of the log; the
//! first entry of each term; and the newest entries that fit into the cache.

use std::collections::{BTreeMap, VecDeque};
use std::ops::Range;

use raft_kernel::{Entry, EntryId, Index, Term};

/// The approximate distance between stored positions, in bytes. Reads start at one of them.
const SPACING: u64 = 64 << 10;

/// The position of a frame.
#[derive(Clone, Copy, Debug, PartialEq, Eq)]
pub(super) struct Place {
    pub(super) segment: u64,
    pub(super) offset: u64,
}

#[derive(Debug)]
pub(super) struct Positions {
    /// The entry that immediately precedes the log: the last compacted entry.
    before: EntryId,
    last: Index,
    /// The first entry of each term, in order.
    terms: Vec<EntryId>,
    /// The stored frame positions, in order, each with the index of the frame's first entry. The
    /// search for an entry starts at the last of these frames that begins at or before the wanted
    /// index.
    places: Vec<(Index, Place)>,
    /// The newest entries, up to the last one.
    cache: VecDeque<Entry>,
    cached_bytes: u64,
    cache_limit: u64,
    /// The end of the frames in each segment.
    pub(super) ends: BTreeMap<u64, u64>,
}

impl Positions {
    pub(super) fn new(before: EntryId, cache_limit: u64) -> Self {
        Positions {
            before,
            last: before.index,
            terms: Vec::new(),
            places: Vec::new(),
            cache: VecDeque::new(),
            cached_bytes: 0,
            cache_limit,
            ends: BTreeMap::new(),
        }
    }

    /// The entry that immediately precedes the log.
    pub(super) fn before(&self) -> EntryId {
        self.before
    }

    /// The index of the last entry, or the index just before the start of the log if it is empty.
    pub(super) fn last(&self) -> Index {
        self.last
    }

    /// The last entry or, if the log is empty, the entry that precedes the log.
    pub(super) fn last_id(&self) -> EntryId {
        EntryId {
            index: self.last,
            term: self.term(self.last).unwrap_or_default(),
        }
    }

    /// The term of an entry, if known.
    pub(super) fn term(&self, index: Index) -> Option<Term> {
        if index == self.before.index {
            return Some(self.before.term);
        }
        if index < self.before.index || index > self.last {
            return None;
        }
        let runs = self.terms.partition_point(|first| first.index <= index);
        self.terms.get(runs.checked_sub(1)?).map(|run| run.term)
    }

    /// Adds the entries of a frame. They follow the log, or replace its end.
    pub(super) fn append(&mut self, entries: &[Entry], place: Place) {
        let Some(first) = entries.first() else {
            return;
        };
        let replaces = first.index <= self.last;
        if replaces {
            self.cut_from(first.index);
        }
        let is_near = self.places.last().is_some_and(|(_, last)| {
            last.segment == place.segment && place.offset - last.offset < SPACING
        });
        // Always store the position of a frame that replaces entries. The replaced entries are
        // still in the file, before this frame, so a search for the new entries must start here.
        if replaces || !is_near {
            self.places.push((first.index, place));
        }
        for entry in entries {
            if self.terms.last().is_none_or(|run| run.term != entry.term) {
                self.terms.push(EntryId {
                    index: entry.index,
                    term: entry.term,
                });
            }
            self.last = entry.index;
        }
    }

    /// Removes the entries from `index` on.
    fn cut_from(&mut self, index: Index) {
        self.terms.retain(|run| run.index < index);
        let places = self.places.partition_point(|(first, _)| *first < index);
        self.places.truncate(places);
        while self.cache.back().is_some_and(|entry| entry.index >= index)
            && let Some(newest) = self.cache.pop_back()
        {
            self.cached_bytes -= newest.size();
        }
        self.last = index - 1;
    }

    /// Caches the entries that were just appended to the log.
    pub(super) fn remember(&mut self, entries: impl IntoIterator<Item = Entry>) {
        for entry in entries {
            self.cached_bytes += entry.size();
            self.cache.push_back(entry);
        }
        while self.cached_bytes > self.cache_limit
            && let Some(oldest) = self.cache.pop_front()
        {
            self.cached_bytes -= oldest.size();
        }
    }

    /// Removes the entries up to `before`. Their files are no longer used.
    pub(super) fn forget_to(&mut self, before: EntryId, first_segment: u64) {
        self.before = before;
        self.last = self.last.max(before.index);
        // Drop the terms that have no entries left. The oldest remaining term may have lost its
        // first entries, so it now begins with the first remaining entry.
        let ended = self
            .terms
            .partition_point(|run| run.index <= before.index + 1);
        self.terms.drain(..ended.saturating_sub(1));
        if let Some(run) = self.terms.first_mut() {
            run.index = run.index.max(before.index + 1);
        }
        self.places
            .retain(|(_, place)| place.segment >= first_segment);
        self.ends.retain(|segment, _| *segment >= first_segment);
        while self
            .cache
            .front()
            .is_some_and(|entry| entry.index <= before.index)
            && let Some(oldest) = self.cache.pop_front()
        {
            self.cached_bytes -= oldest.size();
        }
    }

    /// The index of the first cached entry, or the one after the last entry if the cache is empty.
    pub(super) fn first_cached(&self) -> Index {
        self.cache
            .front()
            .map_or(self.last + 1, |entry| entry.index)
    }

    /// The cached entries of `range`. The first entry of the range must be in the cache.
    pub(super) fn cached(&self, range: Range<Index>) -> impl Iterator<Item = &Entry> {
        let skipped = range.start.saturating_sub(self.first_cached());
        let length = range.end.saturating_sub(range.start);
        self.cache
            .iter()
            .skip(usize::try_from(skipped).unwrap_or(usize::MAX))
            .take(usize::try_from(length).unwrap_or(usize::MAX))
    }

    /// Where to start reading the files to find the entry at `index`.
    pub(super) fn search_from(&self, index: Index) -> Option<Place> {
        let places = self.places.partition_point(|(first, _)| *first <= index);
        self.places
            .get(places.checked_sub(1)?)
            .map(|(_, place)| *place)
    }

    /// The terms of the entries in `range`, each with the index of its first entry.
    pub(super) fn terms_of(&self, range: Range<Index>) -> Vec<EntryId> {
        let first = self.terms.partition_point(|run| run.index <= range.start);
        let end = self.terms.partition_point(|run| run.index < range.end);
        let runs = self.terms.get(first.saturating_sub(1)..end);
        runs.unwrap_or_default().to_vec()
    }
}

#[cfg(test)]
mod tests {
    use raft_kernel::Payload;

    use super::*;

    fn entries(range: Range<Index>, term: Term) -> Vec<Entry> {
        let entry = |index| Entry {
            term,
            index,
            payload: Payload::Empty,
        };
        range.map(entry).collect()
    }

    fn at(segment: u64, offset: u64) -> Place {
        Place { segment, offset }
    }

    #[test]
    fn a_search_begins_after_replaced_entries() {
        let mut log = Positions::new(EntryId::default(), 0);
        log.append(&entries(1..9, 1), at(1, 512));
        log.append(&entries(9..20, 1), at(1, 600));
        assert_eq!(
            log.search_from(12),
            Some(at(1, 512)),
            "a nearby position is used"
        );
        log.append(&entries(5..7, 2), at(1, 700));
        assert_eq!(log.last_id(), EntryId { index: 6, term: 2 });
        assert_eq!(log.search_from(4), Some(at(1, 512)));
        assert_eq!(log.search_from(5), Some(at(1, 700)));
        assert_eq!(log.terms_of(4..7).len(), 2);
        assert_eq!(log.terms_of(5..6), [EntryId { index: 5, term: 2 }]);
        assert_eq!(
            (log.term(4), log.term(5), log.term(7)),
            (Some(1), Some(2), None)
        );
    }

    #[test]
    fn the_term_before_the_first_entry_stays_known() {
        let mut log = Positions::new(EntryId::default(), 1 << 20);
        for (range, term, segment) in [(1..5, 1, 1), (5..9, 2, 2)] {
            log.append(&entries(range.clone(), term), at(segment, 512));
            log.remember(entries(range, term));
        }
        log.forget_to(EntryId { index: 4, term: 1 }, 2);
        assert_eq!(
            (log.term(3), log.term(4), log.term(5)),
            (None, Some(1), Some(2))
        );
        assert_eq!(log.first_cached(), 5);
        log.forget_to(EntryId { index: 6, term: 2 }, 2);
        assert_eq!(
            (log.term(5), log.term(6), log.term(7)),
            (None, Some(2), Some(2))
        );
        assert_eq!(log.cached(7..9).count(), 2);
    }

    #[test]
    fn the_cache_keeps_the_newest_entries_within_its_limit() {
        let size = entries(1..2, 1)[0].size();
        let mut log = Positions::new(EntryId::default(), 3 * size);
        log.append(&entries(1..9, 1), at(1, 512));
        log.remember(entries(1..9, 1));
        assert_eq!(log.first_cached(), 6);
        log.append(&entries(7..8, 2), at(1, 900));
        log.remember(entries(7..8, 2));
        let indexes: Vec<_> = log
            .cached(6..8)
            .map(|entry| (entry.index, entry.term))
            .collect();
        assert_eq!(indexes, [(6, 1), (7, 2)]);
    }
}
