//! Reads a log without changing it, to examine its contents or to see what remains of a damaged
//! one.

use std::ops::RangeInclusive;
use std::sync::{Arc, RwLock};

use raft_kernel::{Entry, EntryId, Index};

use super::error::LogError;
use super::reader::WalReader;
use super::recover::{Reading, read_file, read_header, segments};
use super::scan::{End, later_frames};
use super::{WalSettings, segment};
use crate::disk::Directory;

/// The contents of a segment.
#[derive(Clone, Debug, PartialEq, Eq)]
pub struct SegmentReport {
    /// The path of the file.
    pub file: String,
    /// The length of the file in bytes, including reserved space.
    pub length: u64,
    /// The size of the header and the frames, in bytes.
    pub used: u64,
    /// The number of frames, one for each write.
    pub frames: u64,
    /// The number of entries written. Some may have been replaced since.
    pub entries: u64,
    /// The lowest index of the entries written, if there are any.
    pub first: Option<Index>,
    /// The last entry of the log, as of the final write to this segment.
    pub last: EntryId,
    /// Whether the segment ends with a torn write, which was never acknowledged.
    pub is_torn: bool,
}

/// The contents of a log.
#[derive(Debug)]
pub struct LogReport {
    /// The readable segments, in order. The last one may be readable only in part.
    pub segments: Vec<SegmentReport>,
    /// The entry that immediately precedes the log.
    pub before_first: EntryId,
    /// The last readable entry.
    pub last: EntryId,
    /// The highest recorded commit index.
    pub commit: Index,
    /// The first damage found, if any. The fields above describe the log up to the damage.
    pub damage: Option<LogError>,
    /// The entries that can still be read after the damage. The log cannot use them, because
    /// entries before them may be missing.
    pub after_damage: Vec<RangeInclusive<Index>>,
    /// The segment with the damage, and the end of its intact frames.
    intact_up_to: Option<(u64, u64)>,
}

impl LogReport {
    /// Visits the entries after the damage, in the order in which they were written. Later ones may
    /// replace earlier ones.
    pub fn visit_after_damage<D: Directory>(
        &self,
        directory: &D,
        visit: impl FnMut(Entry),
    ) -> Result<(), LogError> {
        if let Some(from) = self.intact_up_to {
            visit_later(directory, &segments(directory)?, from, visit);
        }
        Ok(())
    }
}

/// Reads and verifies the log in a directory, without changing anything.
///
/// # Errors
/// Fails if the directory cannot be read. Damage to the log is part of the report.
pub fn inspect<D: Directory>(directory: &D) -> Result<LogReport, LogError> {
    let (report, _) = read_stopped(directory)?;
    Ok(report)
}

/// Reads and verifies the log in a directory, and returns a reader for the entries before the first
/// damage. Does not change anything. No node may use the directory meanwhile.
///
/// # Errors
/// Fails if the directory cannot be read. Damage to the log is part of the report.
pub fn read_stopped<D: Directory>(directory: &D) -> Result<(LogReport, WalReader<D>), LogError> {
    let numbers = segments(directory)?;
    let mut reading = Reading::new(WalSettings {
        cache_bytes: 0,
        ..WalSettings::default()
    });
    let (mut reports, mut damage) = (Vec::new(), None);
    for (place, number) in numbers.iter().enumerate() {
        let is_last = place + 1 == numbers.len();
        let read = reading.read(directory, *number, is_last);
        if read.is_err() && reading.length == 0 {
            // Nothing was read. The cause may be a missing or damaged header in the next segment.
            // That header is read first, to find where the current segment's frames end. So try
            // again as if the current segment were the last one.
            let _ = reading.read(directory, *number, true);
        }
        // If even the header is invalid, nothing was read from this segment.
        let used = if read.is_err() && reading.frames == 0 {
            0
        } else {
            reading.end
        };
        reports.push(SegmentReport {
            file: directory.describe(&segment::name(*number)),
            length: reading.length,
            used,
            frames: reading.frames,
            entries: reading.entries,
            first: reading.first,
            last: reading.last(),
            is_torn: matches!(read, Ok(End::Torn)),
        });
        if let Err(error) = read {
            damage = Some((error, (*number, used)));
            break;
        }
    }
    let (damage, intact_up_to) = damage.unzip();
    let mut report = LogReport {
        segments: reports,
        before_first: reading.before_first(),
        last: reading.last(),
        commit: reading.commit(),
        damage,
        after_damage: Vec::new(),
        intact_up_to,
    };
    let mut after_damage = Vec::new();
    report.visit_after_damage(directory, |entry| add(&mut after_damage, entry.index))?;
    report.after_damage = after_damage;
    let (log, positions) = reading.into_positions();
    let reader = WalReader::new(directory.clone(), Arc::new(RwLock::new(positions)), log);
    Ok((report, reader))
}

/// Visits all readable entries from offset `from.1` of segment `from.0` onwards, including those in
/// later segments. They are visited in the order in which they were written.
fn visit_later<D: Directory>(
    directory: &D,
    numbers: &[u64],
    from: (u64, u64),
    mut visit: impl FnMut(Entry),
) {
    // Every segment contains the log's id, so one readable header is enough.
    let header = |number: &u64| read_header(directory, *number).ok();
    let Some(log) = numbers.iter().find_map(header).map(|header| header.log) else {
        return;
    };
    for number in numbers.iter().filter(|number| **number >= from.0) {
        let Ok(bytes) = read_file(directory, *number) else {
            continue;
        };
        let begin = if *number == from.0 { from.1 } else { 0 };
        let begin = usize::try_from(begin).unwrap_or(usize::MAX);
        later_frames(&bytes, begin, log)
            .flatten()
            .for_each(&mut visit);
    }
}

/// Adds an index to a list of ranges kept in write order.
fn add(ranges: &mut Vec<RangeInclusive<Index>>, index: Index) {
    match ranges.last_mut() {
        Some(last) if (*last.start()..=last.end() + 1).contains(&index) => {
            *last = *last.start()..=index.max(*last.end());
        }
        _ => ranges.push(index..=index),
    }
}
