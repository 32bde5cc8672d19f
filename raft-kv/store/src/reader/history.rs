//! Reads all changes that are not [garbage](crate::storage::garbage), while commands go on.
//!
//! The receiver may be slow, so no database transaction and no lock is held while it gets them.
//! That is possible because a change is never modified. It is enough that none is deleted.

use std::io::{self, Write};
use std::ops::ControlFlow;
use std::sync::Arc;

use redb::ReadableTable;

use crate::api::{Keys, Revision};
use crate::changes::layer::Place;
use crate::changes::record::{self, write_change};
use crate::changes::run::Run;
use crate::locks::read;
use crate::reader::{KeyHasher, Reader, View};
use crate::state::scan::Item;
use crate::state::{SharedLayer, State};
use crate::storage::file::{File, failed};
use crate::storage::garbage::is_garbage;
use crate::storage::tables::Saved;

/// The number of bytes of changes that one database transaction reads.
const PART_BYTES: usize = 1 << 20;

/// The number of keys that one database transaction counts.
const PART_KEYS: usize = 10_000;

/// A checksum of everything that reads and watches can return, up to some revision.
#[derive(Clone, Copy, Debug, PartialEq, Eq, serde::Serialize, serde::Deserialize)]
#[non_exhaustive]
pub struct HistoryHash {
    /// The revision of the last compaction, or 0. Hashes are comparable only if this is the same.
    pub compacted: Revision,
    /// The CRC-32 of the changes, as a snapshot encodes them.
    pub hash: u32,
}

impl Reader {
    /// Hashes the history up to `revision`. Returns `None` if that is compacted or in the future.
    ///
    /// This reads every old value, so it also finds [damage](Reader::damage) that no client has met.
    pub fn hash_history(&self, revision: Revision) -> io::Result<Option<HistoryHash>> {
        let history = self.history(revision)?;
        history.map(|it| it.hash(&mut || Ok(()))).transpose()
    }

    /// Returns the history up to `revision`, or `None` if that is compacted or in the future.
    ///
    /// Reading it fails with [`NotConnected`](io::ErrorKind::NotConnected) once the store is closed,
    /// and with [`Interrupted`](io::ErrorKind::Interrupted) once a snapshot has replaced its contents.
    pub fn history(&self, revision: Revision) -> io::Result<Option<History>> {
        let shared = self.shared()?;
        // Keep a later compaction from being cleaned up before the history has begun.
        let _written = shared.written();
        let whole = History::new(&shared.view());
        let exists = (*whole.kept..=whole.revision).contains(&revision);
        Ok(exists.then(|| History {
            revision,
            unindexed: Unindexed::InStore(self.clone()),
            ..whole
        }))
    }
}

/// The changes up to one revision. Unlike a [`View`], it may be kept for long: it only delays the
/// cleanup after later compactions.
pub struct History {
    revision: Revision,
    unindexed: Unindexed,
    pub(crate) file: Arc<File>,
    /// The compacted revision. The [horizon](crate::storage::garbage::horizon) does not pass it.
    kept: Arc<Revision>,
}

/// Where a history finds the changes that are not in the index.
enum Unindexed {
    /// It keeps them in memory, so it can outlive the store.
    Kept {
        before_layers: Revision,
        runs: Arc<[Arc<Run>]>,
        layers: Vec<SharedLayer>,
    },
    InStore(Reader),
}

impl History {
    /// No compaction after that of `view` may have been saved.
    pub(crate) fn new(view: &View) -> Self {
        let file = view.state.saved.file.clone();
        History {
            revision: view.revision,
            unindexed: Unindexed::Kept {
                before_layers: view.state.before_layers(),
                runs: view.state.runs.clone(),
                layers: view.state.layers.clone(),
            },
            kept: file.images.add(view.compacted.unwrap_or(0)),
            file,
        }
    }

    /// Hashes all changes. Calls `pause` after about every MiB, while no transaction or lock is
    /// held. If that call fails, so does this one.
    pub fn hash(&self, pause: &mut dyn FnMut() -> io::Result<()>) -> io::Result<HistoryHash> {
        let (mut hash, mut is_first) = (crc32fast::Hasher::new(), true);
        self.copy(None, |part| {
            hash.update(part);
            if std::mem::take(&mut is_first) {
                Ok(())
            } else {
                pause()
            }
        })?;
        let (compacted, hash) = (*self.kept, hash.finalize());
        Ok(HistoryHash { compacted, hash })
    }

    /// Returns what [`View::hash`] does at the last revision. Calls `pause` like
    /// [`hash`](History::hash).
    pub fn hash_keys(&self, pause: &mut dyn FnMut() -> io::Result<()>) -> io::Result<u32> {
        let mut hash = KeyHasher::default();
        self.list(PART_BYTES, pause, |state, item| {
            Ok(hash.add(&state.load(item)?))
        })?;
        Ok(hash.finish())
    }

