//! The write-ahead log, from which a node recovers after a crash.
//!
//! It guarantees:
//!
//! - Once [`Wal::sync`] has returned, the entries survive a power failure.
//! - A prefix of the appended entries survives a crash. A torn last write is dropped. Damage that
//!   looks different is an error that names the file and the offset, and nothing is changed. But
//!   zeros in place of the last frames look like writes that never happened, even if they were
//!   synced: telling the two apart would take a second sync for each write.
//! - The cost of an append does not depend on the length of the log, and the settings limit the
//!   memory for entries.
//!
//! A log is a directory of segments, a segment is a sequence of frames, and a frame contains the
//! entries of one write. The modules `segment` and `frame` document their formats. Data is never
//! overwritten: entries that replace the end of the log are appended, and supersede the earlier
//! ones.
//!
//! A segment is created at its full length, so a sync does not have to store a new file length.
//! Compaction copies nothing: it deletes the segments that a durable snapshot covers completely,
//! oldest first, so that a crash between two deletions leaves no gap.

mod error;
mod frame;
mod inspect;
mod order;
mod positions;
mod reader;
mod recover;
mod scan;
mod segment;
mod space;

use std::io;
use std::sync::{Arc, PoisonError, RwLock, RwLockReadGuard, RwLockWriteGuard};

use raft_kernel::{Entry, EntryId, Index};

use crate::disk::{self, DataFile, Directory};
pub use error::{Damage, LogError};
use frame::{About, Builder};
pub use inspect::{LogReport, SegmentReport, inspect, read_stopped};
use positions::{Place, Positions};
pub use reader::WalReader;
use scan::Chain;

/// The unit that a disk writes atomically, in bytes. Disks guarantee at least this size.
const SECTOR: usize = 512;

/// How a log uses disk and memory.
#[derive(Clone, Copy, Debug, PartialEq, Eq)]
pub struct WalSettings {
    /// The size of a segment in bytes. Disk space is reserved, and freed by compaction, in units of
    /// this size. A write that exceeds this size gets a larger segment. Segments after the first
    /// are smaller while less than four times this size is free. A start reads each segment as a
    /// whole, so a segment must fit in memory.
    pub segment_bytes: u64,
    /// The maximum size of the entries cached in memory, in bytes. Older entries are read from the
    /// files.
    pub cache_bytes: u64,
}

impl Default for WalSettings {
    fn default() -> Self {
        WalSettings {
            segment_bytes: 64 << 20,
            cache_bytes: 16 << 20,
        }
    }
}

/// A write-ahead log in a directory.
///
/// ```
/// use raft_kernel::{Entry, Payload};
/// use raft_node::disk::RealDirectory;
/// use raft_node::wal::{Wal, WalSettings};
///
/// # let place = tempfile::tempdir()?;
/// let directory = RealDirectory::open(place.path())?;
/// let mut log = Wal::open(directory.clone(), WalSettings::default())?;
/// log.append(&[Entry { term: 1, index: 1, payload: Payload::Empty }])?;
/// log.sync()?; // From here on it survives a power failure.
/// drop(log);
///
/// let log = Wal::open(directory, WalSettings::default())?;
/// assert_eq!(log.reader().last_index(), 1);
/// # Ok::<(), Box<dyn std::error::Error>>(())
/// ```
pub struct Wal<D: Directory> {
    directory: D,
    settings: WalSettings,
    shared: Arc<RwLock<Positions>>,
    segment: Segment<D::File>,
    chain: Chain,
    commit: Index,
    /// The commit index in the last frame.
    written_commit: Index,
    /// The entries of the next frame.
    builder: Builder,
    gathered: Vec<Entry>,
    /// Why the log accepts no more writes, if a write has failed.
    failed: Option<String>,
}

/// The segment that is being written.
struct Segment<F> {
    number: u64,
    file: F,
    length: u64,
    /// The offset of the next frame.
    end: u64,
    /// The end of the space that was [prepared](DataFile::prepare) for frames.
    prepared: u64,
}

impl<F: DataFile> Segment<F> {
    /// Prepares more space, unless a frame of `length` bytes fits into the prepared space.
    fn prepare_for(&mut self, length: u64) -> io::Result<()> {
        /// The largest frame for which space is prepared. Preparing space makes later syncs faster,
        /// but the space is written twice, first with zeros and then with frames. For larger
        /// frames, the extra write costs more time than it saves.
        const SMALL_FRAME: u64 = 32 << 10;
        const STEP: u64 = 256 << 10;
        let frame_end = self.end + length;
        if length > SMALL_FRAME || frame_end <= self.prepared || frame_end >= self.length {
            return Ok(());
        }
        self.prepared = frame_end.next_multiple_of(STEP).min(self.length);
        self.file.prepare(frame_end..self.prepared)
    }
}

