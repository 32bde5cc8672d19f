//! Verifies every block that is read from the file.
//!
//! `redb` verifies its own checksums only if it is asked to when it opens the file. That check reads
//! every page in use, so the checksum of a block can be taken from its first read, or from its last
//! write. These checksums stay in memory, where they take 1 MiB for each GiB of the file. They cover
//! values, keys and the structure of the B-trees alike, and need no change to the file's format.
//! With a [saved copy](super::checksum_file), the next start can do without the check.

use std::collections::BTreeSet;
use std::io;
use std::path::Path;
use std::sync::Mutex;

use redb::StorageBackend;

use super::checksum_file::{CHUNK, ChecksumFile, HeaderId, SavedChecksums};
use crate::locks::lock;

/// The number of bytes that one checksum covers: the size of the database's smallest page.
const BLOCK: usize = 4096;

/// Stands for a block that has been neither read nor written.
const UNKNOWN: u32 = 0;

/// A file whose reads return what was written, or fail.
#[derive(Debug)]
pub(super) struct Checked {
    storage: Box<dyn StorageBackend>,
    checksums: Mutex<Checksums>,
    unsynced: Mutex<Unsynced>,
    saving: Mutex<Saving>,
}

/// The checksum of each block.
#[derive(Debug, Default)]
struct Checksums {
    all: Vec<u32>,
    /// The chunks that have changed since they were saved.
    changed: BTreeSet<usize>,
}

/// What ties the saved checksums to a state of the database.
#[derive(Debug, Default)]
struct Saving {
    file: Option<ChecksumFile>,
    /// The header that was written last.
    header: HeaderId,
    /// The headers for which the loaded checksums are valid, until the database writes another one.
    expected: Option<[HeaderId; 2]>,
}

/// The writes since the last successful sync.
#[derive(Debug, Default)]
struct Unsynced {
    /// The offset and the length of each page.
    pages: Vec<(u64, usize)>,
    /// The file's header, which is shorter than a block and has no checksum here.
    header: Option<Vec<u8>>,
    has_sync_failed: bool,
}

fn checksums(bytes: &[u8]) -> Vec<u32> {
    let checksum = |block: &[u8; BLOCK]| crc32fast::hash(block).max(UNKNOWN + 1);
    bytes.as_chunks().0.iter().map(checksum).collect()
}

fn block_at(offset: u64) -> usize {
    usize::try_from(offset / BLOCK as u64).unwrap_or(usize::MAX)
}

impl SavedChecksums {
    /// Whether a file of `length` bytes has every block that these checksums know.
    pub(crate) fn fit_into(&self, length: u64) -> bool {
        let mut beyond = self.checksums.iter().skip(block_at(length));
        beyond.all(|checksum| *checksum == UNKNOWN)
    }
}

impl Checksums {
    fn get(&self, block: usize) -> u32 {
        self.all.get(block).copied().unwrap_or(UNKNOWN)
    }

    fn set(&mut self, block: usize, checksum: u32) {
        if self.all.len() <= block {
            self.all.resize(block + 1, UNKNOWN);
        }
        self.all[block] = checksum;
        self.changed.insert(block / CHUNK);
    }
}

impl Checked {
    pub(super) fn new(storage: Box<dyn StorageBackend>) -> Self {
        Checked {
            storage,
            checksums: Mutex::default(),
            unsynced: Mutex::default(),
            saving: Mutex::default(),
        }
    }

    pub(super) fn begin_with(&self, saved: Option<SavedChecksums>) {
        // Until the database is open, the checksums may be incomplete, and must not be saved.
        *lock(&self.saving) = Saving {
            expected: saved.as_ref().map(|saved| saved.headers),
            ..Saving::default()
        };
        // Saved checksums of free blocks may be out of date, and a full check may read such blocks.
        lock(&self.checksums).all = saved.map_or_default(|saved| saved.checksums);
    }

    pub(super) fn keep_checksums(&self, store: &Path) {
        let mut saving = lock(&self.saving);
        saving.file = ChecksumFile::create(store).ok();
        let header = saving.header;
        self.save_checksums(&mut saving, header);
    }

    pub(super) fn discard_checksums(&self) {
        if let Some(file) = lock(&self.saving).file.take() {
            file.discard();
        }
    }

