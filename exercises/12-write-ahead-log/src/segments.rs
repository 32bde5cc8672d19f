//! Write: which log files can be deleted?
//!
//! This task stands alone: its tests use neither your crate nor our copy of it.
//!
//! A log consists of several files called segments. The node appends to the last one. From time to
//! time it takes a snapshot, which replaces the entries up to its index. Old segments can then be
//! deleted.
//!
//! The node may crash at any time, even between two deletions. It must always be able to start
//! again, from a snapshot and all the entries after it.

/// A file of the log.
#[derive(Clone, Copy, Debug, PartialEq, Eq)]
pub struct Segment {
    /// The number of the file.
    pub number: u64,
    /// The index of its first entry. The segment ends just before the next one begins.
    pub first: u64,
}

/// A snapshot of the state machine.
#[derive(Clone, Copy, Debug, PartialEq, Eq)]
pub struct Snapshot {
    /// The index of the last entry that it contains.
    pub index: u64,
    /// Whether it has been fully written to disk. If not, it is still being written.
    pub is_durable: bool,
}

/// Returns the numbers of the segments that can be deleted, in the order in which to delete them.
///
/// `segments` are all files of the log, in order. `snapshots` are in no particular order.
pub fn to_delete(segments: &[Segment], snapshots: &[Snapshot]) -> Vec<u64> {
    todo!("to_delete: which entries does the node still need?")
}
