//! Snapshots as files in a directory.

use std::io::{self, Read, Write};
use std::sync::Arc;

use raft_kernel::{ConfState, EntryId, Index, Term};

use super::blocks::{BlockWriter, Blocks, Head};
use super::streams::{Stream, Streams};
use super::{SnapshotInfo, SnapshotStore, WriteSnapshot};
use crate::disk::{self, DataFile, Directory};
use crate::machine::Image;
use crate::store::StoreError;

/// A snapshot leaves this many bytes free for the log and the state machine. A smaller snapshot
/// leaves only its own size, so that a small state on a small disk can still replace its log.
const MARGIN: u64 = 64 << 20;

const SUFFIX: &str = ".snapshot";

/// The temporary name of a snapshot of this node's own state.
const UNFINISHED: &str = "snapshot.tmp";

/// The temporary name of a snapshot that is being received. Only one is received at a time.
const RECEIVING: &str = "receiving.tmp";

/// Stores each snapshot in a file, whose name contains the index of its last entry.
#[derive(Clone, Debug)]
pub struct SnapshotFiles<D> {
    directory: D,
    streams: Arc<Streams>,
}

fn name(index: Index, id: u64) -> String {
    format!("{index:020}-{id:016x}{SUFFIX}")
}

/// Returns the index and the id in the file name of a snapshot.
pub(in crate::store) fn parse_name(file: &str) -> Option<(Index, u64)> {
    let (index, id) = file.strip_suffix(SUFFIX)?.split_once('-')?;
    let (index, id) = (index.parse().ok()?, u64::from_str_radix(id, 16).ok()?);
    (name(index, id) == file).then_some((index, id))
}

impl<D: Directory> SnapshotFiles<D> {
    /// Uses the snapshots in this directory.
    pub fn new(directory: D) -> Self {
        SnapshotFiles {
            directory,
            streams: Arc::default(),
        }
    }

    fn failed(&self, doing: &str, name: &str, error: &io::Error) -> StoreError {
        StoreError::file(&self.directory, doing, name, error)
    }

    /// The index and id of every snapshot, oldest first.
    fn names(&self) -> Result<Vec<(Index, u64)>, StoreError> {
        let names = self.directory.names();
        let names = names.map_err(|error| self.failed("list", "", &error))?;
        let mut names: Vec<_> = names.iter().filter_map(|name| parse_name(name)).collect();
        names.sort_unstable();
        Ok(names)
    }

    fn blocks(&self, name: &str) -> Result<Opened<D::File>, StoreError> {
        let read = || {
            let file = self.directory.open(name)?;
            let length = file.length()?;
            let mut blocks = Blocks::new(Sequential { file, at: 0 });
            let head = Head::decode(&blocks.next()?).map_err(io::Error::other)?;
            Ok(Opened {
                head,
                length,
                blocks,
            })
        };
        read().map_err(|error| self.failed("read", name, &error))
    }
}

/// An open snapshot file whose head has already been read.
struct Opened<F> {
    head: Head,
    length: u64,
    blocks: Blocks<Sequential<F>>,
}

/// Reads a file sequentially.
struct Sequential<F> {
    file: F,
    at: u64,
}

impl<F: DataFile> Read for Sequential<F> {
    fn read(&mut self, buffer: &mut [u8]) -> io::Result<usize> {
        let read = self.file.read_at(buffer, self.at)?;
        self.at += read as u64;
        Ok(read)
    }
}

/// Appends to a temporary file, but fails before the disk is full.
struct Appending<D: Directory> {
    directory: D,
    name: &'static str,
    file: D::File,
    length: u64,
}

impl<D: Directory> Appending<D> {
    fn append(&mut self, bytes: &[u8]) -> io::Result<()> {
        let added = bytes.len() as u64;
        if let Some(free) = self.directory.available_space()
            && free < added + self.length.min(MARGIN)
        {
            let why = format!("No space left on device, except {free} bytes for the log");
            return Err(io::Error::new(io::ErrorKind::StorageFull, why));
        }
        self.file.write_at(bytes, self.length)?;
        self.length += added;
        Ok(())
    }
}

impl<D: Directory> Write for Appending<D> {
    fn write(&mut self, bytes: &[u8]) -> io::Result<usize> {
        let appended = self.append(bytes);
        appended.map_err(|error| disk::named(&self.directory, "write", self.name, &error))?;
        Ok(bytes.len())
    }

