//! Opens a log: reads and verifies all of it, and finds its end.

use std::collections::hash_map::RandomState;
use std::hash::{BuildHasher, Hasher};
use std::io;
use std::sync::{Arc, RwLock};

use bytes::Bytes;
use raft_kernel::{EntryId, Index};

use super::error::{Damage, LogError};
use super::frame::Builder;
use super::positions::{Place, Positions};
use super::scan::{self, Chain, End, Found, Frames};
use super::{Segment, Wal, WalSettings, create_segment, failed, lock, seal, segment};
use crate::disk::{self, DataFile, Directory};

/// The numbers of the segments in a directory, in order.
pub(super) fn segments<D: Directory>(directory: &D) -> Result<Vec<u64>, LogError> {
    let names = directory.names().map_err(|error| LogError::Io {
        doing: "list",
        file: directory.describe(""),
        error,
    })?;
    let numbers = names.iter().filter_map(|name| segment::number(name));
    let mut numbers: Vec<u64> = numbers.collect();
    numbers.sort_unstable();
    Ok(numbers)
}

pub(super) fn read_header<D: Directory>(
    directory: &D,
    number: u64,
) -> Result<segment::Header, LogError> {
    let mut bytes = [0; segment::HEADER];
    let file = directory.open(&segment::name(number));
    let read = file.and_then(|file| file.read_at(&mut bytes, 0));
    let read = read.map_err(|error| failed(directory, "read", number, error))?;
    scan::header(&bytes[..read]).map_err(|found| damaged(directory, number, found))
}

/// The header of the segment after `number`. That segment must exist, because later ones do.
fn successor<D: Directory>(directory: &D, number: u64) -> Result<segment::Header, LogError> {
    let next = number + 1;
    read_header(directory, next).map_err(|error| match error {
        LogError::Io { error, .. } if error.kind() == io::ErrorKind::NotFound => {
            LogError::Missing {
                file: directory.describe(&segment::name(next)),
            }
        }
        error => error,
    })
}

fn damaged<D: Directory>(directory: &D, segment: u64, found: Found) -> LogError {
    LogError::Damaged {
        file: directory.describe(&segment::name(segment)),
        offset: found.offset,
        damage: found.damage,
    }
}

/// Returns the segments that are still in use. A segment that restarts the log replaces all
/// previous ones, but their files may still exist after a crash.
pub(super) fn segments_in_use<D: Directory>(
    directory: &D,
    mut numbers: Vec<u64>,
) -> Result<Vec<u64>, LogError> {
    for (place, number) in numbers.iter().enumerate().rev() {
        if read_header(directory, *number)?.begins_anew {
            numbers.drain(..place);
            break;
        }
    }
    Ok(numbers)
}

pub(super) fn open<D: Directory>(directory: D, settings: WalSettings) -> Result<Wal<D>, LogError> {
    let numbers = segments_in_use(&directory, segments(&directory)?)?;
    let Some(last) = numbers.last().copied() else {
        return create(directory, settings);
    };
    let mut reading = Reading::new(settings);
    let mut end = End::Clean;
    let mut sealed = Vec::new();
    for number in numbers {
        end = reading.read(&directory, number, number == last)?;
        if number != last {
            let length = segment::sealed_length(reading.end, reading.header.length);
            sealed.push((number, length));
        }
    }
    disk::discard(&directory, segment::UNFINISHED);
    disk::reserve::release_for_start(&directory);
    // The data may exist only in the page cache, because the process was killed before a sync or
    // because a sync failed. After a failed sync, the operating system considers the affected pages
    // clean, so later syncs skip them. Write the data again and sync it before relying on it. This
    // concerns only the last frame: it was written after the earlier ones were durable.
    let write_back = || {
        let file = directory.open(&segment::name(last))?;
        let (offset, frame) = &reading.last_frame;
        file.write_at(frame, *offset)?;
        file.sync()?;
        directory.sync_names()?;
        Ok(file)
    };
    let file = write_back();
    let file = file.map_err(|error| failed(&directory, "sync", last, error))?;
    // A crash may have come between creating a segment and sealing the one before it.
    for (number, length) in sealed {
        let file = directory.open(&segment::name(number));
        file.and_then(|file| seal(&file, length))
            .map_err(|error| failed(&directory, "seal", number, error))?;
    }
    let segment = Segment {
        number: last,
        file,
        length: reading.header.length,
        end: reading.end,
        prepared: 0,
    };
    let mut log = wal(directory, reading, segment);
    if end == End::Torn {
        // Start a new segment. The torn write stays in the old file, but is ignored: the new
        // segment's header records that the old segment's frames end before the torn write.
        let last = log.positions().last_id();
        log.begin_segment(last, false, 0)?;
        let segment = &log.segment;
        lock(&log.shared).ends.insert(segment.number, segment.end);
    }
    let first = log.positions().ends.keys().next().copied();
    log.remove_segments_before(first.unwrap_or(0))?;
    Ok(log)
}

