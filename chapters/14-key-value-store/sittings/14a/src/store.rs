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
    /// Reads data. It sees the effects of the operations before it.
    Get {
        /// What to read.
        key: Bytes,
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
    /// The number of writes since the key was created.
    pub version: i64,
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

/// Keys and their values.
#[derive(Debug, PartialEq, Serialize, Deserialize)]
pub struct Store {
    revision: Revision,
    data: BTreeMap<Bytes, KeyValue>,
}

impl Default for Store {
    fn default() -> Self {
        Store {
            revision: 1,
            data: BTreeMap::new(),
        }
    }
}

impl Store {
    fn put(&mut self, key: Bytes, value: Bytes, revision: Revision) {
        let old = self.data.get(&key);
        let state = KeyValue {
            key: key.clone(),
            value,
            create_revision: old.map_or(revision, |old| old.create_revision),
            mod_revision: revision,
            version: old.map_or(1, |old| old.version + 1),
        };
        self.data.insert(key, state);
        self.revision = revision;
    }

    /// Looks up a key.
    pub fn get(&self, key: &[u8]) -> Option<KeyValue> {
        self.data.get(key).cloned()
    }
}

impl StateMachine for Store {
    type Command = Txn;
    type Output = Outcome;
    const VERSION: u32 = 2;

    fn apply(&mut self, txn: Txn) -> Outcome {
        let succeeded = txn.compare.iter().all(|compare| {
            let state = self.data.get(&compare.key);
            state.map_or(0, |state| state.mod_revision) == compare.mod_revision
        });
        let operations = if succeeded { txn.success } else { txn.failure };
        // All changes share this revision. The store reaches it only if something changes.
        let next = self.revision + 1;
        let mut found = Vec::new();
        for operation in operations {
            match operation {
                Operation::Put { key, value } => self.put(key, value, next),
                Operation::Get { key } => found.extend(self.get(&key)),
            }
        }
        Outcome {
            succeeded,
            revision: self.revision,
            found,
        }
    }
}