    fn flush(&mut self) -> io::Result<()> {
        Ok(())
    }
}

/// Writes a snapshot's state.
pub struct SnapshotWriter<D: Directory> {
    head: Head,
    blocks: BlockWriter<Appending<D>>,
}

impl<D: Directory> Write for SnapshotWriter<D> {
    fn write(&mut self, bytes: &[u8]) -> io::Result<usize> {
        self.blocks.write(bytes)
    }

    fn flush(&mut self) -> io::Result<()> {
        Ok(())
    }
}

impl<D: Directory> WriteSnapshot for SnapshotWriter<D> {
    fn finish(mut self) -> Result<SnapshotInfo, StoreError> {
        self.blocks.finish().map_err(StoreError::new)?;
        let name = name(self.head.index, self.head.id);
        let Appending {
            directory,
            file,
            length,
            ..
        } = self.blocks.to;
        let finish = || {
            file.sync()?;
            directory.rename(UNFINISHED, &name)?;
            directory.sync_names().inspect_err(|_| {
                // Leave it under the name that `discard_created` removes.
                let _ = directory.rename(&name, UNFINISHED);
            })
        };
        finish().map_err(|error| StoreError::file(&directory, "write", &name, &error))?;
        Ok(self.head.into_info(length))
    }
}

/// Reads and verifies the state of a snapshot.
pub struct SnapshotReader<D: Directory> {
    blocks: Blocks<Sequential<D::File>>,
    block: Vec<u8>,
    read: usize,
    file: String,
}

impl<D: Directory> Read for SnapshotReader<D> {
    fn read(&mut self, buffer: &mut [u8]) -> io::Result<usize> {
        if self.read == self.block.len() {
            let offset = self.blocks.offset;
            self.block = self.blocks.next().map_err(|error| {
                io::Error::new(
                    error.kind(),
                    format!("{}, byte {offset}: {error}", self.file),
                )
            })?;
            self.read = 0;
        }
        let rest = &self.block[self.read..];
        let length = rest.len().min(buffer.len());
        buffer[..length].copy_from_slice(&rest[..length]);
        self.read += length;
        Ok(length)
    }
}

/// A snapshot that is being sent.
pub struct SentSnapshot<D: Directory>(Sent<D::File>);

enum Sent<F> {
    /// A file, and its name.
    File(F, String),
    Stream(Stream),
}

/// A snapshot that is being received.
pub struct ReceivedSnapshot<D: Directory> {
    to: Appending<D>,
    info: SnapshotInfo,
}

impl<D: Directory> SnapshotStore for SnapshotFiles<D> {
    type Writer = SnapshotWriter<D>;
    type Reader = SnapshotReader<D>;
    type Sent = SentSnapshot<D>;
    type Received = ReceivedSnapshot<D>;

    fn newest(&self) -> Result<Option<SnapshotInfo>, StoreError> {
        let Some((index, id)) = self.names()?.pop() else {
            return Ok(None);
        };
        let name = name(index, id);
        let Opened { head, length, .. } = self.blocks(&name)?;
        if (head.index, head.id) != (index, id) {
            let error = io::Error::other("the file belongs to another snapshot");
            return Err(self.failed("use", &name, &error));
        }
        Ok(Some(head.into_info(length)))
    }

    fn create(
        &self,
        index: Index,
        term: Term,
        conf_state: &ConfState,
    ) -> Result<SnapshotWriter<D>, StoreError> {
        let head = Head::new(index, term, conf_state);
        let file = self.directory.create(UNFINISHED, 0);
        let file = Appending {
            directory: self.directory.clone(),
            name: UNFINISHED,
            file: file.map_err(|error| self.failed("create", UNFINISHED, &error))?,
            length: 0,
        };
        let blocks = BlockWriter::new(&head, file).map_err(StoreError::new)?;
        Ok(SnapshotWriter { head, blocks })
    }

    fn open(&self, snapshot: &SnapshotInfo) -> Result<SnapshotReader<D>, StoreError> {
        let name = name(snapshot.index, snapshot.id);
        Ok(SnapshotReader {
            blocks: self.blocks(&name)?.blocks,
            block: Vec::new(),
            read: 0,
            file: self.directory.describe(&name),
        })
    }

