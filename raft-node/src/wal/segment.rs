//! Segments: the files of a log, and their headers.
//!
//! ```text
//! offset  size  field
//!      0     8  magic, "RSRWAL\r\n"
//!      8     4  version, 1
//!     12     4  1 if the log restarts here, after a snapshot; else 0
//!     16     8  the log's id, drawn at random when it was created
//!     24     8  number of the segment: 1 for the first, then counting up
//!     32     8  where the frames of the segment before this one end
//!     40     8  number of the first frame
//!     48     8  index of the last entry before this segment
//!     56     8  term of that entry
//!     64     4  checksum of the header of the last frame before this segment
//!     72     8  length that the file was created with
//!     80        zero bytes
//!    508     4  checksum of bytes 0 to 507
//!    512        frames
//! ```
//!
//! A segment is created under a temporary name, synced, and then renamed. So every segment has a
//! complete header, even after a power failure, and the last segment has the full length that it
//! was created with. Before a frame is written to a new segment, the previous one is *sealed*: it
//! durably gets [another length](sealed_length). So a log whose last segment is sealed has lost
//! its end.

use raft_kernel::EntryId;

use super::SECTOR;
use super::frame::ALIGNMENT;

/// The size of the header in bytes. It fills a sector, so that frames begin in the next one.
pub(super) const HEADER: usize = SECTOR;

/// The `\r\n` detects files that were mangled by newline conversion.
const MAGIC: [u8; 8] = *b"RSRWAL\r\n";

const VERSION: u32 = 1;

const CHECKSUM_AT: usize = HEADER - 4;

/// The suffix of segment file names.
const SUFFIX: &str = ".log";

/// The temporary name of a segment that is being created.
pub(super) const UNFINISHED: &str = "segment.tmp";

/// The length of a sealed segment that was created with `length` bytes, and whose frames end at
/// `end`. This frees the unused space. If there is none, the file grows by a few zeros instead.
pub(super) fn sealed_length(end: u64, length: u64) -> u64 {
    if end < length {
        end
    } else {
        end + ALIGNMENT as u64
    }
}

#[derive(Clone, Copy, Debug, Default, PartialEq, Eq)]
pub(super) struct Header {
    /// Whether the log restarts here, because a snapshot has replaced everything before.
    pub(super) begins_anew: bool,
    pub(super) log: u64,
    pub(super) number: u64,
    /// The end of the frames in the previous segment.
    pub(super) previous_end: u64,
    pub(super) next_frame: u64,
    /// The last entry before this segment.
    pub(super) before: EntryId,
    /// The checksum of the header of the last frame before this segment.
    pub(super) previous: u32,
    /// The length that the file was created with.
    pub(super) length: u64,
}

/// Why a segment header cannot be read.
#[derive(Clone, Copy, Debug, PartialEq, Eq)]
pub(super) enum Unreadable {
    Foreign,
    OtherVersion(u32),
    Damaged,
}

impl Header {
    pub(super) fn encode(&self) -> [u8; HEADER] {
        let mut bytes = [0; HEADER];
        let mut write = |at: usize, field: &[u8]| {
            bytes[at..at + field.len()].copy_from_slice(field);
        };
        write(0, &MAGIC);
        write(8, &VERSION.to_le_bytes());
        write(12, &u32::from(self.begins_anew).to_le_bytes());
        write(16, &self.log.to_le_bytes());
        write(24, &self.number.to_le_bytes());
        write(32, &self.previous_end.to_le_bytes());
        write(40, &self.next_frame.to_le_bytes());
        write(48, &self.before.index.to_le_bytes());
        write(56, &self.before.term.to_le_bytes());
        write(64, &self.previous.to_le_bytes());
        write(72, &self.length.to_le_bytes());
        let checksum = crc32fast::hash(&bytes[..CHECKSUM_AT]);
        bytes[CHECKSUM_AT..].copy_from_slice(&checksum.to_le_bytes());
        bytes
    }

    pub(super) fn decode(bytes: &[u8; HEADER]) -> Result<Header, Unreadable> {
        let number4 = |at: usize| {
            let field = bytes[at..].first_chunk().copied();
            u32::from_le_bytes(field.unwrap_or_default())
        };
        let number8 = |at: usize| {
            let field = bytes[at..].first_chunk().copied();
            u64::from_le_bytes(field.unwrap_or_default())
        };
        if bytes[..8] != MAGIC {
            return Err(Unreadable::Foreign);
        }
        if crc32fast::hash(&bytes[..CHECKSUM_AT]) != number4(CHECKSUM_AT) {
            return Err(Unreadable::Damaged);
        }
        if number4(8) != VERSION {
            return Err(Unreadable::OtherVersion(number4(8)));
        }
        Ok(Header {
            begins_anew: number4(12) != 0,
            log: number8(16),
            number: number8(24),
            previous_end: number8(32),
            next_frame: number8(40),
            before: EntryId {
                index: number8(48),
                term: number8(56),
            },
            previous: number4(64),
            length: number8(72),
        })
    }
}

/// The file name of a segment. Names sort in numerical order.
pub(super) fn name(number: u64) -> String {
    format!("{number:012}{SUFFIX}")
}

/// The number of the segment with this file name, or `None` if the file is not a segment.
pub(super) fn number(file: &str) -> Option<u64> {
    let number = file.strip_suffix(SUFFIX)?.parse().ok()?;
    (name(number) == file).then_some(number)
}

#[cfg(test)]
mod tests {
    use super::*;

    fn header() -> Header {
        Header {
            begins_anew: true,
            log: 1,
            number: 2,
            previous_end: 3,
            next_frame: 4,
            before: EntryId { index: 5, term: 6 },
            previous: 7,
            length: 8,
        }
    }

    #[test]
    fn headers_round_trip_and_any_changed_byte_is_detected() {
        let bytes = header().encode();
        assert_eq!(Header::decode(&bytes), Ok(header()));
        for at in 0..HEADER {
            let mut changed = bytes;
            changed[at] ^= 1;
            assert!(Header::decode(&changed).is_err(), "byte {at}");
        }
    }

    #[test]
    fn only_generated_names_are_segment_names() {
        assert_eq!(name(7), "000000000007.log");
        assert_eq!(number("000000000007.log"), Some(7));
        for other in ["7.log", "+00000000007.log", "000000000007", UNFINISHED] {
            assert_eq!(number(other), None, "{other}");
        }
    }
}
