//! Snapshots as files in a directory.

use std::collections::hash_map::RandomState;
use std::hash::{BuildHasher, Hasher};
use std::io::{self, Read, Write};

use raft_kernel::{ConfState, Index, Term};

use super::blocks::{BLOCK, Blocks, Head, encode_block};
use super::{SnapshotInfo, SnapshotStore, WriteSnapshot};
use crate::disk::{DataFile, Directory};
use crate::store::StoreError;

const SUFFIX: &str = ".snapshot";

/// The temporary name of a snapshot of this node's own state.
const UNFINISHED: &str = "snapshot.tmp";

/// The temporary name of a snapshot that is being received. Only one is received at a time.
const RECEIVING: &str = "receiving.tmp";

/// Stores each snapshot in a file, whose name contains the index of its last entry.
#[derive(Clone, Debug)]
pub struct SnapshotFiles<D> {
    directory: D,
}

fn name(index: Index, id: u64) -> String {
    format!("{index:020}-{id:016x}{SUFFIX}")
}

/// Returns the index and the id in the file name of a snapshot.
fn parse_name(file: &str) -> Option<(Index, u64)> {
    let (index, id) = file.strip_suffix(SUFFIX)?.split_once('-')?;
    let (index, id) = (index.parse().ok()?, u64::from_str_radix(id, 16).ok()?);
    (name(index, id) == file).then_some((index, id))
}

impl<D: Directory> SnapshotFiles<D> {
    /// Uses the snapshots in this directory.
    pub fn new(directory: D) -> Self {
        SnapshotFiles { directory }
    }

