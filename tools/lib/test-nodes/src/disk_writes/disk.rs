//! A simulated disk with write latency.
//!
//! Entries, votes and snapshots appear in the storage only when they are durable. So code that
//! reads the storage never sees an entry, a vote or a snapshot that a crash could still erase.

use std::thread;
use std::time::Duration;

use raft_kernel::{AppendWork, MemoryStorage, Snapshot, StorageError};

use crate::Result;

/// A device that makes a node's data durable.
pub trait Disk: Send + 'static {
    /// Writes all `writes` in order, as a single device operation, and blocks until they are
    /// durable.
    fn write(&mut self, writes: &[Write<'_>]) -> Result<()>;
    /// The durable data.
    fn storage(&self) -> &MemoryStorage;
}

/// Something to write to a [`Disk`].
#[derive(Clone, Copy, Debug)]
pub enum Write<'a> {
    /// What the engine asks for: a received snapshot, entries and the hard state.
    Work(&'a AppendWork),
    /// A snapshot of the node's own state machine.
    OwnSnapshot(&'a Snapshot),
}

/// An in-memory storage with an artificial delay for each write.
#[derive(Debug)]
pub struct SlowDisk {
    /// The durable data.
    pub storage: MemoryStorage,
    /// The time that each durable write takes, whatever its size.
    pub delay: Duration,
}

impl Disk for SlowDisk {
    fn write(&mut self, writes: &[Write<'_>]) -> Result<()> {
        // Losing the commit index in a crash is harmless, unless it covers a configuration change:
        // a real disk must sync that one. This disk never crashes, so there is no delay if only the
        // commit index has changed.
        if writes.iter().any(Write::must_sync) {
            thread::sleep(self.delay);
        }
        for write in writes {
            write.store(&self.storage)?;
        }
        Ok(())
    }

    fn storage(&self) -> &MemoryStorage {
        &self.storage
    }
}

impl Write<'_> {
    /// Whether the data must survive a crash.
    pub fn must_sync(&self) -> bool {
        match self {
            Write::Work(work) => work.must_sync,
            Write::OwnSnapshot(_) => true,
        }
    }

    /// Copies the data into `storage`. A received snapshot goes first, because it replaces the
    /// log.
    fn store(&self, storage: &MemoryStorage) -> Result<()> {
        match self {
            Write::Work(work) => {
                if let Some(snapshot) = work.snapshot.as_deref() {
                    storage.apply_snapshot(snapshot.clone())?;
                }
                storage.append(&work.entries)?;
                if let Some(hard_state) = work.hard_state {
                    storage.set_hard_state(hard_state);
                }
            }
            Write::OwnSnapshot(own) => {
                let (conf_state, data) = (own.conf_state.clone(), own.data.clone());
                match storage.create_snapshot(own.index, conf_state, data) {
                    // `SnapshotOutOfDate` means that the leader has already sent a newer snapshot.
                    Ok(_) | Err(StorageError::SnapshotOutOfDate) => {}
                    Err(error) => return Err(error.into()),
                }
            }
        }
        Ok(())
    }
}