fn create<D: Directory>(directory: D, settings: WalSettings) -> Result<Wal<D>, LogError> {
    let header = segment::Header {
        log: RandomState::new().build_hasher().finish(),
        number: 1,
        next_frame: 1,
        length: settings.segment_bytes.max(2 * segment::HEADER as u64),
        ..segment::Header::default()
    };
    let segment = create_segment(&directory, &header)?;
    let mut reading = Reading::new(settings);
    reading.chain = Chain::before(&header);
    reading.positions.ends.insert(1, segment.end);
    Ok(wal(directory, reading, segment))
}

fn wal<D: Directory>(directory: D, reading: Reading, segment: Segment<D::File>) -> Wal<D> {
    Wal {
        directory,
        settings: reading.settings,
        shared: Arc::new(RwLock::new(reading.positions)),
        segment,
        chain: reading.chain,
        commit: reading.commit,
        written_commit: reading.commit,
        builder: Builder::default(),
        gathered: Vec::new(),
        failed: None,
    }
}

/// Reads segments in order, and collects what the log contains.
pub(super) struct Reading {
    settings: WalSettings,
    positions: Positions,
    chain: Chain,
    commit: Index,
    /// Whether the log begins with the next segment.
    is_at_start: bool,
    /// The header of the last segment that was read. The fields below describe this segment too.
    header: segment::Header,
    /// The offset and the bytes of the last frame, or of the header if there is no frame.
    last_frame: (u64, Vec<u8>),
    /// The length of the file in bytes.
    pub(super) length: u64,
    /// The end of the frames.
    pub(super) end: u64,
    /// The number of frames, and the number of entries in them.
    pub(super) frames: u64,
    pub(super) entries: u64,
    /// The lowest index of these entries.
    pub(super) first: Option<Index>,
}

impl Reading {
    pub(super) fn new(settings: WalSettings) -> Self {
        Reading {
            settings,
            positions: Positions::new(EntryId::default(), settings.cache_bytes),
            chain: Chain::default(),
            commit: 0,
            is_at_start: true,
            header: segment::Header::default(),
            last_frame: (0, Vec::new()),
            length: 0,
            end: 0,
            frames: 0,
            entries: 0,
            first: None,
        }
    }

    /// The id of the log, and the positions of its entries.
    pub(super) fn into_positions(self) -> (u64, Positions) {
        (self.chain.log, self.positions)
    }

    pub(super) fn before_first(&self) -> EntryId {
        self.positions.before()
    }

    /// The last entry so far.
    pub(super) fn last(&self) -> EntryId {
        self.positions.last_id()
    }

    pub(super) fn commit(&self) -> Index {
        self.commit
    }