impl<D: Directory> Wal<D> {
    /// Opens the log in `directory`, or creates one if there is none.
    ///
    /// # Errors
    /// Fails for any damage except a torn last write, without changing anything.
    pub fn open(directory: D, settings: WalSettings) -> Result<Self, LogError> {
        recover::open(directory, settings)
    }

    /// Whether `directory` contains a log.
    pub fn exists(directory: &D) -> Result<bool, LogError> {
        Ok(!recover::segments(directory)?.is_empty())
    }

    /// Removes all files of the log, the newest first. If a crash interrupts this, the remaining
    /// files still form the start of the log.
    pub(crate) fn remove(directory: &D) -> Result<(), LogError> {
        for number in recover::segments(directory)?.into_iter().rev() {
            let name = segment::name(number);
            let removed = directory.remove(&name);
            let removed = removed.and_then(|()| directory.sync_names());
            removed.map_err(|error| failed(directory, "remove", number, error))?;
        }
        Ok(())
    }

    /// Returns a reader, which can be used while the log is being written. It sees all synced
    /// entries.
    pub fn reader(&self) -> WalReader<D> {
        WalReader::new(
            self.directory.clone(),
            Arc::clone(&self.shared),
            self.chain.log,
        )
    }

    /// The highest recorded commit index.
    pub fn commit(&self) -> Index {
        self.commit
    }

    /// Records a commit index. It is durable after the next [`sync`](Wal::sync).
    pub fn set_commit(&mut self, commit: Index) {
        self.commit = self.commit.max(commit);
    }

    /// Appends entries with consecutive indexes. The first may replace an existing entry, which
    /// also removes all entries after it. The new entries are durable after [`sync`](Wal::sync).
    ///
    /// # Errors
    /// [`LogError::Gap`] if the entries do not follow the log, [`LogError::Compacted`] if they
    /// would replace compacted ones, [`LogError::TooLarge`] if one of them is a gigabyte or larger.
    /// The log is then unchanged.
    pub fn append(&mut self, entries: &[Entry]) -> Result<(), LogError> {
        self.check_order(entries)?;
        for entry in entries {
            // A frame can only contain consecutive entries.
            let follows = self
                .gathered
                .last()
                .is_none_or(|last| last.index + 1 == entry.index);
            if !follows || !self.builder.has_room_for(entry) {
                self.sync()?;
            }
            self.builder.add(entry);
            self.gathered.push(entry.clone());
        }
        Ok(())
    }

    /// The number of bytes that the next [`sync`](Wal::sync) writes, or 0 if no entries were
    /// appended since the last sync.
    pub fn gathered_bytes(&self) -> usize {
        if self.builder.is_empty() {
            0
        } else {
            self.builder.frame_length()
        }
    }

    /// Writes the appended entries in a single write, and returns once they are durable.
    ///
    /// # Errors
    /// After an error the contents of the disk are unknown, and the log accepts no more writes.
    pub fn sync(&mut self) -> Result<(), LogError> {
        if let Some(why) = &self.failed {
            return Err(LogError::FailedBefore(why.clone()));
        }
        if self.builder.is_empty() && self.commit == self.written_commit {
            return Ok(());
        }
        let written = self.prepare_space().and_then(|()| self.write_frame());
        if let Err(error) = &written {
            self.failed = Some(error.to_string());
        }
        written
    }

    fn prepare_space(&mut self) -> Result<(), LogError> {
        let prepared = self.segment.prepare_for(self.builder.frame_length() as u64);
        prepared.map_err(|error| failed(&self.directory, "write to", self.segment.number, error))
    }

    /// Writes the gathered entries as one frame, and waits until they are durable.
    fn write_frame(&mut self) -> Result<(), LogError> {
        let length = self.builder.frame_length() as u64;
        if self.segment.end + length > self.segment.length {
            let last = self.positions().last_id();
            self.begin_segment(last, false, length)?;
        }
        let place = Place {
            segment: self.segment.number,
            offset: self.segment.end,
        };
        let (bytes, header) = self.builder.finish(&About {
            log: self.chain.log,
            number: self.chain.next_frame,
            commit: self.commit,
            previous: self.chain.previous,
            offset: place.offset,
        });
        let file = &self.segment.file;
        let written = file.write_at(bytes, place.offset);
        let synced = written.and_then(|()| file.sync());
        synced.map_err(|error| failed(&self.directory, "write to", place.segment, error))?;
        self.has_written(&header, place);
        Ok(())
    }

    /// Advances past a frame that is now durable, and makes its entries visible to readers.
    fn has_written(&mut self, header: &frame::Header, place: Place) {
        self.chain.follow(header);
        self.segment.end += header.frame_length() as u64;
        self.written_commit = self.commit;
        self.builder.clear();
        let mut positions = lock(&self.shared);
        positions.append(&self.gathered, place);
        positions.remember(self.gathered.drain(..));
        positions.ends.insert(place.segment, self.segment.end);
    }

