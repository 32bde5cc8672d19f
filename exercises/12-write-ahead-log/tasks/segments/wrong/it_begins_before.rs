//! Deletes the segments that begin before the snapshot's last entry.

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
    let durable = snapshots.iter().filter(|snapshot| snapshot.is_durable);
    let index = durable.map(|snapshot| snapshot.index).max().unwrap_or(0);
    let earlier = segments.iter().take(segments.len().saturating_sub(1));
    let old = earlier.take_while(|segment| segment.first <= index);
    old.map(|segment| segment.number).collect()
}
