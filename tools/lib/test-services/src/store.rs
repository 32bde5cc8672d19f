//! The small store: revisions, ranges and transactions in one map.
//!
//! It leaves out compaction, leases and every limit. All changes stay in memory forever.

use std::collections::BTreeMap;

use bytes::Bytes;
use raft_node::StateMachine;
use serde::{Deserialize, Serialize};

/// The number of one state of the whole store.
pub type Revision = i64;

/// The state of a key after one change.
#[derive(Clone, Debug, Default, PartialEq, Serialize, Deserialize)]
pub struct KeyValue {
    /// The key.
    pub key: Bytes,
    /// Its value.
    pub value: Bytes,
    /// The revision that created the key.
    pub create_revision: Revision,
    /// The revision of this change.
    pub mod_revision: Revision,
    /// The number of writes since the key was created. 0 marks a deletion.
    pub version: i64,
}

/// A range of keys, in byte order.
#[derive(Clone, Debug, Serialize, Deserialize)]
pub struct Keys {
    /// The first key in the range.
    pub start: Bytes,
    /// The first key after the range, or `None` if the range has no end.
    pub end: Option<Bytes>,
}

impl Keys {
    /// The range that contains only `key`.
    pub fn one(key: &[u8]) -> Self {
        Keys {
            start: Bytes::copy_from_slice(key),
            end: Some([key, &[0]].concat().into()),
        }
    }

    /// The range of all keys that begin with `prefix`.
    pub fn prefix(prefix: &[u8]) -> Self {
        let last = prefix.iter().rposition(|&byte| byte < 255);
        Keys {
            start: Bytes::copy_from_slice(prefix),
            end: last.map(|at| [&prefix[..at], &[prefix[at] + 1]].concat().into()),
        }
    }
}

/// Something that the store can do.
#[derive(Clone, Debug, Serialize, Deserialize)]
pub enum Operation {
    /// Writes a key and its value.
    Put(Bytes, Bytes),
    /// Deletes keys.
    Delete(Keys),
    /// Reads keys. It sees the effects of the operations before it.
    Get(Keys),
}

/// A transaction: the only command of this store.
#[derive(Clone, Debug, Default, Serialize, Deserialize)]
pub struct Txn {
    /// Keys, each with the `mod_revision` that it must have. A missing key has 0.
    pub compare: Vec<(Bytes, Revision)>,
    /// What to do if all comparisons hold.
    pub success: Vec<Operation>,
    /// What to do otherwise.
    pub failure: Vec<Operation>,
}

/// The result of a transaction.
#[derive(Clone, Debug, PartialEq, Serialize, Deserialize)]
pub struct Outcome {
    /// Whether all comparisons held.
    pub succeeded: bool,
    /// The revision of the store afterwards.
    pub revision: Revision,
    /// The keys that the transaction has read.
    pub found: Vec<KeyValue>,
}

/// Keys and values, with their history.
#[derive(Debug, PartialEq, Serialize, Deserialize)]
pub struct Store {
    revision: Revision,
    /// The changes of each key, oldest first.
    history: BTreeMap<Bytes, Vec<KeyValue>>,
}

impl Default for Store {
    fn default() -> Self {
        Store {
            revision: 1,
            history: BTreeMap::new(),
        }
    }
}

impl Store {
    /// Writes a key at `revision`.
    fn put(&mut self, key: Bytes, value: Bytes, revision: Revision) {
        let changes = self.history.entry(key.clone()).or_default();
        let old = state_at(changes, revision);
        changes.push(KeyValue {
            key,
            value,
            create_revision: old.map_or(revision, |old| old.create_revision),
            mod_revision: revision,
            version: old.map_or(1, |old| old.version + 1),
        });
        self.revision = revision;
    }

    /// Deletes the keys at `revision`. Their history stays.
    fn delete(&mut self, keys: &Keys, revision: Revision) {
        for KeyValue { key, .. } in self.states(keys, revision) {
            let changes = self.history.entry(key.clone()).or_default();
            changes.push(KeyValue {
                key,
                mod_revision: revision,
                ..KeyValue::default()
            });
            self.revision = revision;
        }
    }

    /// The current revision.
    pub fn revision(&self) -> Revision {
        self.revision
    }

    /// Returns the keys as they were at `revision`, or `None` if that revision is in the future.
    pub fn range(&self, keys: &Keys, revision: Revision) -> Option<Vec<KeyValue>> {
        (revision <= self.revision).then(|| self.states(keys, revision))
    }

    /// Returns all changes to the keys from revision `first` on, sorted by revision.
    pub fn changes(&self, keys: &Keys, first: Revision) -> Vec<KeyValue> {
        let mut found = Vec::new();
        for changes in self.histories(keys) {
            let start = changes.partition_point(|change| change.mod_revision < first);
            found.extend_from_slice(&changes[start..]);
        }
        found.sort_by_key(|change| change.mod_revision);
        found
    }

    fn states(&self, keys: &Keys, revision: Revision) -> Vec<KeyValue> {
        self.histories(keys)
            .filter_map(|changes| state_at(changes, revision).cloned())
            .collect()
    }

    fn histories(&self, keys: &Keys) -> impl Iterator<Item = &Vec<KeyValue>> {
        // `range(start..end)` would panic if a client sent an end before the start.
        self.history
            .range(keys.start.clone()..)
            .take_while(|(key, _)| keys.end.as_ref().is_none_or(|end| *key < end))
            .map(|(_, changes)| changes)
    }
}

impl StateMachine for Store {
    type Command = Txn;
    type Output = Outcome;

    fn apply(&mut self, txn: Txn) -> Outcome {
        let succeeded = txn.compare.iter().all(|(key, expected)| {
            let changes = self.history.get(key);
            let state = changes.and_then(|changes| state_at(changes, self.revision));
            state.map_or(0, |state| state.mod_revision) == *expected
        });
        let operations = if succeeded { txn.success } else { txn.failure };
        // All changes share this revision. The store reaches it only if something changes.
        let next = self.revision + 1;
        let mut found = Vec::new();
        for operation in operations {
            match operation {
                Operation::Put(key, value) => self.put(key, value, next),
                Operation::Delete(keys) => self.delete(&keys, next),
                Operation::Get(keys) => found.extend(self.states(&keys, next)),
            }
        }
        Outcome {
            succeeded,
            revision: self.revision,
            found,
        }
    }
}

/// Finds the state of a key at `revision` among its changes, if the key existed then.
fn state_at(changes: &[KeyValue], revision: Revision) -> Option<&KeyValue> {
    let end = changes.partition_point(|change| change.mod_revision <= revision);
    changes[..end].last().filter(|change| change.version > 0)
}
