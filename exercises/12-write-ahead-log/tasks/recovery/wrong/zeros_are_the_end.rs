//! The log ends where the zeros begin.

use crate::format::{SECTOR, is_zero, length_at, record_at};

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
    let mut log = Log::default();
    while let Some(record) = record_at(file, log.end) {
        log.end += record.length;
        log.records.push(record.contents);
    }
    if may_be_dropped(&file[log.end..]) {
        Ok(log)
    } else {
        Err(Damaged { at: log.end })
    }
}

/// Whether a sector of the next record is missing.
fn may_be_dropped(rest: &[u8]) -> bool {
    let length = length_at(rest, 0).unwrap_or(SECTOR).min(rest.len());
    let mut sectors = rest[..length].chunks(SECTOR);
    rest.is_empty() || sectors.any(is_zero)
}
