//! What the clients were told, and the checks that need only that.

use std::collections::BTreeMap;
use std::sync::{Arc, Mutex, MutexGuard};
use std::time::Duration;

use raft_kv_server::proto::mvccpb::KeyValue;

use crate::common::Client;

/// The pause of a client between two writes.
const PAUSE: Duration = Duration::from_millis(100);

/// The acknowledged keys by revision. Each key is written once, with its name as the value.
pub(crate) type Writes = BTreeMap<i64, String>;

#[derive(Default)]
struct Entries {
    attempts: u64,
    writes: Writes,
    /// The cluster that has acknowledged writes since the last restore, and the first process that
    /// did.
    cluster: Option<(u64, String)>,
    /// The first sign that two clusters were writable.
    split: Option<String>,
}

/// The record of all acknowledged writes. Clones share it.
#[derive(Clone, Default)]
pub(crate) struct Ledger(Arc<Mutex<Entries>>);

impl Ledger {
    fn entries(&self) -> MutexGuard<'_, Entries> {
        self.0.lock().unwrap()
    }

    /// Tries to write a new key through the process with this name.
    pub(crate) async fn write(&self, client: &Client, process: &str) -> tonic::Result<()> {
        let key = {
            let mut entries = self.entries();
            entries.attempts += 1;
            format!("key/{}", entries.attempts)
        };
        let header = client.put(&key, &key).await?;
        let (id, revision) = (header.cluster_id, header.revision);
        let mut entries = self.entries();
        let (cluster, first) = entries
            .cluster
            .get_or_insert((id, process.to_owned()))
            .clone();
        if cluster != id {
            let split = format!("{first} wrote in cluster {cluster:x}, and {process} in {id:x}");
            entries.split.get_or_insert(split);
        } else if let Some(other) = entries.writes.insert(revision, key.clone()) {
            let split = format!("both {other} and {key} were given revision {revision}");
            entries.split.get_or_insert(split);
        }
        Ok(())
    }

    /// Writes for ever. Also overwrites a larger value, so that there is something to compact.
    pub(crate) async fn keep_writing(self, client: Client, process: String) {
        let value = "x".repeat(4000);
        for round in 0..=u64::MAX {
            if self.write(&client, &process).await.is_ok() && round % 4 == 0 {
                let _ = client.put("history/key", &value).await;
            }
            tokio::time::sleep(PAUSE).await;
        }
    }

    pub(crate) fn writes(&self) -> Writes {
        self.entries().writes.clone()
    }

    /// The first process that has acknowledged a write since the last restore.
    pub(crate) fn first_writable(&self) -> Option<String> {
        self.entries().cluster.clone().map(|(_, process)| process)
    }

    /// Goes back to the writes in a backup, and expects a new cluster. No client may be running.
    pub(crate) fn restore(&self, writes: Writes) {
        self.assert_one_cluster();
        let mut entries = self.entries();
        (entries.writes, entries.cluster) = (writes, None);
    }

    pub(crate) fn assert_one_cluster(&self) {
        let split = self.entries().split.clone();
        assert_eq!(split, None, "two clusters were writable");
    }
}

/// Checks that a read which began after `writes` were acknowledged has found all of them.
pub(crate) fn assert_nothing_lost(writes: &Writes, found: &[KeyValue], process: &str) {
    let found: BTreeMap<_, _> = found.iter().map(|kv| (kv.mod_revision, kv)).collect();
    for (revision, key) in writes {
        let kv = found.get(revision);
        let is_intact = kv.is_some_and(|kv| kv.key == key && kv.value == key);
        assert!(
            is_intact,
            "{process} has lost {key} of revision {revision}, and has {kv:?}"
        );
    }
}
