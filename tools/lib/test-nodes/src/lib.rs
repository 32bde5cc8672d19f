//! The nodes on which the exercises of chapters 01 to 09 are tested.
//!
//! Unlike the pages' programs, these nodes print nothing, and return what each turn of the loop did.
//! `tools/recorders` also records diagrams from them.

#[cfg(feature = "cluster")]
pub mod cluster;
pub mod command_list;
#[cfg(feature = "disk-writes")]
pub mod disk_writes;
pub mod owning_node;
pub mod page;
#[cfg(feature = "simulation")]
pub mod simulation;
pub mod single_node;
#[cfg(feature = "snapshots")]
pub mod snapshots;

use raft_kernel::{Entries, Entry, HardState, Ready, SoftState, Storage};

/// A result with any error. A node that fails must stop, whatever the cause.
pub type Result<T> = std::result::Result<T, Box<dyn std::error::Error + Send + Sync>>;

/// Reads all entries that the storage holds. This excludes compacted entries.
pub fn stored_entries(storage: &impl Storage) -> Result<Vec<Entry>> {
    let (first, last) = (storage.first_index()?, storage.last_index()?);
    Ok(storage.entries(first..last + 1, u64::MAX)?.to_vec())
}

/// A copy of what one [`Ready`] held. `advance` consumes the `Ready` itself; tests and recorders
/// look at this copy.
#[derive(Clone, Debug)]
pub struct Turn {
    /// The node's role and the leader it knows, if either changed.
    pub soft_state: Option<SoftState>,
    /// The hard state to persist, if it changed.
    pub hard_state: Option<HardState>,
    /// The entries to persist.
    pub entries: Entries,
    /// The committed entries to apply.
    pub committed: Entries,
    /// Whether there was a snapshot to install.
    pub has_snapshot: bool,
}

impl Turn {
    /// Copies the contents of `ready`.
    pub fn of(ready: &Ready) -> Self {
        Turn {
            soft_state: ready.soft_state,
            hard_state: ready.append.hard_state,
            entries: ready.append.entries.clone(),
            committed: ready.apply.entries.clone(),
            has_snapshot: ready.append.snapshot.is_some(),
        }
    }
}