    /// Writes the changes in the format of a snapshot. Fails unless they include the value of every
    /// key that a list of the store returns.
    pub(crate) fn write(&self, to: &mut impl Write) -> io::Result<()> {
        let mut copied = 0;
        self.copy(Some(&mut copied), |part| to.write_all(part))?;
        let mut listed = 0;
        self.list(PART_KEYS, &mut || Ok(()), |_, _| {
            listed += 1;
            Ok(1)
        })?;
        if copied == listed {
            return Ok(());
        }
        Err(io::Error::other(format!(
            "the store lists {listed} keys at revision {}, but its copy has {copied}. Use another \
             member, and replace the data of this one",
            self.revision
        )))
    }

    /// Passes the encoded changes to `emit`, and adds the number of existing keys to `live`.
    fn copy(
        &self,
        live: Option<&mut usize>,
        mut emit: impl FnMut(&[u8]) -> io::Result<()>,
    ) -> io::Result<()> {
        let mut part = Part {
            history: self,
            bytes: Vec::new(),
            examined: 0,
            live,
        };
        let mut next = Some((0, 0));
        while let Some(from) = next {
            next = self.explain(part.read(from))?;
            emit(&part.bytes)?;
        }
        Ok(())
    }

    /// Visits the keys that exist at the last revision. `visit` returns the cost of a key, and a
    /// database transaction ends once its keys have cost `limit`.
    fn list(
        &self,
        limit: usize,
        pause: &mut dyn FnMut() -> io::Result<()>,
        mut visit: impl FnMut(&State, Item) -> io::Result<usize>,
    ) -> io::Result<()> {
        let mut rest = Some(Keys::all());
        while let Some(keys) = rest.take() {
            let (mut cost, (state, _)) = (0, self.explain(self.state())?);
            self.explain(state.scan_until(&keys, self.revision, |key, item| {
                if cost >= self.file.memory.step(limit) {
                    let key = key.to_vec().into();
                    rest = Some(Keys { key, ..Keys::all() });
                    return Ok(ControlFlow::Break(()));
                }
                cost += visit(&state, item)?;
                Ok(ControlFlow::Continue(()))
            }))?;
            drop(state);
            if rest.is_some() {
                pause()?;
            }
        }
        Ok(())
    }

    /// Returns a state, which holds a database transaction, and the last revision before its layers.
    fn state(&self) -> io::Result<(State, Revision)> {
        match &self.unindexed {
            Unindexed::Kept {
                before_layers,
                runs,
                layers,
            } => {
                let state = State {
                    saved: Arc::new(Saved::read(&self.file)?),
                    runs: runs.clone(),
                    layers: layers.clone(),
                };
                Ok((state, *before_layers))
            }
            Unindexed::InStore(reader) => {
                let state = reader.shared()?.state();
                if !Arc::ptr_eq(&state.saved.file, &self.file) {
                    return Err(io::ErrorKind::Interrupted.into());
                }
                let before_layers = state.before_layers();
                Ok((state, before_layers))
            }
        }
    }

    fn explain<T>(&self, result: io::Result<T>) -> io::Result<T> {
        result.map_err(|error| self.file.explain(&error))
    }
}

/// The changes that one database transaction has read.
struct Part<'h> {
    history: &'h History,
    bytes: Vec<u8>,
    /// The size of the changes including garbage, in bytes.
    examined: usize,
    live: Option<&'h mut usize>,
}

impl Part<'_> {
    /// Reads the part that begins at `from`. Returns the beginning of the next one, if there is one.
    fn read(&mut self, from: Place) -> io::Result<Option<Place>> {
        self.bytes.clear();
        self.examined = 0;
        let (history, (state, before_layers)) = (self.history, self.history.state()?);
        let limit = history.file.memory.step(PART_BYTES);
        let last = (before_layers.min(history.revision), u32::MAX);
        if from <= last {
            let changes = &state.saved.tables()?.changes;
            for entry in changes.range(from..=last).map_err(failed)? {
                let (place, record) = entry.map_err(failed)?;
                if self.examined >= limit {
                    return Ok(Some(place.value()));
                }
                self.add(&state, place.value(), record.value())?;
            }
        }
        let mut record = Vec::new();
        for layer in &state.layers {
            // Copy the list, because commands may be waiting to add changes to the layer.
            let all = read(layer).changes_from(from.0).to_vec();
            for changes in all.iter().take_while(|it| it.revision <= history.revision) {
                let places = (0..).map(|position| (changes.revision, position));
                for (place, event) in places.zip(&changes.events).filter(|it| it.0 >= from) {
                    if self.examined >= limit {
                        return Ok(Some(place));
                    }
                    let kv = (!event.is_delete).then_some(&event.kv);
                    record::encode(&event.kv.key, kv, &mut record);
                    self.add(&state, place, &record)?;
                }
            }
        }
        Ok(None)
    }

    fn add(&mut self, state: &State, place: Place, record: &[u8]) -> io::Result<()> {
        let (key, is_put) = record::peek(record)?;
        let is_in_effect = |at| Ok(is_put && state.find(key, at)? == Some(place));
        let kept = *self.history.kept;
        if let Some(live) = &mut self.live
            && is_in_effect(self.history.revision)?
        {
            **live += 1;
        } else if is_garbage(place, kept, || is_in_effect(kept))? {
            self.examined += record.len();
            return Ok(());
        }
        let record = state.saved.tables()?.join(place, record)?;
        self.examined += record.len();
        write_change(&mut self.bytes, place, &record)
    }
}

#[cfg(test)]
mod tests;
