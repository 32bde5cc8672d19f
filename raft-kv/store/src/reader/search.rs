//! Finds the changes to some keys without reading the changes to all others.
//!
//! The file orders its history by revision, so each search would have to read all of it. Its index
//! by key does not help a range of many keys that rarely change. Instead, the first search that
//! passes a part of the history sorts its keys into a [`Segment`], which later searches reuse.
//! Changes are never modified, so a segment stays valid for all revisions that are not compacted.

mod cache;
mod segment;

use std::io;
use std::sync::atomic::{AtomicUsize, Ordering};
use std::sync::{Arc, Mutex};

use self::cache::Cache;
use self::segment::{CHANGE_COST, Segment};
use crate::api::{Error, Keys, Revision};
use crate::changes::layer::Changes;
use crate::error::Failure;
use crate::locks::lock;
use crate::reader::{Reader, View};

/// The number of full segments that fit into the cache, even if the history consists only of keys.
const CACHED_SEGMENTS: usize = 64;

/// The number of full segments after which a search returns, so that others get their turn.
const SEARCHED_SEGMENTS: usize = 8;

/// Searches the history by key. All searches together read it about once, as long as its keys fit
/// into the cache. Drop this to free the cache.
pub struct HistorySearch {
    reader: Reader,
    cache: Mutex<Cache>,
    /// Held while a segment is built, so that concurrent searches do not build the same one.
    building: Mutex<()>,
    /// The [cost](Segment::cost) at which a segment is full.
    segment_cost: usize,
    changes_read: AtomicUsize,
}

/// The result of searching a part of the history.
#[derive(Clone, Debug, PartialEq, Eq)]
#[non_exhaustive]
pub struct Matches {
    /// All changes to the keys, in order. Changes to other keys may be among them.
    pub changes: Vec<Arc<Changes>>,
    /// The last revision that was searched.
    pub until: Revision,
}

impl HistorySearch {
    /// Creates a search whose cache takes at most `cache_bytes`. A change takes the length of its
    /// key, plus 20 bytes.
    pub fn new(reader: Reader, cache_bytes: usize) -> Self {
        HistorySearch {
            reader,
            cache: Mutex::new(Cache::new(cache_bytes)),
            building: Mutex::default(),
            segment_cost: cache_bytes / CACHED_SEGMENTS,
            changes_read: AtomicUsize::new(0),
        }
    }

    /// Returns changes like [`Reader::bare_events`], but may omit those that match none of `keys`.
    /// The work of one call is limited, so continue after [`Matches::until`] even if it has found
    /// nothing.
    pub fn bare_events(
        &self,
        keys: &[Keys],
        from: Revision,
        max_bytes: usize,
    ) -> io::Result<Result<Matches, Error>> {
        let (view, from) = (self.reader.view()?, from.max(1));
        view.answer(|| {
            if from <= view.state.before_layers() {
                return self.search_file(&view, keys, from, max_bytes);
            }
            // The layers are small, and their changes are shared without being copied.
            let changes = view.bare_events(from, max_bytes)?;
            let until = changes.last().map_or(view.revision, |last| last.revision);
            Ok(Matches { changes, until })
        })
    }

    /// The number of times that a change has been read from the file, for its key or as a match.
    pub fn changes_read(&self) -> usize {
        self.changes_read.load(Ordering::Relaxed)
    }

    fn search_file(
        &self,
        view: &View,
        keys: &[Keys],
        from: Revision,
        max_bytes: usize,
    ) -> Result<Matches, Failure> {
        view.check_not_compacted(from)?;
        let end = view.state.before_layers();
        let (mut changes, mut until) = (Vec::new(), from - 1);
        let (mut bytes, mut cost) = (0, 0);
        while until < end && cost <= SEARCHED_SEGMENTS * self.segment_cost {
            let next = until + 1;
            let segment = self.segment(view, next)?;
            // A search with a newer view may have built a segment that ends after this view's file.
            until = segment.last.min(end);
            cost += segment.cost + keys.len() * CHANGE_COST;
            let places = segment.find(keys, next..=until);
            for found in view.saved_events(places, max_bytes - bytes)? {
                self.count_read(found.events.len());
                bytes += found.bytes();
                changes.push(found);
            }
            if let Some(last) = changes.last().filter(|_| bytes >= max_bytes) {
                until = last.revision;
                break;
            }
        }
        Ok(Matches { changes, until })
    }

    /// Returns a segment that includes `revision`.
    fn segment(&self, view: &View, revision: Revision) -> io::Result<Arc<Segment>> {
        let file = &view.state.saved.file;
        if let Some(segment) = lock(&self.cache).get(file, revision) {
            return Ok(segment);
        }
        // This may wait for a defragmentation, which waits for older views. Their owners may need
        // `building`, so it must not be held yet.
        let tables = view.state.saved.tables()?;
        let _building = lock(&self.building);
        let mut cache = lock(&self.cache);
        if let Some(segment) = cache.get(file, revision) {
            return Ok(segment);
        }
        cache.switch_to(file);
        let last = cache.end_of_gap(revision).min(view.state.before_layers());
        drop(cache);
        let segment = Arc::new(Segment::read(tables, revision, last, self.segment_cost)?);
        self.count_read(segment.len());
        lock(&self.cache).insert(Arc::clone(&segment));
        Ok(segment)
    }

    fn count_read(&self, changes: usize) {
        self.changes_read.fetch_add(changes, Ordering::Relaxed);
    }
}