    /// Restarts the log after the entry `last`, which is covered by a snapshot. Removes all
    /// entries, including those that were not synced yet, and returns once this is durable.
    pub fn begin_after(&mut self, last: EntryId) -> Result<(), LogError> {
        if let Some(why) = &self.failed {
            return Err(LogError::FailedBefore(why.clone()));
        }
        self.builder.clear();
        self.gathered.clear();
        self.set_commit(last.index);
        let begun = self.begin_segment(last, true, 0);
        let begun = begun.and_then(|()| {
            let mut fresh = Positions::new(last, self.settings.cache_bytes);
            fresh.ends.insert(self.segment.number, self.segment.end);
            *lock(&self.shared) = fresh;
            self.remove_segments_before(self.segment.number)
        });
        if let Err(error) = &begun {
            self.failed = Some(error.to_string());
        }
        begun
    }

    /// Removes the files that contain only entries up to `index`. A durable snapshot or saved state
    /// must already cover these entries. All entries after `index` are kept, and some earlier
    /// entries may be kept too.
    pub fn compact(&mut self, index: Index) -> Result<(), LogError> {
        let segments: Vec<u64> = self.positions().ends.keys().copied().collect();
        let mut first_kept = None;
        for segment in segments.into_iter().skip(1) {
            let header = recover::read_header(&self.directory, segment)?;
            if header.before.index > index {
                break;
            }
            // A segment's header names the entry that precedes the segment. If that entry has since
            // been replaced, the header is out of date, so this segment cannot become the first one
            // of the log.
            if self.reader().term(header.before.index) == Some(header.before.term) {
                first_kept = Some((segment, header.before));
            }
        }
        let Some((segment, before)) = first_kept else {
            return Ok(());
        };
        // Hide the entries from readers before removing the files.
        lock(&self.shared).forget_to(before, segment);
        self.remove_segments_before(segment)
    }

    /// Removes the oldest segment first, and makes each removal durable before the next one, so
    /// that a crash cannot leave a gap.
    fn remove_segments_before(&self, segment: u64) -> Result<(), LogError> {
        for number in recover::segments(&self.directory)? {
            if number >= segment {
                break;
            }
            let removed = self.directory.remove(&segment::name(number));
            let removed = removed.and_then(|()| self.directory.sync_names());
            removed.map_err(|error| failed(&self.directory, "remove", number, error))?;
        }
        Ok(())
    }

    /// Starts a new segment, with room for a frame of `length` bytes.
    fn begin_segment(
        &mut self,
        before: EntryId,
        begins_anew: bool,
        length: u64,
    ) -> Result<(), LogError> {
        let header = segment::Header {
            begins_anew,
            log: self.chain.log,
            number: self.segment.number + 1,
            previous_end: self.segment.end,
            next_frame: self.chain.next_frame,
            before,
            previous: self.chain.previous,
            length: segment::HEADER as u64 + length,
        };
        let next = self.create_fitting_segment(&header)?;
        let Segment {
            number,
            file,
            length,
            end,
            ..
        } = std::mem::replace(&mut self.segment, next);
        seal(&file, segment::sealed_length(end, length))
            .map_err(|error| failed(&self.directory, "seal", number, error))
    }

    fn positions(&self) -> RwLockReadGuard<'_, Positions> {
        self.shared.read().unwrap_or_else(PoisonError::into_inner)
    }
}

/// Takes the write lock. No code panics while holding the write lock, so the data is always
/// consistent, and poisoning can be ignored.
fn lock(shared: &RwLock<Positions>) -> RwLockWriteGuard<'_, Positions> {
    shared.write().unwrap_or_else(PoisonError::into_inner)
}

/// Durably gives a segment the [length](segment::sealed_length) that shows it has a successor.
fn seal(file: &impl DataFile, length: u64) -> io::Result<()> {
    if file.length()? != length {
        file.set_length(length)?;
    }
    file.sync()
}

fn create_segment<D: Directory>(
    directory: &D,
    header: &segment::Header,
) -> Result<Segment<D::File>, LogError> {
    let create = || {
        let file = directory.create(segment::UNFINISHED, header.length)?;
        file.write_at(&header.encode(), 0)?;
        // Make the length durable too, so that later syncs need not write it.
        file.sync()?;
        directory.rename(segment::UNFINISHED, &segment::name(header.number))?;
        directory.sync_names()?;
        Ok(file)
    };
    let file = create().map_err(|error| {
        disk::discard(directory, segment::UNFINISHED);
        failed(directory, "create", header.number, error)
    })?;
    Ok(Segment {
        number: header.number,
        file,
        length: header.length,
        end: segment::HEADER as u64,
        prepared: 0,
    })
}

fn failed<D: Directory>(
    directory: &D,
    doing: &'static str,
    segment: u64,
    error: io::Error,
) -> LogError {
    LogError::Io {
        doing,
        file: directory.describe(&segment::name(segment)),
        error,
    }
}

#[cfg(test)]
mod tests;