    fn send(&self, snapshot: &SnapshotInfo) -> Result<SentSnapshot<D>, StoreError> {
        if let Some(stream) = self.streams.start(snapshot.id) {
            return Ok(SentSnapshot(Sent::Stream(stream.map_err(StoreError::new)?)));
        }
        let name = name(snapshot.index, snapshot.id);
        match self.directory.open(&name) {
            Ok(file) => Ok(SentSnapshot(Sent::File(file, name))),
            Err(error) if error.kind() == io::ErrorKind::NotFound => Err(StoreError::new(format!(
                "the snapshot at entry {} is no longer available",
                snapshot.index
            ))),
            Err(error) => Err(self.failed("open", &name, &error)),
        }
    }

    fn read_sent(
        &self,
        sent: &SentSnapshot<D>,
        buffer: &mut [u8],
        offset: u64,
    ) -> Result<usize, StoreError> {
        match &sent.0 {
            Sent::File(file, name) => {
                let read = file.read_at(buffer, offset);
                read.map_err(|error| self.failed("read", name, &error))
            }
            Sent::Stream(stream) => stream.read_at(buffer, offset).map_err(StoreError::new),
        }
    }

    fn receive(&self, snapshot: &SnapshotInfo) -> Result<(ReceivedSnapshot<D>, u64), StoreError> {
        let arrived = match self.blocks(RECEIVING) {
            Ok(begun) if begun.head.id == snapshot.id && begun.length <= snapshot.length => {
                begun.length
            }
            // The file is missing, belongs to another snapshot, or has an incomplete head.
            _ => 0,
        };
        let file = if arrived > 0 {
            self.directory.open(RECEIVING)
        } else {
            self.directory.create(RECEIVING, 0)
        };
        let file = file.map_err(|error| self.failed("create", RECEIVING, &error))?;
        let received = ReceivedSnapshot {
            to: Appending {
                directory: self.directory.clone(),
                name: RECEIVING,
                file,
                length: arrived,
            },
            info: snapshot.clone(),
        };
        Ok((received, arrived))
    }

    fn write_received(
        &self,
        received: &mut ReceivedSnapshot<D>,
        bytes: &[u8],
    ) -> Result<(), StoreError> {
        received.to.write_all(bytes).map_err(StoreError::new)
    }

    fn finish_received(&self, received: ReceivedSnapshot<D>) -> Result<(), StoreError> {
        let info = &received.info;
        let finish = || {
            let mut blocks = Blocks::new(Sequential {
                file: self.directory.open(RECEIVING)?,
                at: 0,
            });
            let head = Head::decode(&blocks.next()?).map_err(io::Error::other)?;
            while !blocks.next()?.is_empty() {}
            let is_expected = (head.id, head.index, head.term) == (info.id, info.index, info.term)
                && head.conf_state == info.conf_state
                && blocks.offset == received.to.file.length()?;
            if !is_expected {
                return Err(io::Error::other("a different snapshot was received"));
            }
            received.to.file.sync()?;
            self.directory
                .rename(RECEIVING, &name(info.index, info.id))?;
            self.directory.sync_names()
        };
        finish().map_err(|error| {
            // The next transfer must not resume from a damaged file.
            let _ = self.directory.remove(RECEIVING);
            self.failed("use", RECEIVING, &error)
        })
    }

    fn remove_before(&self, index: Index) -> Result<(), StoreError> {
        self.streams.remove_before(index);
        // Nobody resumes the transfer of an obsolete snapshot.
        if self.blocks(RECEIVING).is_ok_and(|it| it.head.index < index) {
            self.discard_received();
        }
        for (old, id) in self.names()?.into_iter().filter(|(old, _)| *old < index) {
            let name = name(old, id);
            let removed = self.directory.remove(&name);
            removed.map_err(|error| self.failed("remove", &name, &error))?;
        }
        Ok(())
    }

    fn discard_created(&self) {
        disk::discard(&self.directory, UNFINISHED);
    }

    fn discard_received(&self) {
        disk::discard(&self.directory, RECEIVING);
    }

    fn available_space(&self) -> Option<u64> {
        self.directory.available_space()
    }

    fn can_stream(&self) -> bool {
        true
    }

    fn stream(
        &self,
        last: EntryId,
        conf_state: &ConfState,
        state_bytes: u64,
        image: Image,
    ) -> Result<SnapshotInfo, StoreError> {
        let head = Head::new(last.index, last.term, conf_state);
        let length = head.length_with(state_bytes);
        self.streams.offer(head.clone(), image);
        Ok(head.into_info(length))
    }

    fn end_streams(&self) {
        self.streams.end();
    }
}

#[cfg(test)]
mod tests;