    /// Saves the checksums before the header `next` is written. A two-phase commit writes its pages
    /// before the header that commits it, so the checksums are right for both headers. `compact`
    /// commits in one phase, and a crash during it makes the next start check the whole file.
    fn save_checksums(&self, saving: &mut Saving, next: HeaderId) {
        let Some(file) = &mut saving.file else {
            return;
        };
        let mut checksums = lock(&self.checksums);
        let count = checksums.all.len().div_ceil(CHUNK);
        let changed = std::mem::take(&mut checksums.changed);
        // Readers need this lock.
        drop(checksums);
        let updated = file.update([saving.header, next], (count, &changed), |chunk| {
            let checksums = lock(&self.checksums);
            std::array::from_fn(|at| checksums.get(chunk * CHUNK + at))
        });
        if updated.is_err() {
            lock(&self.checksums).changed.extend(changed);
        }
    }

    /// Fails if the loaded checksums belong to another state of the database. This is checked when
    /// the database reads its header, because by then it has locked the file.
    fn check_header(&self) -> io::Result<()> {
        let Some(expected) = lock(&self.saving).expected else {
            return Ok(());
        };
        for expected in expected.into_iter().filter(|it| it.length > 0) {
            let mut header = vec![0; expected.length as usize];
            self.storage.read(0, &mut header)?;
            if HeaderId::of(&header) == expected {
                return Ok(());
            }
        }
        Err(io::Error::other("the saved checksums are out of date"))
    }

    pub(super) fn storage(&self) -> &dyn StorageBackend {
        &*self.storage
    }

    pub(super) fn read(&self, offset: u64, out: &mut [u8]) -> io::Result<()> {
        self.storage.read(offset, out)?;
        if offset == 0 {
            return self.check_header();
        }
        let found = checksums(out);
        let mut all = lock(&self.checksums);
        for (at, found) in (offset..).step_by(BLOCK).zip(found) {
            let expected = all.get(block_at(at));
            if expected == UNKNOWN {
                all.set(block_at(at), found);
            } else if expected != found {
                let message = format!("the block at offset {at} has the wrong checksum");
                return Err(io::Error::new(io::ErrorKind::InvalidData, message));
            }
        }
        Ok(())
    }

    pub(super) fn write(&self, offset: u64, bytes: &[u8]) -> io::Result<()> {
        if offset == 0 {
            let (mut saving, header) = (lock(&self.saving), HeaderId::of(bytes));
            self.save_checksums(&mut saving, header);
            self.storage.write(offset, bytes)?;
            (saving.header, saving.expected) = (header, None);
            drop(saving);
            lock(&self.unsynced).header = Some(bytes.to_vec());
            return Ok(());
        }
        self.storage.write(offset, bytes)?;
        let new = checksums(bytes);
        let mut all = lock(&self.checksums);
        for (block, checksum) in (block_at(offset)..).zip(new) {
            all.set(block, checksum);
        }
        drop(all);
        lock(&self.unsynced).pages.push((offset, bytes.len()));
        Ok(())
    }

    pub(super) fn resize(&self, length: u64) -> io::Result<()> {
        self.storage.set_len(length)?;
        let mut checksums = lock(&self.checksums);
        checksums.all.truncate(block_at(length));
        checksums.changed.insert(block_at(length) / CHUNK);
        drop(checksums);
        let is_left = |(offset, size): &(u64, usize)| offset + *size as u64 <= length;
        lock(&self.unsynced).pages.retain(is_left);
        Ok(())
    }

    pub(super) fn sync(&self) -> io::Result<()> {
        let mut unsynced = lock(&self.unsynced);
        if unsynced.has_sync_failed {
            self.write_again(&unsynced)?;
        }
        unsynced.has_sync_failed = true;
        self.storage.sync_data()?;
        *unsynced = Unsynced::default();
        Ok(())
    }

    /// After a failed sync, the operating system may consider pages written although they are not.
    /// Another sync would then succeed without saving them.
    fn write_again(&self, unsynced: &Unsynced) -> io::Result<()> {
        for &(offset, length) in &unsynced.pages {
            let mut page = vec![0; length];
            self.read(offset, &mut page)?;
            self.storage.write(offset, &page)?;
        }
        match &unsynced.header {
            Some(header) => Ok(self.storage.write(0, header)?),
            None => Ok(()),
        }
    }
}