    /// Reads the next segment. If this fails, everything before the damage is still valid.
    pub(super) fn read<D: Directory>(
        &mut self,
        directory: &D,
        number: u64,
        is_last: bool,
    ) -> Result<End, LogError> {
        (self.length, self.frames, self.entries, self.first) = (0, 0, 0, None);
        // The next segment's header records where this segment's frames end.
        let end = if is_last {
            None
        } else {
            Some(successor(directory, number)?.previous_end)
        };
        let bytes = read_file(directory, number)?;
        self.length = bytes.len() as u64;
        let read = self.read_bytes(&bytes, number, end);
        read.map_err(|found| damaged(directory, number, found))
    }

    fn read_bytes(&mut self, bytes: &Bytes, number: u64, end: Option<u64>) -> Result<End, Found> {
        let header = scan::header(bytes)?;
        self.begin(&header, number)?;
        let mut frames = Frames::new(bytes, self.chain);
        let limit = end.unwrap_or(header.length);
        let (mut is_leftover, mut last_at) = (false, 0);
        while (frames.at as u64) < limit
            && let Some(frame) = frames.next()
        {
            let place = Place {
                segment: number,
                offset: frame.offset,
            };
            last_at = frames.at - frame.header.frame_length();
            self.frames += 1;
            self.entries += frame.entries.len() as u64;
            self.commit = self.commit.max(frame.header.commit);
            // This frame may replace entries of a segment that has been removed. That happens only
            // if a crash interrupted `Wal::compact` before it had removed the current segment. The
            // current segment is then a leftover, and the log begins with a later segment.
            let first = frame.entries.first().map(|first| first.index);
            self.first = first.into_iter().chain(self.first).min();
            is_leftover |= first.is_some_and(|first| first <= self.positions.before().index);
            if !is_leftover {
                self.positions.append(&frame.entries, place);
            }
        }
        self.last_frame = (last_at as u64, bytes[last_at..frames.at].to_vec());
        self.chain = frames.chain;
        self.end = frames.at as u64;
        self.positions.ends.insert(number, self.end);
        self.is_at_start = is_leftover;

        let found = |offset, damage| Err(Found { offset, damage });
        let length = bytes.len() as u64;
        match end {
            Some(end) if self.end == end => Ok(End::Clean),
            Some(end) if length < end => found(length, Damage::Truncated),
            Some(_) => found(self.end, Damage::Frame),
            // The last segment must have its full length, because the log seals a segment only
            // after it has created the next one.
            None if length == segment::sealed_length(self.end, header.length) => {
                found(self.end, Damage::NoSuccessor)
            }
            None if length < header.length => found(length, Damage::Truncated),
            None if is_leftover => found(segment::HEADER as u64, Damage::Unexpected),
            None => frames.end(),
        }
    }

    /// Checks that a segment continues the previous one.
    fn begin(&mut self, header: &segment::Header, number: u64) -> Result<(), Found> {
        let chain = Chain::before(header);
        let has_earlier = self.header.number != 0;
        let continues = !has_earlier
            || (chain == self.chain
                && header.previous_end == self.end
                && (self.is_at_start
                    || header.begins_anew
                    || header.before == self.positions.last_id()));
        if header.number != number || !continues {
            return Err(Found {
                offset: 0,
                damage: Damage::Misplaced,
            });
        }
        if self.is_at_start || header.begins_anew {
            self.positions = Positions::new(header.before, self.settings.cache_bytes);
        }
        if header.begins_anew {
            self.commit = self.commit.max(header.before.index);
        }
        self.chain = chain;
        self.header = *header;
        Ok(())
    }
}

pub(super) fn read_file<D: Directory>(directory: &D, number: u64) -> Result<Bytes, LogError> {
    let read = || {
        let file = directory.open(&segment::name(number))?;
        let length = usize::try_from(file.length()?).unwrap_or(usize::MAX);
        let mut bytes = vec![0; length];
        let read = file.read_at(&mut bytes, 0)?;
        bytes.truncate(read);
        Ok(Bytes::from(bytes))
    };
    read().map_err(|error| failed(directory, "read", number, error))
}
