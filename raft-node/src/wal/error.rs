//! The errors of the write-ahead log.

use std::fmt;
use std::io;

use raft_kernel::Index;

/// Why a log cannot be read or written.
#[derive(Debug)]
#[non_exhaustive]
pub enum LogError {
    /// A file operation failed.
    Io {
        /// The operation that failed, as a verb.
        doing: &'static str,
        /// The path of the file.
        file: String,
        /// The operating system's error.
        error: io::Error,
    },
    /// A file does not contain what was written to it. Nothing was changed.
    Damaged {
        /// The path of the file.
        file: String,
        /// The offset at which the damage begins, in bytes.
        offset: u64,
        /// The kind of damage.
        damage: Damage,
    },
    /// A segment is missing, but later ones exist.
    Missing {
        /// The expected path.
        file: String,
    },
    /// An entry exceeds the size limit.
    TooLarge {
        /// The entry's index.
        index: Index,
    },
    /// The entries to append would leave a gap after the end of the log, or are not consecutive.
    Gap {
        /// The index that the entry should have had.
        expected: Index,
        /// The index of the entry.
        found: Index,
    },
    /// An entry would replace one that was compacted.
    Compacted {
        /// The index of the first entry that can be in the log.
        first: Index,
        /// The index of the entry.
        found: Index,
    },
    /// An earlier write failed. The contents of the disk are unknown, so the log accepts no more
    /// writes.
    FailedBefore(String),
}

/// The kinds of damage to a log.
#[derive(Clone, Copy, Debug, PartialEq, Eq)]
#[non_exhaustive]
pub enum Damage {
    /// The file is not a log segment.
    Foreign,
    /// This program does not support the file's format version.
    OtherVersion(u32),
    /// The header of the file is damaged.
    Header,
    /// The segment is in the wrong place, or belongs to another log.
    Misplaced,
    /// The file is shorter than it must be.
    Truncated,
    /// A frame is damaged.
    Frame,
    /// A frame is intact, but does not continue the log.
    Unexpected,
    /// The file is the last one, but has the length of a segment that another one follows.
    NoSuccessor,
}

impl fmt::Display for Damage {
    fn fmt(&self, f: &mut fmt::Formatter<'_>) -> fmt::Result {
        match self {
            Damage::Foreign => f.write_str("this is not a log segment"),
            Damage::OtherVersion(version) => write!(f, "format version {version} is not supported"),
            Damage::Header => f.write_str("the segment header is damaged"),
            Damage::Misplaced => {
                f.write_str("the segment is in the wrong place or belongs to another log")
            }
            Damage::Truncated => f.write_str("the file is truncated"),
            Damage::Frame => f.write_str("damaged data from a completed write"),
            Damage::Unexpected => f.write_str("valid data that does not continue the log"),
            Damage::NoSuccessor => {
                f.write_str("the next segment is missing, or this file is truncated")
            }
        }
    }
}

impl fmt::Display for LogError {
    fn fmt(&self, f: &mut fmt::Formatter<'_>) -> fmt::Result {
        match self {
            LogError::Io { doing, file, error } => write!(f, "cannot {doing} {file}: {error}"),
            LogError::Damaged {
                file,
                offset,
                damage,
            } => write!(f, "{file}, byte {offset}: {damage}. Nothing was changed"),
            LogError::Missing { file } => write!(f, "{file} is missing, but later segments exist"),
            LogError::TooLarge { index } => {
                write!(f, "the entry at index {index} is too large for the log")
            }
            LogError::Gap { expected, found } if found < expected => write!(
                f,
                "cannot append index {found}: the next index is {expected}"
            ),
            LogError::Gap { expected, found } => write!(
                f,
                "appending index {found} would leave a gap: the next index is {expected}"
            ),
            LogError::Compacted { first, found } => write!(
                f,
                "cannot replace the entry at index {found}, which was compacted: the log begins at \
                 index {first}"
            ),
            LogError::FailedBefore(why) => {
                write!(
                    f,
                    "the log accepts no writes after an earlier failure: {why}"
                )
            }
        }
    }
}

impl std::error::Error for LogError {
    fn source(&self) -> Option<&(dyn std::error::Error + 'static)> {
        match self {
            LogError::Io { error, .. } => Some(error),
            _ => None,
        }
    }
}
