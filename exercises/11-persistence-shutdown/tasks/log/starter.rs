//! Extend: an append-only log.
//!
//! **Retired: skip this task**, unless your teacher has set it. The book no longer uses it.
//!
//! This task stands alone: its tests use neither your crate nor our copy of it.
//!
//! The chapter's node rewrites its whole file on every write, which gets slower as the log grows.
//! Appending takes the same time however long the log is. But now two things can be wrong with the
//! file, and you must distinguish them:
//!
//! - **The power failed during an append.** The file ends with an incomplete record. The node has
//!   not promised anything about that record, so it starts without it.
//! - **A byte has changed.** The node has promised to keep the records from there on, and has lost
//!   them. It must not start as if they had never existed.
//!
//! Define the format of a record, and write both functions. `crc32fast::hash(bytes)` returns a
//! 32-bit checksum.

/// The content of a log file.
#[derive(Clone, Debug, PartialEq, Eq)]
pub struct Log {
    /// The contents of the complete records, in order.
    pub records: Vec<Vec<u8>>,
    /// Where the last of them ends, in bytes from the start of the file. Everything after it
    /// belongs to an incomplete append, and the next record overwrites it.
    pub end: usize,
}

/// The file is damaged.
#[derive(Clone, Copy, Debug, PartialEq, Eq)]
pub struct Damaged {
    /// Where the first damaged record starts, in bytes from the start of the file.
    pub at: usize,
}

/// Returns the bytes to append to the file for a record with these contents.
pub fn record(contents: &[u8]) -> Vec<u8> {
    todo!("record: what has to come before the contents?")
}

/// Reads a file of records. The last record may be incomplete.
pub fn read(file: &[u8]) -> Result<Log, Damaged> {
    todo!("read: one record after the other. Which are incomplete, and which are damaged?")
}
