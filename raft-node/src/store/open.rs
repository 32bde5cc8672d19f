//! Opens all the stores of a node.

use std::path::Path;

use super::{
    LogStore, PeerFile, PeerStore, SnapshotFiles, SnapshotStore, StableFile, StableStore,
    StoreError,
};
use crate::disk::{Directory, RealDirectory};
use crate::wal::{Wal, WalSettings};

/// Opens the stores of a node. Implement this trait to replace any of them with your own.
pub trait Stores: Send + Sync + 'static {
    /// The log.
    type Log: LogStore;
    /// The node's identity, term and vote.
    type Stable: StableStore;
    /// The snapshots.
    type Snapshots: SnapshotStore;
    /// The addresses of the members.
    type Peers: PeerStore;

    /// Opens all stores. `directory` exists, and only this process uses it until the node has
    /// stopped. Everything that an earlier run made durable must still be there.
    ///
    /// Everything that the stores then report must be durable, because the node acknowledges it
    /// without another write. After a killed process or a failed sync, the last write may exist only
    /// in the page cache, so write it again and sync it.
    fn open(&self, directory: &Path) -> Result<OpenStores<Self>, StoreError>
    where
        Self: Sized;
}

/// The open stores of a node.
pub struct OpenStores<S: Stores> {
    /// The log.
    pub log: S::Log,
    /// The node's identity, term and vote.
    pub stable: S::Stable,
    /// The snapshots.
    pub snapshots: S::Snapshots,
    /// The addresses of the members.
    pub peers: S::Peers,
}

/// Stores the data in files in the node's directory.
#[derive(Clone, Copy, Debug, Default)]
pub struct Files {
    /// How the log uses disk and memory.
    pub log: WalSettings,
}

impl Stores for Files {
    type Log = Wal<RealDirectory>;
    type Stable = StableFile<RealDirectory>;
    type Snapshots = SnapshotFiles<RealDirectory>;
    type Peers = PeerFile<RealDirectory>;

    fn open(&self, directory: &Path) -> Result<OpenStores<Files>, StoreError> {
        let directory = RealDirectory::open(directory).map_err(StoreError::new)?;
        let stable = StableFile::open(directory.clone())?;
        // The log is created before the identity is first saved. So if the identity exists and the
        // log is missing, the log has been lost.
        if stable.load()?.is_some() && !Wal::exists(&directory)? {
            return Err(StoreError::new(format!(
                "{}: the files of the log are missing. A node that has lost its log must not run \
                 again, because the others rely on its entries. Remove this node from the \
                 cluster and add a new one",
                directory.path().display()
            )));
        }
        // An import writes its snapshot first and the identity last. Starting here would silently
        // create an empty node.
        let is_snapshot = |name: &String| super::layout::is_snapshot(name);
        let names = directory.names().map_err(StoreError::new)?;
        if stable.load()?.is_none() && names.iter().any(is_snapshot) {
            return Err(StoreError::new(format!(
                "{}: the file `vote` is missing, but there is a snapshot. If a restore or an import \
                 was interrupted, delete the directory and repeat it. Otherwise, this node has lost \
                 its vote and must not run again: remove it from the cluster and add a new one",
                directory.path().display()
            )));
        }
        let log = Wal::open(directory.clone(), self.log)?;
        // The identity is saved before the first entry is written. So if the log has entries and
        // the identity is missing, the identity has been lost.
        if stable.load()?.is_none() && log.reader().last_index() > 0 {
            return Err(StoreError::new(format!(
                "{}: the file `vote` is missing, but the log has entries. A node that has lost its \
                 vote must not run again, because it could vote twice. Remove this node from the \
                 cluster and add a new one",
                directory.path().display()
            )));
        }
        Ok(OpenStores {
            log,
            stable,
            snapshots: SnapshotFiles::new(directory.clone()),
            peers: PeerFile::new(directory),
        })
    }
}
