//! Saves a `Store` in the format that all releases of the book share.
//!
//! A snapshot from a store with `VERSION` 1 identifies fields by position, so the format cannot
//! gain one. It holds `compacted` under the empty key instead, which clients cannot write.

use std::collections::BTreeMap;

use bytes::Bytes;
use serde::ser::SerializeMap;
use serde::{Deserialize, Deserializer, Serialize, Serializer};

use crate::store::{KeyValue, Revision, Store};

#[derive(Serialize, Deserialize)]
#[serde(rename = "Store")]
struct Snapshot<H> {
    revision: Revision,
    history: H,
}

impl Serialize for Store {
    fn serialize<S: Serializer>(&self, serializer: S) -> Result<S::Ok, S::Error> {
        let (revision, history) = (self.revision, History(self));
        Snapshot { revision, history }.serialize(serializer)
    }
}

impl<'de> Deserialize<'de> for Store {
    fn deserialize<D: Deserializer<'de>>(deserializer: D) -> Result<Self, D::Error> {
        let mut snapshot = Snapshot::<BTreeMap<Bytes, Vec<KeyValue>>>::deserialize(deserializer)?;
        let records = snapshot.history.remove(&Bytes::new()).unwrap_or_default();
        Ok(Store {
            revision: snapshot.revision,
            history: snapshot.history,
            compacted: records.first().map(|record| record.mod_revision),
        })
    }
}

/// Writes the empty key and then the store's map, without copying the map.
struct History<'a>(&'a Store);

impl Serialize for History<'_> {
    fn serialize<S: Serializer>(&self, serializer: S) -> Result<S::Ok, S::Error> {
        let store = self.0;
        let length = store.history.len() + usize::from(store.compacted.is_some());
        let mut map = serializer.serialize_map(Some(length))?;
        if let Some(mod_revision) = store.compacted {
            let record = KeyValue {
                mod_revision,
                ..KeyValue::default()
            };
            map.serialize_entry(&Bytes::new(), &vec![record])?;
        }
        for (key, changes) in &store.history {
            map.serialize_entry(key, changes)?;
        }
        map.end()
    }
}
