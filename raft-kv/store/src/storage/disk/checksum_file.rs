//! Saves the [checksums](super::checksums) beside the store, so that it opens without being read.
//!
//! The file is only a cache, so it is never synced, and errors are ignored. It names the headers of
//! the database for which it is valid. A header contains the checksums of the roots, so it
//! identifies all pages in use. If the database has another header, or if this file is incomplete,
//! the store is verified in full. That is the usual result of a power failure, and of a run of a
//! program that does not know this file.
//!
//! ```text
//! offset  size  field, in little-endian order
//!      0     8  magic, "RSRSUMS" and the version, 1
//!      8     8  the length and the CRC-32 of the database's header
//!     16     8  the same for the header that the database is about to write
//!     24     4  the CRC-32 of bytes 0 to 23, followed by the CRC-32 of each chunk
//!   4096        chunks of 1024 checksums, one for each block of the database
//! ```

use std::collections::BTreeSet;
use std::fs;
use std::io::{self, Seek, SeekFrom, Write};
use std::path::{Path, PathBuf};

const MAGIC: &[u8; 8] = b"RSRSUMS\x01";

/// The number of checksums that are written together.
pub(super) const CHUNK: usize = 1024;
const CHUNK_BYTES: usize = 4 * CHUNK;

/// The size of the fields before the file's own checksum.
const HEAD: usize = 24;

/// Identifies a header of the database. The default matches none.
#[derive(Clone, Copy, Debug, Default, PartialEq, Eq)]
pub(super) struct HeaderId {
    pub(super) length: u32,
    checksum: u32,
}

impl HeaderId {
    pub(super) fn of(header: &[u8]) -> Self {
        HeaderId {
            length: u32::try_from(header.len()).unwrap_or(0),
            checksum: crc32fast::hash(header),
        }
    }
}

/// The name is extended, so that it differs from that of the store, whatever that is called.
fn path_beside(store: &Path) -> PathBuf {
    let mut path = store.as_os_str().to_owned();
    path.push(".checksums");
    path.into()
}

fn numbers(bytes: &[u8]) -> impl Iterator<Item = u32> {
    let (numbers, _) = bytes.as_chunks();
    numbers.iter().copied().map(u32::from_le_bytes)
}

fn seal(head: &[u8], chunks: impl Iterator<Item = u32>) -> u32 {
    let mut seal = crc32fast::Hasher::new();
    seal.update(head);
    chunks.for_each(|chunk| seal.update(&chunk.to_le_bytes()));
    seal.finalize()
}

/// The contents of an intact file.
#[derive(Debug)]
pub(crate) struct SavedChecksums {
    pub(super) headers: [HeaderId; 2],
    pub(super) checksums: Vec<u32>,
}

impl SavedChecksums {
    /// Reads the checksums of the file `store`, if they are there and intact.
    pub(crate) fn read(store: &Path) -> Option<Self> {
        SavedChecksums::parse(&fs::read(path_beside(store)).ok()?)
    }

    fn parse(bytes: &[u8]) -> Option<Self> {
        let (head, chunks) = bytes.split_at_checked(CHUNK_BYTES)?;
        let mut fields = numbers(head.strip_prefix(MAGIC)?);
        let mut header = || {
            let (length, checksum) = (fields.next()?, fields.next()?);
            (length as usize <= CHUNK_BYTES).then_some(HeaderId { length, checksum })
        };
        let headers = [header()?, header()?];
        let found = seal(
            &head[..HEAD],
            chunks.chunks(CHUNK_BYTES).map(crc32fast::hash),
        );
        (fields.next()? == found).then(|| SavedChecksums {
            headers,
            checksums: numbers(chunks).collect(),
        })
    }
}

/// The open file.
#[derive(Debug)]
pub(super) struct ChecksumFile {
    file: fs::File,
    /// The CRC-32 of each chunk in the file.
    chunks: Vec<u32>,
}

impl ChecksumFile {
    /// Replaces the file beside `store`. A database that a snapshot has replaced may still be open,
    /// and then writes to the old file, which has no name.
    pub(super) fn create(store: &Path) -> io::Result<Self> {
        Ok(ChecksumFile {
            file: crate::storage::file::create_private(&path_beside(store))?,
            chunks: Vec::new(),
        })
    }

    /// Brings the file up to date, and makes it valid for `headers`. There are now `count` chunks,
    /// which `chunk` returns. Those that are not new or `changed` must be as in the last successful
    /// call.
    pub(super) fn update(
        &mut self,
        headers: [HeaderId; 2],
        (count, changed): (usize, &BTreeSet<usize>),
        chunk: impl Fn(usize) -> [u32; CHUNK],
    ) -> io::Result<()> {
        if count < self.chunks.len() {
            self.file.set_len(((1 + count) * CHUNK_BYTES) as u64)?;
            self.chunks.truncate(count);
        }
        let known = self.chunks.len();
        for at in changed.range(..known).copied().chain(known..count) {
            let numbers = chunk(at).map(u32::to_le_bytes);
            self.write_at((1 + at) * CHUNK_BYTES, numbers.as_flattened())?;
            let checksum = crc32fast::hash(numbers.as_flattened());
            match self.chunks.get_mut(at) {
                Some(old) => *old = checksum,
                None => self.chunks.push(checksum),
            }
        }
        let mut head = MAGIC.to_vec();
        for header in headers {
            head.extend(header.length.to_le_bytes());
            head.extend(header.checksum.to_le_bytes());
        }
        head.extend(seal(&head, self.chunks.iter().copied()).to_le_bytes());
        self.write_at(0, &head)
    }

    fn write_at(&mut self, offset: usize, bytes: &[u8]) -> io::Result<()> {
        self.file.seek(SeekFrom::Start(offset as u64))?;
        self.file.write_all(bytes)
    }

    pub(super) fn discard(self) {
        let _ = self.file.set_len(0);
    }
}

#[cfg(test)]
mod tests {
    use proptest::prelude::*;

    use super::*;

    proptest! {
        #![proptest_config(ProptestConfig::with_cases(64))]

        #[test]
        fn a_changed_or_truncated_file_is_not_believed(at: prop::sample::Index, bit in 0..8) {
            let directory = tempfile::tempdir()?;
            let store = directory.path().join("store");
            let headers = [HeaderId::of(b"old"), HeaderId::of(b"new")];
            let mut file = ChecksumFile::create(&store)?;
            file.update(headers, (3, &BTreeSet::new()), |_| [1; CHUNK])?;
            file.update(headers, (2, &BTreeSet::from([1, 2])), |_| [2; CHUNK])?;
            let mut bytes = fs::read(path_beside(&store))?;
            let saved = SavedChecksums::parse(&bytes).expect("the file is intact");
            prop_assert_eq!(saved.headers, headers);
            prop_assert_eq!(saved.checksums, [[1; CHUNK], [2; CHUNK]].concat());

            prop_assert!(SavedChecksums::parse(&bytes[..at.index(bytes.len())]).is_none());
            for at in [at.index(HEAD + 4), CHUNK_BYTES + at.index(2 * CHUNK_BYTES)] {
                bytes[at] ^= 1_u8 << bit;
                prop_assert!(SavedChecksums::parse(&bytes).is_none());
                bytes[at] ^= 1_u8 << bit;
            }
        }
    }
}
