//! Saves the revision of the last compaction together with the changes of the keys.
//!
//! A snapshot from a store with `VERSION` 1 identifies fields by position, so `Store` cannot gain
//! one. Snapshots hold the revision under the empty key instead, which clients cannot write.

use std::collections::BTreeMap;
use std::ops::{Deref, DerefMut};

use bytes::Bytes;
use serde::ser::SerializeMap;
use serde::{Deserialize, Serialize, Serializer};

use crate::store::{KeyValue, Revision};

type Changes = BTreeMap<Bytes, Vec<KeyValue>>;

/// The changes of each key. It has all the methods of a `BTreeMap`.
#[derive(Debug, Default, PartialEq, Deserialize)]
#[serde(from = "Changes")]
pub(crate) struct History {
    changes: Changes,
    /// The revision of the last compaction.
    pub(crate) compacted: Option<Revision>,
}

impl Deref for History {
    type Target = Changes;

    fn deref(&self) -> &Changes {
        &self.changes
    }
}

impl DerefMut for History {
    fn deref_mut(&mut self) -> &mut Changes {
        &mut self.changes
    }
}

impl Serialize for History {
    fn serialize<S: Serializer>(&self, serializer: S) -> Result<S::Ok, S::Error> {
        let length = self.changes.len() + usize::from(self.compacted.is_some());
        let mut map = serializer.serialize_map(Some(length))?;
        if let Some(mod_revision) = self.compacted {
            let record = KeyValue {
                mod_revision,
                ..KeyValue::default()
            };
            map.serialize_entry(&Bytes::new(), &vec![record])?;
        }
        for (key, changes) in &self.changes {
            map.serialize_entry(key, changes)?;
        }
        map.end()
    }
}

impl From<Changes> for History {
    fn from(mut changes: Changes) -> Self {
        let records = changes.remove(&Bytes::new()).unwrap_or_default();
        let compacted = records.first().map(|record| record.mod_revision);
        History { changes, compacted }
    }
}
