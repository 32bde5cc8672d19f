//! Extend: what is left of a log after a crash?
//!
//! This task stands alone: its tests use neither your crate nor our copy of it.
//!
//! The simplest log is a file that grows with each record. Here the file is preallocated and
//! filled with zeros, as in `raft-node`. So it always has the same length, and something else has
//! to show where the log ends.
//!
//! Write the function that reads the log when a node starts. What follows the last valid record may
//! be:
//!
//! - **Nothing.** Only zeros, or the end of the file.
//! - **A torn write.** The power failed while a record was being written, and some of its sectors
//!   are missing. The record was never acknowledged, so the node starts without it.
//! - **Damage.** A record was written completely, and has changed since. The node must not start.
//!
//! `format.rs` describes the file, and has the functions `record_at`, `length_at` and `is_zero`.

/// The records of a log.
#[derive(Clone, Debug, Default, PartialEq, Eq)]
pub struct Log {
    /// The contents of the records, in order.
    pub records: Vec<Vec<u8>>,
    /// Where the last of them ends, in bytes from the start of the file.
    pub end: usize,
}

/// The file is damaged.
#[derive(Clone, Copy, Debug, PartialEq, Eq)]
pub struct Damaged {
    /// Where the first damaged record starts, in bytes from the start of the file.
    pub at: usize,
}

/// Reads the log in a file.
pub fn recover(file: &[u8]) -> Result<Log, Damaged> {
    todo!("recover: read the valid records. What follows them?")
}
