//! Turns an image of the state into a snapshot.

use std::io::{self, Write};

use raft_kernel::{ConfState, EntryId};

use crate::machine::Image;
use crate::store::{SnapshotInfo, SnapshotStore, StoreError, WriteSnapshot};

/// A snapshot for a follower is stored only if twice its size plus this many bytes are free.
const SPARE: u64 = 256 << 20;

/// A state that is to become a snapshot.
pub(crate) struct SnapshotImage {
    pub(super) at: EntryId,
    pub(super) conf_state: ConfState,
    pub(super) image: Image,
    /// A second image of the same state, if only a follower needs the snapshot. It is used to
    /// measure the state, because an image can be written only once.
    pub(super) twin: Option<Image>,
}

/// A snapshot that is ready to be sent.
pub(crate) enum Made {
    /// The snapshot is durable.
    Stored(SnapshotInfo),
    /// The snapshot takes no disk space, and can be sent only once.
    Streamed(SnapshotInfo),
}

impl SnapshotImage {
    /// Makes the snapshot. After a failure, nothing of it remains in the store.
    ///
    /// A stored snapshot is better than a streamed one while there is room for it: its transfer can
    /// be resumed, and the state machine gets the image's resources back sooner.
    pub(crate) fn make<N: SnapshotStore>(self, snapshots: &N) -> Result<Made, StoreError> {
        let SnapshotImage {
            at,
            conf_state,
            image,
            twin,
        } = self;
        if let Some(twin) = twin
            && snapshots.available_space().is_some()
        {
            let mut size = Size(0);
            twin(&mut size).map_err(StoreError::new)?;
            let wanted = size.0.saturating_mul(2).saturating_add(SPARE);
            let is_short = snapshots.available_space().is_some_and(|it| it < wanted);
            if is_short && snapshots.can_stream() {
                let offered = snapshots.stream(at, &conf_state, size.0, image);
                return offered.map(Made::Streamed);
            }
        }
        let created = snapshots.create(at.index, at.term, &conf_state);
        let written = created.and_then(|mut writer| {
            image(&mut writer).map_err(StoreError::new)?;
            writer.finish()
        });
        written
            .map(Made::Stored)
            .inspect_err(|_| snapshots.discard_created())
    }
}

/// Counts the bytes that are written to it.
struct Size(u64);

impl Write for Size {
    fn write(&mut self, bytes: &[u8]) -> io::Result<usize> {
        self.0 += bytes.len() as u64;
        Ok(bytes.len())
    }

    fn flush(&mut self) -> io::Result<()> {
        Ok(())
    }
}
