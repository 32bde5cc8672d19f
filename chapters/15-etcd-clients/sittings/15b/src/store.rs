//! A key-value store in one map.

use std::collections::BTreeMap;

use bytes::Bytes;
use raft_node::StateMachine;
use serde::{Deserialize, Serialize};

/// Something that the store can do.
#[derive(Clone, Debug, Serialize, Deserialize)]
pub enum Operation {
    /// Writes a key and its value.
    Put {
        /// The key, which must not be empty.
        key: Bytes,
        /// Its new value.
        value: Bytes,
    },
    /// Removes data.
    Delete(Keys),
    /// Reads data. It sees the effects of the operations before it.
    Get(Keys),
    /// Forgets history.
    Compact {
        /// The oldest revision that stays readable.
        revision: Revision,
    },
}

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

/// The condition that a key has not changed.
#[derive(Clone, Debug, Serialize, Deserialize)]
pub struct Compare {
    /// The key.
    pub key: Bytes,
    /// The `mod_revision` that it must have. A missing key has 0.
    pub mod_revision: Revision,
}

/// A transaction: the only command of this store.
#[derive(Clone, Debug, Default, Serialize, Deserialize)]
pub struct Txn {
    /// The conditions.
    pub compare: Vec<Compare>,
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

/// Why a revision cannot be read.
#[derive(Clone, Copy, Debug, PartialEq)]
pub enum Refusal {
    /// The store has not reached it yet.
    Future,
    /// The store has forgotten it.
    Compacted,
}

/// Keys and their values.
#[derive(Debug, PartialEq)]
pub struct Store {
    pub(crate) revision: Revision,
    /// The changes of each key, oldest first.
    pub(crate) history: BTreeMap<Bytes, Vec<KeyValue>>,
    pub(crate) compacted: Option<Revision>,
}

impl Default for Store {
    fn default() -> Self {
        Store {
            revision: 1,
            history: BTreeMap::new(),
            compacted: None,
        }
    }
}

impl Store {
    fn put(&mut self, key: Bytes, value: Bytes, revision: Revision) {
        let changes = self.history.entry(key.clone()).or_default();
        let old = state_at(changes, revision);
        let state = KeyValue {
            key,
            value,
            create_revision: old.map_or(revision, |old| old.create_revision),
            mod_revision: revision,
            version: old.map_or(1, |old| old.version + 1),
        };
        changes.push(state);
        self.revision = revision;
    }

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

    fn compact(&mut self, revision: Revision) {
        if self.check(revision).is_err() {
            return;
        }
        self.history.retain(|_, changes| {
            let oldest = state_at(changes, revision).map_or(revision, |state| state.mod_revision);
            changes.retain(|change| change.mod_revision >= oldest);
            changes.shrink_to_fit();
            !changes.is_empty()
        });
        self.compacted = Some(revision);
    }

    /// The revision of the last compaction, or 0.
    pub fn compacted(&self) -> Revision {
        self.compacted.unwrap_or(0)
    }

    /// The current revision.
    pub fn revision(&self) -> Revision {
        self.revision
    }

    /// Refuses a revision that cannot be read.
    pub fn check(&self, revision: Revision) -> Result<(), Refusal> {
        if revision > self.revision {
            return Err(Refusal::Future);
        }
        if revision < self.compacted() {
            return Err(Refusal::Compacted);
        }
        Ok(())
    }

    /// Returns the keys as they were at `revision`.
    pub fn range(&self, keys: &Keys, revision: Revision) -> Result<Vec<KeyValue>, Refusal> {
        self.check(revision)?;
        Ok(self.states(keys, revision))
    }

    /// Returns all changes to the keys from revision `first` on, sorted by revision.
    pub fn changes(&self, keys: &Keys, first: Revision) -> Result<Vec<KeyValue>, Refusal> {
        if first < self.compacted() {
            return Err(Refusal::Compacted);
        }
        let mut found = Vec::new();
        for changes in self.histories(keys) {
            let start = changes.partition_point(|change| change.mod_revision < first);
            found.extend_from_slice(&changes[start..]);
        }
        found.sort_by_key(|change| change.mod_revision);
        Ok(found)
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
    const VERSION: u32 = 2;

    fn apply(&mut self, txn: Txn) -> Outcome {
        let succeeded = txn.compare.iter().all(|compare| {
            let changes = self.history.get(&compare.key);
            let state = changes.and_then(|changes| state_at(changes, self.revision));
            state.map_or(0, |state| state.mod_revision) == compare.mod_revision
        });
        let operations = if succeeded { txn.success } else { txn.failure };
        // All changes share this revision. The store reaches it only if something changes.
        let next = self.revision + 1;
        let mut found = Vec::new();
        for operation in operations {
            match operation {
                Operation::Put { key, .. } if key.is_empty() => {}
                Operation::Put { key, value } => self.put(key, value, next),
                Operation::Delete(keys) => self.delete(&keys, next),
                Operation::Get(keys) => found.extend(self.states(&keys, next)),
                Operation::Compact { revision } => self.compact(revision),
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
