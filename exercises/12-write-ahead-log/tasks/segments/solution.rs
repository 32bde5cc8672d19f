//! Deletes the segments whose entries are all in a durable snapshot, oldest first.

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
    // A segment ends just before the next one begins. The last segment has no successor, so it is
    // never deleted.
    let pairs = segments.windows(2);
    let old = pairs.take_while(|pair| pair[1].first - 1 <= index);
    old.map(|pair| pair[0].number).collect()
}
