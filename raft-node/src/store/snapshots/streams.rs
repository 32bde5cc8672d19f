//! Snapshots that are sent straight from an image of the state, without a file.
//!
//! The receiver gets the same bytes as from a file. If the image fails, the final block is never
//! sent, so the receiver does not accept the snapshot.

use std::fmt;
use std::io::{self, Write};
use std::sync::atomic::{AtomicBool, Ordering};
use std::sync::mpsc::{Receiver, SyncSender, sync_channel};
use std::sync::{Arc, Mutex, MutexGuard, PoisonError};

use raft_kernel::Index;

use super::blocks::{BlockWriter, Head};
use crate::machine::Image;

/// The number of blocks by which the image may be ahead of the transfer.
const BLOCKS_AHEAD: usize = 8;

/// The streamed snapshots of one store.
#[derive(Default)]
pub(super) struct Streams {
    /// The snapshot that waits to be sent, if any.
    offered: Mutex<Option<(Head, Image)>>,
    has_ended: Arc<AtomicBool>,
}

impl fmt::Debug for Streams {
    fn fmt(&self, f: &mut fmt::Formatter<'_>) -> fmt::Result {
        f.debug_struct("Streams").finish_non_exhaustive()
    }
}

fn lock<T>(mutex: &Mutex<T>) -> MutexGuard<'_, T> {
    mutex.lock().unwrap_or_else(PoisonError::into_inner)
}

impl Streams {
    pub(super) fn offer(&self, head: Head, image: Image) {
        *lock(&self.offered) = Some((head, image));
    }

    /// Drops the waiting snapshot if its last entry is before `index`.
    pub(super) fn remove_before(&self, index: Index) {
        lock(&self.offered).take_if(|(head, _)| head.index < index);
    }

    /// Drops the waiting snapshot, and makes all transfers fail.
    pub(super) fn end(&self) {
        self.has_ended.store(true, Ordering::Relaxed);
        self.remove_before(Index::MAX);
    }

    /// Starts to produce the waiting snapshot. Returns `None` if its id is not `id`.
    pub(super) fn start(&self, id: u64) -> Option<io::Result<Stream>> {
        let (head, image) = lock(&self.offered).take_if(|(head, _)| head.id == id)?;
        let (blocks, receiver) = sync_channel(BLOCKS_AHEAD);
        let pipe = Pipe {
            blocks: blocks.clone(),
            has_ended: Arc::clone(&self.has_ended),
        };
        let produce = move || {
            let written = BlockWriter::new(&head, pipe).and_then(|mut writer| {
                image(&mut writer)?;
                writer.finish()
            });
            if let Err(error) = written {
                // Ignore errors: the transfer may have ended.
                let _ = blocks.send(Err(error));
            }
        };
        let thread = std::thread::Builder::new().name("raft-stream".to_owned());
        Some(thread.spawn(produce).map(|_| {
            Stream(Mutex::new(Position {
                blocks: receiver,
                block: io::Cursor::default(),
                offset: 0,
            }))
        }))
    }
}

/// Passes blocks to a [`Stream`].
struct Pipe {
    blocks: SyncSender<io::Result<Vec<u8>>>,
    has_ended: Arc<AtomicBool>,
}

impl Write for Pipe {
    fn write(&mut self, bytes: &[u8]) -> io::Result<usize> {
        if self.has_ended.load(Ordering::Relaxed) || self.blocks.send(Ok(bytes.to_vec())).is_err() {
            return Err(io::Error::other("the transfer was cancelled"));
        }
        Ok(bytes.len())
    }

    fn flush(&mut self) -> io::Result<()> {
        Ok(())
    }
}

/// A snapshot that is produced while it is read. Dropping it ends the producing thread.
pub(super) struct Stream(Mutex<Position>);

struct Position {
    blocks: Receiver<io::Result<Vec<u8>>>,
    block: io::Cursor<Vec<u8>>,
    offset: u64,
}

impl Stream {
    /// Fills `buffer`, unless the snapshot ends first. `offset` must be where the last read ended.
    pub(super) fn read_at(&self, buffer: &mut [u8], offset: u64) -> io::Result<usize> {
        let mut position = lock(&self.0);
        if offset != position.offset {
            return Err(io::Error::other("the transfer was interrupted"));
        }
        let mut filled = 0;
        while filled < buffer.len() {
            let read = io::Read::read(&mut position.block, &mut buffer[filled..])?;
            filled += read;
            position.offset += read as u64;
            if read == 0 {
                let Ok(block) = position.blocks.recv() else {
                    break;
                };
                position.block = io::Cursor::new(block?);
            }
        }
        Ok(filled)
    }
}
