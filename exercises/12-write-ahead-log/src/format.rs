//! The format of a log file, for the task in `recovery.rs`. You do not have to change this file.
//!
//! The file is preallocated and filled with zeros. Records are then written sequentially.
//! The next write starts only after the previous record is durable.
//!
//! A record fills whole sectors. The disk writes a sector completely or not at all. On a real disk
//! a sector has at least 512 bytes; here it has 16, so that you can read the examples:
//!
//! ```text
//! REC ____________   the length of the contents, their checksum, and a checksum of this sector
//! voted for node 2
//! in term 7.......
//! ```
//!
//! No sector of a record consists only of zeros.

/// The length of a sector in bytes.
pub const SECTOR: usize = 16;

const MAGIC: &[u8; 4] = b"REC ";

/// A record in a file.
#[derive(Clone, Debug, PartialEq, Eq)]
pub struct Record {
    /// What was written.
    pub contents: Vec<u8>,
    /// How many bytes of the file the record fills. This is a multiple of [`SECTOR`].
    pub length: usize,
}

/// Returns the record that starts at byte `at` of the file, if it is complete and its checksums
/// match.
pub fn record_at(file: &[u8], at: usize) -> Option<Record> {
    let (contents, checksum) = header_at(file, at)?;
    let begin = at + SECTOR;
    let contents = file.get(begin..begin + contents)?;
    (crc32fast::hash(contents) == checksum).then(|| Record {
        contents: contents.to_vec(),
        length: SECTOR + contents.len().next_multiple_of(SECTOR),
    })
}

/// Returns the length of the record that starts at byte `at`, if its first sector is intact. The
/// other sectors may be missing or damaged.
pub fn length_at(file: &[u8], at: usize) -> Option<usize> {
    let (contents, _) = header_at(file, at)?;
    Some(SECTOR + contents.next_multiple_of(SECTOR))
}

/// Whether all bytes are zero.
pub fn is_zero(bytes: &[u8]) -> bool {
    bytes.iter().all(|byte| *byte == 0)
}

/// Returns the length and checksum of the contents, if the header is intact.
fn header_at(file: &[u8], at: usize) -> Option<(usize, u32)> {
    let header: &[u8; SECTOR] = file.get(at..)?.first_chunk()?;
    let number = |at: usize| u32::from_le_bytes([0, 1, 2, 3].map(|byte| header[at + byte]));
    let is_intact = header.starts_with(MAGIC) && number(12) == crc32fast::hash(&header[..12]);
    is_intact.then(|| (number(4) as usize, number(8)))
}

/// For the tests: the bytes of a record. The contents must not contain zeros.
pub fn encode(contents: &[u8]) -> Vec<u8> {
    let length = u32::try_from(contents.len()).unwrap_or(u32::MAX);
    let mut bytes = MAGIC.to_vec();
    bytes.extend(length.to_le_bytes());
    bytes.extend(crc32fast::hash(contents).to_le_bytes());
    bytes.extend(crc32fast::hash(&bytes).to_le_bytes());
    bytes.extend(contents);
    bytes.resize(bytes.len().next_multiple_of(SECTOR), b'.');
    bytes
}
