//! Keeps the segments of one file, up to a limit in bytes.
//!
//! Every search moves towards the newest revision, so the oldest revisions are evicted first. The
//! segments that were built last are exempt: searches that pass through a long history together
//! are about to use them.

use std::collections::BTreeMap;
use std::sync::{Arc, Weak};

use super::segment::Segment;
use crate::api::Revision;
use crate::storage::file::File;

pub(super) struct Cache {
    file: Weak<File>,
    /// Disjoint segments by their first revision, each with the value of `inserted` before it.
    segments: BTreeMap<Revision, (Arc<Segment>, u64)>,
    /// The size of all segments that were ever inserted, in bytes.
    inserted: u64,
    bytes: usize,
    max_bytes: usize,
}

impl Cache {
    pub(super) fn new(max_bytes: usize) -> Self {
        Cache {
            file: Weak::new(),
            segments: BTreeMap::new(),
            inserted: 0,
            bytes: 0,
            max_bytes,
        }
    }

    /// Returns the segment of `file` that includes `revision`.
    pub(super) fn get(&self, file: &Arc<File>, revision: Revision) -> Option<Arc<Segment>> {
        let (_, (segment, _)) = self.segments.range(..=revision).next_back()?;
        (self.is_for(file) && revision <= segment.last).then(|| Arc::clone(segment))
    }

    /// Drops the segments of any other file, such as one that a snapshot has replaced.
    pub(super) fn switch_to(&mut self, file: &Arc<File>) {
        if !self.is_for(file) {
            *self = Cache::new(self.max_bytes);
            self.file = Arc::downgrade(file);
        }
    }

    fn is_for(&self, file: &Arc<File>) -> bool {
        self.file.as_ptr() == Arc::as_ptr(file)
    }

    /// The last revision before the segment that follows `revision`.
    pub(super) fn end_of_gap(&self, revision: Revision) -> Revision {
        let next = self.segments.range(revision..).next();
        next.map_or(Revision::MAX, |(first, _)| first - 1)
    }

    /// Adds a segment that overlaps no other.
    pub(super) fn insert(&mut self, segment: Arc<Segment>) {
        let bytes = segment.bytes();
        self.segments
            .insert(segment.first, (segment, self.inserted));
        self.inserted += bytes as u64;
        self.bytes += bytes;
        let exempt = self.inserted.saturating_sub(self.max_bytes as u64 / 4);
        while self.bytes > self.max_bytes
            && let Some((&first, (segment, _))) =
                self.segments.iter().find(|(_, (_, at))| *at < exempt)
        {
            self.bytes -= segment.bytes();
            self.segments.remove(&first);
        }
    }
}
