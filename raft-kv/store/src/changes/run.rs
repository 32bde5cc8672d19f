//! Runs: sorted lists of the changes that are in the file, but not yet in its index.
//!
//! Indexing a change rewrites a page of the index, so it is cheaper to index many changes at once.
//! A run lets them wait in little memory, because it omits their values. It never changes, so
//! readers need no lock.

use std::ops::Bound;

use bytes::Bytes;

use crate::api::{KeyValue, Keys, LeaseId, Revision};
use crate::changes::filter::Filter;
use crate::changes::layer::{Layer, Place};
use crate::memory::Memory;

/// A run is full when the keys and values of its changes have this many bytes. Opening a store
/// reads these changes again.
const MAX_CHANGED_BYTES: usize = 32 << 20;

/// A change, without its key and its value.
#[derive(Clone, Copy, Debug)]
pub(crate) struct Entry {
    /// Where the key is in [`Run::keys`].
    key_start: usize,
    key_end: usize,
    pub(crate) revision: Revision,
    pub(crate) position: u32,
    pub(crate) is_delete: bool,
    pub(crate) create_revision: Revision,
    pub(crate) version: i64,
    pub(crate) lease: LeaseId,
    /// The lease of the key before this change, or 0.
    pub(crate) old_lease: LeaseId,
}

impl Entry {
    pub(crate) fn place(&self) -> Place {
        (self.revision, self.position)
    }

    /// The state of `key` after this change, with an empty value. `None` after a deletion.
    pub(crate) fn without_value(&self, key: Bytes) -> Option<KeyValue> {
        (!self.is_delete).then(|| KeyValue {
            key,
            create_revision: self.create_revision,
            mod_revision: self.revision,
            version: self.version,
            value: Bytes::new(),
            lease: self.lease,
        })
    }

    fn key<'k>(&self, keys: &'k [u8]) -> &'k [u8] {
        &keys[self.key_start..self.key_end]
    }
}

/// A key, and its changes, the oldest first. There is at least one.
pub(crate) type Versions<'r> = (&'r [u8], &'r [Entry]);

/// All changes between two points of the history.
#[derive(Debug, Default)]
pub(crate) struct Run {
    keys: Vec<u8>,
    /// Sorted by key, and then by revision.
    entries: Vec<Entry>,
    filter: Filter,
    /// The first and the last revision.
    span: Option<(Revision, Revision)>,
    /// The size of the changed keys and values.
    pub(crate) bytes: usize,
}

/// Collects the changes for a run. Those of the same key must come in the order of their revisions.
#[derive(Default)]
pub(crate) struct RunBuilder(Run);

impl RunBuilder {
    /// Adds a change. `kv` is `None` for a deletion.
    pub(crate) fn add(&mut self, place: Place, key: &[u8], kv: Option<&KeyValue>, old: LeaseId) {
        let run = &mut self.0;
        let number = |field: fn(&KeyValue) -> i64| kv.map_or(0, field);
        run.entries.push(Entry {
            key_start: run.keys.len(),
            key_end: run.keys.len() + key.len(),
            revision: place.0,
            position: place.1,
            is_delete: kv.is_none(),
            create_revision: number(|kv| kv.create_revision),
            version: number(|kv| kv.version),
            lease: number(|kv| kv.lease),
            old_lease: old,
        });
        run.keys.extend_from_slice(key);
        run.filter.add(key);
        run.bytes += key.len() + kv.map_or(0, |kv| kv.value.len());
        let (first, last) = run.span.unwrap_or((place.0, place.0));
        run.span = Some((first.min(place.0), last.max(place.0)));
    }

    pub(crate) fn finish(self) -> Run {
        let mut run = self.0;
        let keys = &run.keys;
        run.entries.sort_by(|a, b| a.key(keys).cmp(b.key(keys)));
        run.entries.shrink_to_fit();
        run.keys.shrink_to_fit();
        run
    }
}

impl Run {
    pub(crate) fn of(layer: &Layer) -> Run {
        let mut run = RunBuilder::default();
        for (key, versions) in &layer.keys {
            for version in versions {
                run.add(version.place, key, version.kv.as_deref(), version.old_lease);
            }
        }
        run.finish()
    }

    /// Returns a run with the changes of this one, and those of the `newer` one that follows it.
    pub(crate) fn merge(&self, newer: &Run) -> Run {
        let mut entries = Vec::with_capacity(self.entries.len() + newer.entries.len());
        let mut older = &self.entries[..];
        for (key, versions) in newer.versions() {
            let before = older.partition_point(|entry| entry.key(&self.keys) <= key);
            entries.extend_from_slice(&older[..before]);
            older = &older[before..];
            entries.extend(versions.iter().map(|entry| Entry {
                key_start: self.keys.len() + entry.key_start,
                key_end: self.keys.len() + entry.key_end,
                ..*entry
            }));
        }
        entries.extend_from_slice(older);
        let spans = self.span.into_iter().chain(newer.span);
        Run {
            keys: [&self.keys[..], &newer.keys].concat(),
            entries,
            filter: self.filter.union(&newer.filter),
            span: spans.reduce(|(first, _), (_, last)| (first, last)),
            bytes: self.bytes + newer.bytes,
        }
    }

