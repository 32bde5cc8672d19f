//! The state of the store at any revision: the file, overlaid with the recent changes in memory.

pub(crate) mod recent;
pub(crate) mod scan;

use std::io;
use std::sync::{Arc, RwLock};

use bytes::Bytes;

use crate::api::{Event, KeyValue, Revision};
use crate::changes::layer::{Changes, Layer, Place};
use crate::changes::run::{Entry, Run};
use crate::locks::{read, write};
use crate::memory::Memory;
use crate::storage::tables::Saved;

/// A layer that several threads share. Only the last layer of a state changes.
pub(crate) type SharedLayer = Arc<RwLock<Layer>>;

/// With more layers or runs than these, the background thread has fallen behind.
const MAX_LAYERS: usize = 3;
const MAX_RUNS: usize = 2;

/// The file, plus the changes that are not in its index yet.
#[derive(Clone)]
pub(crate) struct State {
    pub(crate) saved: Arc<Saved>,
    /// The changes that follow those in the index, the oldest first. `saved` has their values.
    pub(crate) runs: Arc<[Arc<Run>]>,
    /// The changes that follow those in the runs, the oldest first. Never empty.
    pub(crate) layers: Vec<SharedLayer>,
}

impl State {
    /// `run` has the changes in `saved` that are not indexed.
    pub(crate) fn new(saved: Saved, run: Run) -> Self {
        State {
            saved: Arc::new(saved),
            runs: run.end().map(|_| Arc::new(run)).into_iter().collect(),
            layers: vec![SharedLayer::default()],
        }
    }

    /// Returns a copy of this state that uses `saved` as its view of the file. The copy omits the
    /// runs that the index in `saved` covers.
    pub(crate) fn with_saved(&self, saved: Arc<Saved>) -> Self {
        let runs = self
            .runs
            .iter()
            .filter(|run| run.end() > Some(saved.indexed));
        State {
            runs: runs.cloned().collect(),
            layers: self.layers.clone(),
            saved,
        }
    }

    pub(crate) fn memory(&self) -> &Memory {
        &self.saved.file.memory
    }

    /// The layer for new changes.
    pub(crate) fn newest(&self) -> &SharedLayer {
        &self.layers[self.layers.len() - 1]
    }

    /// The last revision before those in the layers.
    pub(crate) fn before_layers(&self) -> Revision {
        let end = self.runs.last().and_then(|run| run.end());
        end.unwrap_or(self.saved.indexed)
    }

    /// Whether the changes take more memory than they should.
    pub(crate) fn is_behind(&self) -> bool {
        self.layers.len() > MAX_LAYERS || self.runs.len() > MAX_RUNS
    }

    /// Begins a new layer if the newest one is full, so that the full one can be dropped once it is
    /// in the file. While none can be dropped, more layers would only slow down reads.
    pub(crate) fn begin_layer_if_due(&mut self) {
        if self.layers.len() <= MAX_LAYERS && read(self.newest()).is_full(self.memory()) {
            self.begin_layer();
        }
    }

    /// Begins a new layer, unless the newest one has no changes.
    pub(crate) fn begin_layer(&mut self) {
        if !read(self.newest()).changes.is_empty() {
            self.layers.push(SharedLayer::default());
        }
    }

    /// Ends a revision, after all its changes were added to the newest layer.
    pub(crate) fn end_revision(&self, revision: Revision, events: Vec<Event>) {
        if !events.is_empty() {
            write(self.newest()).end_revision(Changes { revision, events });
        }
    }

    /// Reads a key at a revision: from the newest layer that has it, otherwise from the file.
    pub(crate) fn get(&self, key: &[u8], at: Revision) -> io::Result<Option<KeyValue>> {
        for layer in self.layers.iter().rev() {
            if let Some(version) = read(layer).get(key, at) {
                return Ok(version.kv());
            }
        }
        match self.find_in_file(key, at)? {
            Some(place) => self.saved.tables()?.load(place),
            None => Ok(None),
        }
    }

    /// Finds the last change to a key up to the revision `at`. That change may be a deletion.
    pub(crate) fn find(&self, key: &[u8], at: Revision) -> io::Result<Option<Place>> {
        let mut layers = self.layers.iter().rev();
        match layers.find_map(|layer| Some(read(layer).get(key, at)?.place)) {
            Some(place) => Ok(Some(place)),
            None => self.find_in_file(key, at),
        }
    }

    /// Finds the last change to a key up to the revision `at`, apart from those in the layers.
    fn find_in_file(&self, key: &[u8], at: Revision) -> io::Result<Option<Place>> {
        match self.find_in_runs(key, at) {
            Some(entry) => Ok(Some(entry.place())),
            None => self.saved.tables()?.find(key, at),
        }
    }

    pub(crate) fn find_in_runs(&self, key: &[u8], at: Revision) -> Option<&Entry> {
        self.runs.iter().rev().find_map(|run| run.get(key, at))
    }

    /// Reads a key like [`get`](State::get), but prefers a run or a [`summary`](crate::storage::summary) to
    /// the change in the file. Also returns whether the result includes the key's value, which
    /// those two lack.
    pub(crate) fn get_or_summary(
        &self,
        key: &Bytes,
        at: Revision,
    ) -> io::Result<(Option<KeyValue>, bool)> {
        let mut layers = self.layers.iter().rev();
        if let Some(kv) = layers.find_map(|layer| Some(read(layer).get(key, at)?.kv())) {
            return Ok((kv, true));
        }
        if let Some(entry) = self.find_in_runs(key, at) {
            return Ok((entry.without_value(key.clone()), entry.is_delete));
        }
        let tables = self.saved.tables()?;
        let Some(place) = tables.find(key, at)? else {
            return Ok((None, true));
        };
        Ok(match tables.summary(key, place)? {
            Some(summary) => (Some(summary), false),
            None => (tables.load(place)?, true),
        })
    }
}