    fn failed(&self, doing: &str, name: &str, error: &io::Error) -> StoreError {
        let file = self.directory.describe(name);
        StoreError::new(format!("cannot {doing} {file}: {error}"))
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

/// Writes a snapshot's state.
pub struct SnapshotWriter<D: Directory> {
    files: SnapshotFiles<D>,
    file: D::File,
    head: Head,
    /// The bytes that do not fill a block yet.
    block: Vec<u8>,
    encoded: Vec<u8>,
    checksum: u32,
    length: u64,
}

impl<D: Directory> SnapshotWriter<D> {
    fn write_block(&mut self) -> io::Result<()> {
        self.encoded.clear();
        self.checksum = encode_block(self.checksum, &self.block, &mut self.encoded);
        self.block.clear();
        self.file.write_at(&self.encoded, self.length)?;
        self.length += self.encoded.len() as u64;
        Ok(())
    }
}

impl<D: Directory> Write for SnapshotWriter<D> {
    fn write(&mut self, bytes: &[u8]) -> io::Result<usize> {
        let taken = bytes.len().min(BLOCK - self.block.len());
        self.block.extend_from_slice(&bytes[..taken]);
        if self.block.len() == BLOCK {
            self.write_block()?;
        }
        Ok(taken)
    }

    fn flush(&mut self) -> io::Result<()> {
        Ok(())
    }
}

impl<D: Directory> WriteSnapshot for SnapshotWriter<D> {
    fn finish(mut self) -> Result<SnapshotInfo, StoreError> {
        let name = name(self.head.index, self.head.id);
        let mut finish = || {
            if !self.block.is_empty() {
                self.write_block()?;
            }
            self.write_block()?;
            self.file.sync()?;
            self.files.directory.rename(UNFINISHED, &name)?;
            self.files.directory.sync_names()
        };
        finish().map_err(|error| self.files.failed("write", &name, &error))?;
        Ok(SnapshotInfo {
            id: self.head.id,
            index: self.head.index,
            term: self.head.term,
            conf_state: self.head.conf_state,
            length: self.length,
        })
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
pub struct SentSnapshot<D: Directory> {
    file: D::File,
    name: String,
}

/// A snapshot that is being received.
pub struct ReceivedSnapshot<D: Directory> {
    file: D::File,
    info: SnapshotInfo,
    length: u64,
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
        Ok(Some(SnapshotInfo {
            id,
            index,
            term: head.term,
            conf_state: head.conf_state,
            length,
        }))
    }

    fn create(
        &self,
        index: Index,
        term: Term,
        conf_state: &ConfState,
    ) -> Result<SnapshotWriter<D>, StoreError> {
        let head = Head {
            id: RandomState::new().build_hasher().finish(),
            index,
            term,
            conf_state: conf_state.clone(),
        };
        let begin = || {
            let file = self.directory.create(UNFINISHED, 0)?;
            let mut writer = SnapshotWriter {
                files: self.clone(),
                file,
                block: head.encode(),
                head,
                encoded: Vec::new(),
                checksum: 0,
                length: 0,
            };
            writer.write_block()?;
            Ok(writer)
        };
        begin().map_err(|error| self.failed("create", UNFINISHED, &error))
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
        let name = name(snapshot.index, snapshot.id);
        let file = self.directory.open(&name);
        let file = file.map_err(|error| self.failed("open", &name, &error))?;
        Ok(SentSnapshot { file, name })
    }

    fn read_sent(
        &self,
        sent: &SentSnapshot<D>,
        buffer: &mut [u8],
        offset: u64,
    ) -> Result<usize, StoreError> {
        let read = sent.file.read_at(buffer, offset);
        read.map_err(|error| self.failed("read", &sent.name, &error))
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
            file,
            info: snapshot.clone(),
            length: arrived,
        };
        Ok((received, arrived))
    }

    fn write_received(
        &self,
        received: &mut ReceivedSnapshot<D>,
        bytes: &[u8],
    ) -> Result<(), StoreError> {
        let written = received.file.write_at(bytes, received.length);
        written.map_err(|error| self.failed("write", RECEIVING, &error))?;
        received.length += bytes.len() as u64;
        Ok(())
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
                && blocks.offset == received.file.length()?;
            if !is_expected {
                return Err(io::Error::other("a different snapshot was received"));
            }
            received.file.sync()?;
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
        for (old, id) in self.names()?.into_iter().filter(|(old, _)| *old < index) {
            let name = name(old, id);
            let removed = self.directory.remove(&name);
            removed.map_err(|error| self.failed("remove", &name, &error))?;
        }
        Ok(())
    }
}

#[cfg(test)]
mod tests {
    use super::*;
    use crate::testing::{Fate, SimulatedDirectory};

    type Files = SnapshotFiles<SimulatedDirectory>;

    fn make(files: &Files, index: Index, state: &[u8]) -> Result<SnapshotInfo, StoreError> {
        let mut writer = files.create(index, 2, &ConfState::of_voters([1, 2, 3]))?;
        writer.write_all(state).map_err(StoreError::new)?;
        writer.finish()
    }

    fn state(files: &Files, info: &SnapshotInfo) -> Vec<u8> {
        let mut bytes = Vec::new();
        let read = files
            .open(info)
            .expect("the snapshot exists")
            .read_to_end(&mut bytes);
        read.expect("the snapshot is intact");
        bytes
    }

    fn large() -> Vec<u8> {
        (0..3 * BLOCK + 5).map(|at| at.to_le_bytes()[0]).collect()
    }

    #[test]
    fn snapshots_round_trip_and_the_newest_is_found() {
        let directory = SimulatedDirectory::new();
        let files = SnapshotFiles::new(directory.clone());
        assert_eq!(files.newest().expect("listing works"), None);
        let empty = make(&files, 5, &[]).expect("the disk works");
        let newest = make(&files, 40, &large()).expect("the disk works");
        let files = SnapshotFiles::new(directory.after_crash(Fate::Lost));
        assert_eq!(
            files.newest().expect("listing works").as_ref(),
            Some(&newest)
        );
        assert_eq!(state(&files, &newest), large());
        assert_eq!(state(&files, &empty), []);
        files.remove_before(40).expect("the disk works");
        assert!(files.open(&empty).is_err() && files.open(&newest).is_ok());
    }

    #[test]
    fn a_crash_leaves_the_old_snapshot_or_the_new_one() {
        for operations in 0..30 {
            let directory = SimulatedDirectory::new();
            let files = SnapshotFiles::new(directory.clone());
            let old = make(&files, 5, b"old").expect("the disk works");
            directory.fail_after(operations);
            let new = make(&files, 9, &large());
            let files = SnapshotFiles::new(directory.after_crash(Fate::Lost));
            let found = files
                .newest()
                .expect("listing works")
                .expect("a snapshot exists");
            match new {
                Ok(new) => assert_eq!((state(&files, &new), found), (large(), new)),
                Err(_) => assert_eq!((state(&files, &old), found), (b"old".to_vec(), old)),
            }
        }
    }

    #[test]
    fn every_changed_byte_is_detected() {
        let directory = SimulatedDirectory::new();
        let files = SnapshotFiles::new(directory.clone());
        let info = make(&files, 7, b"a short state").expect("the disk works");
        let name = name(info.index, info.id);
        let whole = directory.read(&name).expect("the file exists");
        for at in 0..whole.len() {
            let mut changed = whole.clone();
            changed[at] ^= 4;
            directory.write(&name, changed);
            let read = files.open(&info).and_then(|mut reader| {
                let read = reader.read_to_end(&mut Vec::new());
                read.map_err(StoreError::new)
            });
            let error = read
                .err()
                .unwrap_or_else(|| panic!("byte {at}"))
                .to_string();
            assert!(error.contains(&name), "{error}");
        }
    }

    #[test]
    fn an_interrupted_transfer_is_resumed() {
        let (ours, theirs) = (SimulatedDirectory::new(), SimulatedDirectory::new());
        let (from, to) = (SnapshotFiles::new(ours), SnapshotFiles::new(theirs.clone()));
        let info = make(&from, 7, &large()).expect("the disk works");
        let sent = from.send(&info).expect("the snapshot exists");
        from.remove_before(100).expect("the disk works");

        let mut moved = 0;
        let mut piece = vec![0; 1000];
        let mut interruptions = 0;
        loop {
            let (mut received, arrived) = to.receive(&info).expect("the disk works");
            assert_eq!(arrived, moved, "nothing is sent twice");
            for _ in 0..50 {
                let read = from
                    .read_sent(&sent, &mut piece, moved)
                    .expect("the file is still open");
                to.write_received(&mut received, &piece[..read])
                    .expect("the disk works");
                moved += read as u64;
            }
            if moved == info.length {
                to.finish_received(received)
                    .expect("the snapshot is intact");
                break;
            }
            interruptions += 1;
        }
        assert!(interruptions > 2);
        let to = SnapshotFiles::new(theirs.after_crash(Fate::Lost));
        assert_eq!(to.newest().expect("listing works").as_ref(), Some(&info));
        assert_eq!(state(&to, &info), large());
    }

    #[test]
    fn a_snapshot_damaged_in_transit_is_refused_and_removed() {
        let directory = SimulatedDirectory::new();
        let files = SnapshotFiles::new(directory);
        let info = make(&files, 7, b"state").expect("the disk works");
        let sent = files.send(&info).expect("the snapshot exists");
        let mut bytes = vec![0; 1000];
        let length = files
            .read_sent(&sent, &mut bytes, 0)
            .expect("the file is still open");
        bytes[length - 10] ^= 1;
        let (mut received, _) = files.receive(&info).expect("the disk works");
        files
            .write_received(&mut received, &bytes[..length])
            .expect("the disk works");
        assert!(files.finish_received(received).is_err());
        assert_eq!(files.receive(&info).expect("the disk works").1, 0);
    }
}
