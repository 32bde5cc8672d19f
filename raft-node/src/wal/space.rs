//! Fits the log into its limit in bytes, and into the free space of the disk.

use raft_kernel::Index;

use super::{LogError, Segment, Wal, create_segment, recover, segment};
use crate::disk::{self, Directory, reserve};

/// The size of a segment on a disk that is nearly full, in bytes.
const SMALL_SEGMENT: u64 = 1 << 20;

impl<D: Directory> Wal<D> {
    /// Removes the oldest segments until the log contains at most `bytes` bytes, but keeps all
    /// entries after `index`. A durable snapshot or saved state must cover the others.
    ///
    /// The limit is at least two segments, because the log is freed a segment at a time. It is at
    /// most the free space, so the log gives way when the disk fills up.
    pub fn shrink(&mut self, index: Index, bytes: u64) -> Result<(), LogError> {
        let ends = self.positions().ends.clone();
        let mut size: u64 = ends.values().sum();
        let free = self.directory.available_space().unwrap_or(u64::MAX);
        let limit = bytes.max(self.settings.segment_bytes.saturating_mul(2));
        let limit = limit.min(free.saturating_add(size) / 2);
        let mut first_kept = None;
        for (end, next) in ends.values().zip(ends.keys().skip(1)) {
            if size <= limit {
                break;
            }
            size -= end;
            first_kept = Some(*next);
        }
        if let Some(segment) = first_kept {
            let before = recover::read_header(&self.directory, segment)?.before;
            self.compact(before.index.min(index))?;
        }
        // An earlier compaction may have failed to remove its files.
        let first = self.positions().ends.keys().next().copied();
        self.remove_segments_before(first.unwrap_or(0))
    }

    /// Creates a segment that is at least as long as `least.length`. It takes only a part of the
    /// free space, because the state machine needs space too before the log can be compacted.
    pub(super) fn create_fitting_segment(
        &self,
        least: &segment::Header,
    ) -> Result<Segment<D::File>, LogError> {
        let create = |length: u64| {
            let length = length.min(self.settings.segment_bytes).max(least.length);
            create_segment(&self.directory, &segment::Header { length, ..*least })
        };
        let free = self.directory.available_space().unwrap_or(u64::MAX);
        let mut created = create((free / 4).max(SMALL_SEGMENT));
        for length in [SMALL_SEGMENT, 0] {
            if !matches!(&created, Err(LogError::Io { error, .. }) if disk::is_full(error)) {
                break;
            }
            reserve::release(&self.directory);
            created = create(length);
        }
        created
    }
}

#[cfg(test)]
mod tests {
    use raft_kernel::{Entry, Payload};

    use super::*;
    use crate::testing::{Fate, SimulatedDirectory};
    use crate::wal::WalSettings;

    type Log = Wal<SimulatedDirectory>;

    fn open(directory: &SimulatedDirectory, segment_bytes: u64) -> Result<Log, LogError> {
        let settings = WalSettings {
            segment_bytes,
            cache_bytes: 0,
        };
        Wal::open(directory.clone(), settings)
    }

    fn add(log: &mut Log, bytes: usize) -> Result<(), LogError> {
        let entry = Entry {
            term: 1,
            index: log.reader().last_index() + 1,
            payload: Payload::Command(vec![7; bytes].into()),
        };
        log.append(&[entry])?;
        log.sync()
    }

    #[test]
    fn a_log_shrinks_to_its_limit_and_to_the_free_space() -> Result<(), LogError> {
        let directory = SimulatedDirectory::new();
        let mut log = open(&directory, 4096)?;
        (0..100).try_for_each(|_| add(&mut log, 1000))?;
        log.shrink(20, 40_000)?;
        assert!(log.reader().before_first().index <= 20, "not covered");
        log.shrink(100, 40_000)?;
        assert!((35_000..45_000).contains(&directory.used()));
        directory.set_capacity(directory.used());
        log.shrink(100, 40_000)?;
        assert!(directory.used() < 25_000);
        Ok(())
    }

    #[test]
    fn a_log_uses_a_small_disk_up_and_then_the_reserve_and_loses_nothing() -> Result<(), LogError> {
        let directory = SimulatedDirectory::new();
        let mut log = open(&directory, 2 << 20)?;
        directory.write(reserve::NAME, vec![0; 5 << 20]);
        directory.set_capacity(directory.used() + (1 << 19));
        let error = std::iter::repeat_with(|| add(&mut log, 200_000)).find_map(Result::err);
        let error = error.expect("the disk fills up").to_string();
        assert!(error.contains(".log"), "{error}");
        assert!(directory.available_space() < Some(201_000));
        assert_eq!(directory.read(segment::UNFINISHED), None);
        let last = log.reader().last_index();
        assert!(last >= 17, "{last}");

        let directory = directory.after_crash(Fate::Kept);
        directory.set_capacity(directory.used());
        let mut log = open(&directory, 2 << 20)?;
        assert_eq!(log.reader().last_index(), last);
        add(&mut log, 200_000)
    }
}
