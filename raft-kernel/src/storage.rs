//! The interface to a node's storage.
//!
//! The engine only reads from storage. The caller writes what each [`Ready`](crate::Ready) asks
//! for.

use std::fmt;
use std::ops::Range;

use crate::entry::Entries;
use crate::state::{ConfState, HardState, Snapshot};
use crate::{Index, Term};

/// The stable storage of a node, as the engine reads it.
///
/// A storage holds the latest snapshot and the log. Entries that the snapshot includes may be
/// removed from the log (*compacted*). The following invariants must hold, where `first` and `last`
/// stand for the results of [`first_index`](Storage::first_index) and
/// [`last_index`](Storage::last_index):
///
// ANCHOR: invariants
/// 1. The log contains exactly the entries `first..=last`. If it is empty, `last == first - 1`.
/// 2. The term at `first - 1` is known, although that entry has been removed: the leader sends this
///    term along with the first entry, and the follower checks the term against its own log.
/// 3. `first - 1 <= snapshot().index`: the snapshot includes all entries that were removed.
/// 4. `snapshot().index <= last`: no entry is missing between the snapshot and the log.
/// 5. `snapshot().term` is the term at `snapshot().index`: the snapshot and the log agree.
// ANCHOR_END: invariants
///
/// The engine calls these methods often, so they should answer from memory. Another thread may
/// write between two calls, and may compact entries that have been applied.
///
/// [`AppendWork`](crate::AppendWork) says how to write to a disk safely, and
/// [`RawNode::new`](crate::RawNode::new) how to recover after a crash.
pub trait Storage {
    /// The error of the underlying medium, such as a disk. Such an error stops the node. A storage
    /// that cannot fail uses [`Infallible`](std::convert::Infallible).
    type Error: std::error::Error + Send + Sync + 'static;

    /// Returns the hard state and the configuration from which the node starts.
    fn initial_state(&self) -> Result<InitialState, StorageError<Self::Error>>;

    /// Returns the entries of `range` that fit in `max_bytes`: at least one, unless the range is
    /// empty.
    ///
    /// The size of an entry is [`Entry::size`](crate::Entry::size). The first entry is returned
    /// even if it exceeds the limit, because replication would otherwise stop there. A range whose
    /// end is before its start is empty.
    ///
    /// # Errors
    /// Returns [`StorageError::Compacted`] if the range starts before `first`, and
    /// [`StorageError::Unavailable`] if it ends after `last + 1`.
    fn entries(
        &self,
        range: Range<Index>,
        max_bytes: u64,
    ) -> Result<Entries, StorageError<Self::Error>>;

    /// Returns the term of the entry at `index`, which must be in `first - 1..=last`.
    ///
    /// # Errors
    /// Returns [`StorageError::Compacted`] if `index` is before this range, and
    /// [`StorageError::Unavailable`] if it is after this range.
    fn term(&self, index: Index) -> Result<Term, StorageError<Self::Error>>;

    /// Returns the index of the first entry. If the log is empty, this is the index of the next
    /// entry.
    fn first_index(&self) -> Result<Index, StorageError<Self::Error>>;

    /// Returns the index of the last entry, or `first - 1` if the log is empty.
    fn last_index(&self) -> Result<Index, StorageError<Self::Error>>;

    /// Returns the latest snapshot, which may be [empty](Snapshot::is_empty).
    ///
    /// # Errors
    /// Returns [`StorageError::SnapshotTemporarilyUnavailable`] while a snapshot is being created.
    /// The engine then tries again later.
    fn snapshot(&self) -> Result<Snapshot, StorageError<Self::Error>>;
}

/// The state from which a node starts.
#[derive(Clone, Debug, Default, PartialEq, Eq)]
pub struct InitialState {
    /// The hard state that was last written.
    ///
    /// If the storage is created with the snapshot of a new cluster, set the term to the snapshot's
    /// term. If the node started at term 0 instead, a torn write could leave it with entries of
    /// term 1 but a stored term of 0. It could then become a second leader in term 1.
    pub hard_state: HardState,
    /// The stored configuration: either the snapshot's, or a later one if the storage records it.
    pub conf_state: ConfState,
    /// The index at which `conf_state` was in effect. The engine replays any later changes that the
    /// state machine has already applied.
    pub conf_index: Index,
}

/// The reason why a [`Storage`] operation failed.
#[derive(Clone, Copy, Debug, PartialEq, Eq)]
#[non_exhaustive]
pub enum StorageError<E> {
    /// The entries have been compacted.
    Compacted,
    /// The log ends before these entries.
    Unavailable,
    /// The stored snapshot is at least as recent as the new one.
    SnapshotOutOfDate,
    /// The snapshot does not include all entries that are to be compacted.
    NotInSnapshot,
    /// A snapshot is being created. Try again later.
    SnapshotTemporarilyUnavailable,
    /// The first entry to append does not follow the last entry of the log.
    Gap {
        /// The index after the last entry of the log.
        expected: Index,
        /// The index of the first entry to append.
        found: Index,
    },
    /// The entries to append do not have consecutive indexes.
    NotConsecutive,
    /// The underlying medium failed.
    Backend(E),
}

impl<E: fmt::Display> fmt::Display for StorageError<E> {
    fn fmt(&self, f: &mut fmt::Formatter<'_>) -> fmt::Result {
        match self {
            StorageError::Compacted => f.write_str("the entries were compacted into a snapshot"),
            StorageError::Unavailable => f.write_str("the index is past the end of the log"),
            StorageError::SnapshotOutOfDate => f.write_str("the snapshot is out of date"),
            StorageError::NotInSnapshot => {
                f.write_str("no snapshot includes the entries to compact; create one first")
            }
            StorageError::SnapshotTemporarilyUnavailable => {
                f.write_str("a snapshot is being created; try again later")
            }
            StorageError::Gap { expected, found } => write!(
                f,
                "appending index {found} would leave a gap: the log ends before index {expected}"
            ),
            StorageError::NotConsecutive => {
                f.write_str("the entries to append do not have consecutive indexes")
            }
            StorageError::Backend(error) => error.fmt(f),
        }
    }
}

impl<E: std::error::Error + 'static> std::error::Error for StorageError<E> {
    fn source(&self) -> Option<&(dyn std::error::Error + 'static)> {
        match self {
            StorageError::Backend(error) => Some(error),
            _ => None,
        }
    }
}