    /// The last revision, unless the run is empty.
    pub(crate) fn end(&self) -> Option<Revision> {
        self.span.map(|(_, last)| last)
    }

    /// Whether this run has the changes of `revision`.
    pub(crate) fn has_revision(&self, revision: Revision) -> bool {
        self.span
            .is_some_and(|(first, last)| (first..=last).contains(&revision))
    }

    /// Whether it is time to index this run.
    pub(crate) fn is_full(&self, memory: &Memory) -> bool {
        let revisions = self
            .span
            .map_or(0, |(first, last)| last.abs_diff(first) + 1);
        revisions >= memory.run_revisions as u64
            || self.keys.len() + size_of_val(&self.entries[..]) >= memory.run_bytes
            || self.bytes >= MAX_CHANGED_BYTES
    }

    /// Returns the newest change to a key up to revision `at`, if this run has one.
    pub(crate) fn get(&self, key: &[u8], at: Revision) -> Option<&Entry> {
        if !self.filter.may_contain(key) {
            return None;
        }
        let is_before = |entry: &Entry| (entry.key(&self.keys), entry.revision) <= (key, at);
        let before = &self.entries[..self.entries.partition_point(is_before)];
        before.last().filter(|entry| entry.key(&self.keys) == key)
    }

    /// Returns the newest change, up to revision `at`, to each key in a range. Omits keys that have
    /// no such change in this run.
    pub(crate) fn range<'r>(
        &'r self,
        keys: &'r Keys,
        at: Revision,
    ) -> impl Iterator<Item = (&'r [u8], &'r Entry)> {
        let all = self.versions_from(Bound::Included(&keys.key));
        all.take_while(|(key, _)| keys.contains(key))
            .filter_map(move |(key, versions)| {
                let end = versions.partition_point(|entry| entry.revision <= at);
                Some((key, versions[..end].last()?))
            })
    }

    /// All keys, in byte order.
    pub(crate) fn versions(&self) -> impl Iterator<Item = Versions<'_>> + Clone {
        self.versions_from(Bound::Unbounded)
    }

    /// The keys from `start` on, in byte order.
    pub(crate) fn versions_from(
        &self,
        start: Bound<&[u8]>,
    ) -> impl Iterator<Item = Versions<'_>> + Clone + use<'_> {
        let skipped = self.entries.partition_point(|entry| match start {
            Bound::Included(start) => entry.key(&self.keys) < start,
            Bound::Excluded(start) => entry.key(&self.keys) <= start,
            Bound::Unbounded => false,
        });
        let mut rest = &self.entries[skipped..];
        std::iter::from_fn(move || {
            let key = rest.first()?.key(&self.keys);
            let is_same = |entry: &Entry| entry.key(&self.keys) == key;
            // Most keys have one change, but a single key may have all of them.
            let count = match rest.get(1) {
                Some(next) if is_same(next) => rest.partition_point(is_same),
                _ => 1,
            };
            Some((key, rest.split_off(..count)?))
        })
    }
}

#[cfg(test)]
mod tests {
    use proptest::prelude::*;

    use super::*;

    /// A run with one change to each of `keys`, from revision `first` on.
    fn run(keys: &[Vec<u8>], first: usize) -> Run {
        let mut run = RunBuilder::default();
        for (revision, key) in (0..).skip(first).zip(keys) {
            run.add((revision, 0), key, None, 0);
        }
        run.finish()
    }

    proptest! {
        #[test]
        fn merged_runs_find_the_newest_change_at_each_revision(
            keys in prop::collection::vec(prop::collection::vec(0_u8..3, 1..3), 1..30),
            split: prop::sample::Index,
        ) {
            let (older, newer) = keys.split_at(split.index(keys.len() + 1));
            let merged = run(older, 0).merge(&run(newer, older.len()));
            let mut newest = std::collections::BTreeMap::new();
            for (at, key) in (0..).zip(&keys) {
                newest.insert(&key[..], at);
                for key in &keys {
                    let found = merged.get(key, at).map(|entry| entry.revision);
                    prop_assert_eq!(found, newest.get(&key[..]).copied());
                }
                let all = Keys::all();
                let found = merged.range(&all, at).map(|(key, entry)| (key, entry.revision));
                prop_assert!(found.eq(newest.clone()));
            }
            prop_assert_eq!(merged.end(), newest.into_values().max());
        }
    }
}
