//! Storage of snapshots.
//!
//! A snapshot is written, read, sent and received in small pieces, so it never has to fit in
//! memory.

mod blocks;
pub(super) mod files;
mod streams;

use std::io;

use raft_kernel::{ConfState, EntryId, Index, Term};

use super::StoreError;
use crate::machine::Image;
pub use files::{ReceivedSnapshot, SentSnapshot, SnapshotFiles, SnapshotReader, SnapshotWriter};

/// Identifies and describes a snapshot.
#[derive(Clone, Debug, PartialEq, Eq)]
pub struct SnapshotInfo {
    /// Chosen at random when the snapshot was taken. The id distinguishes the files that different
    /// nodes write for the same state. This matters because an interrupted transfer can only be
    /// resumed with the same file.
    pub id: u64,
    /// The last entry included in the state.
    pub index: Index,
    /// The term of that entry.
    pub term: Term,
    /// The configuration as of that entry.
    pub conf_state: ConfState,
    /// The length of the snapshot in bytes, as it is stored and sent.
    pub length: u64,
}

/// Stores snapshots.
///
/// A failure to create, send or receive a snapshot does not stop the node: it tries again later.
pub trait SnapshotStore: Clone + Send + Sync + 'static {
    /// Writes the state of a new snapshot.
    type Writer: WriteSnapshot;
    /// Reads the state of a snapshot. Damage is reported as an error.
    type Reader: io::Read + Send;
    /// A snapshot that is being sent.
    type Sent: Send + Sync + 'static;
    /// A snapshot that is being received.
    type Received: Send + 'static;

    /// The newest complete snapshot, if any.
    fn newest(&self) -> Result<Option<SnapshotInfo>, StoreError>;

    /// Starts a new snapshot. It is valid once [`WriteSnapshot::finish`] has returned.
    fn create(
        &self,
        index: Index,
        term: Term,
        conf_state: &ConfState,
    ) -> Result<Self::Writer, StoreError>;

    /// Opens a snapshot to read its state.
    fn open(&self, snapshot: &SnapshotInfo) -> Result<Self::Reader, StoreError>;

    /// Opens a snapshot to send it. It stays readable until the returned value is dropped, even if
    /// newer snapshots replace it.
    fn send(&self, snapshot: &SnapshotInfo) -> Result<Self::Sent, StoreError>;

    /// Reads bytes of a snapshot that is being sent. Returns the number of bytes read.
    fn read_sent(
        &self,
        sent: &Self::Sent,
        buffer: &mut [u8],
        offset: u64,
    ) -> Result<usize, StoreError>;

    /// Starts to receive a snapshot, or resumes an interrupted transfer of the same one. Returns a
    /// handle for the transfer, and the number of bytes that were already received.
    fn receive(&self, snapshot: &SnapshotInfo) -> Result<(Self::Received, u64), StoreError>;

    /// Appends the next bytes of a snapshot.
    fn write_received(&self, received: &mut Self::Received, bytes: &[u8])
    -> Result<(), StoreError>;

    /// Completes a transfer: verifies the snapshot, and returns once it would survive a power
    /// failure.
    fn finish_received(&self, received: Self::Received) -> Result<(), StoreError>;

    /// Removes all snapshots whose last entry is before `index`.
    fn remove_before(&self, index: Index) -> Result<(), StoreError>;

    /// Frees the space of a snapshot that was [created](SnapshotStore::create) but not finished.
    /// Called after such a failure, and when the node starts.
    fn discard_created(&self) {}

    /// Frees the space of a snapshot that was [received](SnapshotStore::receive) only in part.
    /// Called when the store has failed during a transfer, and when the node starts.
    fn discard_received(&self) {}

    /// The number of bytes that are free for snapshots, or `None` if that is unknown.
    fn available_space(&self) -> Option<u64> {
        None
    }

    /// Whether this store implements [`stream`](SnapshotStore::stream).
    fn can_stream(&self) -> bool {
        false
    }

    /// Prepares a snapshot that is not stored, but produced from `image` while it is
    /// [sent](SnapshotStore::send), which is possible only once. `image` writes `state_bytes`
    /// bytes. The node uses this if a follower needs a snapshot and space is short.
    fn stream(
        &self,
        last: EntryId,
        conf_state: &ConfState,
        state_bytes: u64,
        image: Image,
    ) -> Result<SnapshotInfo, StoreError> {
        let _ = (last, conf_state, state_bytes, image);
        Err(StoreError::new("this store cannot stream snapshots"))
    }

    /// Drops the images of all streamed snapshots. Called when the node stops.
    fn end_streams(&self) {}
}

/// Writes the state of a new snapshot.
pub trait WriteSnapshot: io::Write + Send {
    /// Completes the snapshot, and returns once it would survive a power failure.
    fn finish(self) -> Result<SnapshotInfo, StoreError>;
}
