//! Layers: batches of recent changes, which stay in memory until they are written to the file.

use std::collections::BTreeMap;
use std::ops::Bound;
use std::sync::Arc;

use bytes::Bytes;

use crate::api::{Event, KeyValue, Keys, LeaseId, Revision};
use crate::memory::Memory;

/// About how many bytes of a layer a change takes, apart from its key and its values.
const OVERHEAD: usize = size_of::<Event>() + size_of::<Version>() + size_of::<KeyValue>() + 152;

/// The maximum total size of the previous values kept for one revision, in bytes. A single command
/// may delete all keys, and their values may not fit in memory at once.
const MAX_PREVIOUS_IN_REVISION: usize = 64 << 20;

/// Decides which changes of a revision keep their previous values. The result depends only on the
/// values that it is given, and on their order.
#[derive(Clone, Copy, Debug)]
pub(crate) struct Previous {
    bytes: usize,
    limit: usize,
}

impl Default for Previous {
    fn default() -> Self {
        Previous::within(MAX_PREVIOUS_IN_REVISION)
    }
}

impl Previous {
    pub(crate) fn within(limit: usize) -> Self {
        Previous { bytes: 0, limit }
    }

    /// Takes the state of a key before a change, and adds the size of its value to the total for
    /// this revision. Returns `kv`, or `None` if the total now exceeds the limit.
    pub(crate) fn keep(&mut self, kv: KeyValue) -> Option<KeyValue> {
        self.bytes = self.bytes.saturating_add(kv.value.len());
        self.has_room().then_some(kv)
    }

    /// Whether [`keep`](Previous::keep) may still accept a value.
    pub(crate) fn has_room(self) -> bool {
        self.bytes <= self.limit
    }
}

/// The changes of one revision, in the order of the operations that made them.
#[derive(Clone, Debug, PartialEq, Eq)]
pub struct Changes {
    /// The revision that the changes created.
    pub revision: Revision,
    /// One event for each change. A transaction may both put and delete a key.
    pub events: Vec<Event>,
}

/// The location of a change in the file: its revision, and its position among the changes of the
/// revision.
pub(crate) type Place = (Revision, u32);

/// The state of a key after a revision.
#[derive(Debug)]
pub(crate) struct Version {
    pub(crate) place: Place,
    /// `None` after a deletion. It is boxed, because one command can delete millions of keys.
    pub(crate) kv: Option<Box<KeyValue>>,
    /// The lease of the key before this change, or 0.
    pub(crate) old_lease: LeaseId,
}

impl Version {
    pub(crate) fn kv(&self) -> Option<KeyValue> {
        self.kv.as_deref().cloned()
    }
}

/// A change to the set of leases.
#[derive(Clone, Copy, Debug)]
pub(crate) enum LeaseChange {
    Grant(LeaseId, i64),
    Revoke(LeaseId),
}

/// All changes between two points of the history.
#[derive(Debug, Default)]
pub(crate) struct Layer {
    /// All versions of each changed key, the oldest first.
    pub(crate) keys: BTreeMap<Bytes, Vec<Version>>,
    /// The same changes as in `keys`, by revision.
    pub(crate) changes: Vec<Arc<Changes>>,
    /// The size of the changed keys and values.
    pub(crate) bytes: usize,
    /// The rest of the memory that the changes take, including their previous values, in bytes.
    other_bytes: usize,
}

impl Layer {
    /// Adds a version of a key. The version must be newer than the key's other versions.
    pub(crate) fn write(&mut self, key: &Bytes, version: Version) {
        self.bytes += key.len() + version.kv.as_ref().map_or(0, |kv| kv.value.len());
        match self.keys.get_mut(key) {
            Some(versions) => versions.push(version),
            None => _ = self.keys.insert(key.clone(), vec![version]),
        }
    }

    /// Takes back the newest version of a key, before its revision has ended.
    pub(crate) fn undo(&mut self, key: &[u8]) {
        let Some(versions) = self.keys.get_mut(key) else {
            return;
        };
        let kv = versions.pop().and_then(|version| version.kv);
        self.bytes -= key.len() + kv.map_or(0, |kv| kv.value.len());
        if versions.is_empty() {
            self.keys.remove(key);
        }
    }

    /// Adds the changes of a revision, after [`write`](Layer::write) has added their versions.
    pub(crate) fn end_revision(&mut self, changes: Changes) {
        let previous = changes.events.iter().filter_map(|it| it.prev_kv.as_ref());
        self.other_bytes += previous.map(|kv| kv.value.len()).sum::<usize>();
        self.other_bytes += changes.events.len() * OVERHEAD;
        self.changes.push(Arc::new(changes));
    }

    /// Whether new changes should go to another layer.
    pub(crate) fn is_full(&self, memory: &Memory) -> bool {
        self.changes.len() >= memory.layer_revisions
            || self.bytes + self.other_bytes >= memory.layer_bytes
    }

    /// The last revision, unless the layer is empty.
    pub(crate) fn end(&self) -> Option<Revision> {
        self.changes.last().map(|last| last.revision)
    }

    /// The changes from a revision on.
    pub(crate) fn changes_from(&self, revision: Revision) -> &[Arc<Changes>] {
        let before = |changes: &Arc<Changes>| changes.revision < revision;
        &self.changes[self.changes.partition_point(before)..]
    }

    /// Returns the newest version of a key up to revision `at`, if this layer has one.
    pub(crate) fn get(&self, key: &[u8], at: Revision) -> Option<&Version> {
        last(self.keys.get(key)?, at)
    }

    /// Returns the newest version, up to revision `at`, of each key in a range. Omits keys that
    /// have no such version in this layer.
    pub(crate) fn range(
        &self,
        keys: &Keys,
        at: Revision,
    ) -> impl Iterator<Item = (&Bytes, &Version)> {
        let range = self.keys.range::<[u8], _>(keys.bounds());
        range.filter_map(move |(key, versions)| Some((key, last(versions, at)?)))
    }
}

fn last(versions: &[Version], at: Revision) -> Option<&Version> {
    let newest = versions.last().filter(|version| version.place.0 <= at);
    newest.or_else(|| {
        let end = versions.partition_point(|version| version.place.0 <= at);
        versions[..end].last()
    })
}

impl Keys {
    /// Returns the bounds for a range query on an ordered map. The start never exceeds the end.
    pub(crate) fn bounds(&self) -> (Bound<&[u8]>, Bound<&[u8]>) {
        let key = &self.key[..];
        let end = match &self.end[..] {
            [] => Bound::Included(key),
            [0] => Bound::Unbounded,
            end => Bound::Excluded(end.max(key)),
        };
        (Bound::Included(key), end)
    }

    /// Whether this is a single key and not a range.
    pub(crate) fn is_one(&self) -> bool {
        self.end.is_empty()
    }
}

#[cfg(test)]
mod tests {
    use super::*;

    #[test]
    fn deleted_values_fill_a_layer_too() {
        let value = Bytes::from(vec![0; 1 << 20]);
        let mut layer = Layer::default();
        let mut deleted = 0;
        while !layer.is_full(&Memory::new(1 << 30)) {
            deleted += 1;
            let prev_kv = KeyValue {
                value: value.clone(),
                ..KeyValue::default()
            };
            let event = Event {
                kv: KeyValue::default(),
                prev_kv: Some(prev_kv),
                is_delete: true,
            };
            layer.end_revision(Changes {
                revision: deleted,
                events: vec![event],
            });
        }
        assert_eq!(deleted, 4);
    }
}
