//! Reads all changes that are not [garbage](crate::storage::garbage), while commands go on.
//!
//! The receiver may be slow, so no database transaction and no lock is held while it gets them.
//! That is possible because a change is never modified. It is enough that none is deleted.

use std::io::{self, Write};
use std::sync::Arc;

use redb::ReadableTable;

use crate::api::Revision;
use crate::changes::layer::Place;
use crate::changes::record::{self, write_change};
use crate::changes::run::Run;
use crate::locks::read;
use crate::reader::listing::{Listing, PART_BYTES};
use crate::reader::{Reader, View};
use crate::state::{SharedLayer, State};
use crate::storage::file::{File, failed};
use crate::storage::garbage::is_garbage;
use crate::storage::tables::Saved;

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
        let mut hash = crc32fast::Hasher::new();
        self.copy(pause, |part| {
            hash.update(part);
            Ok(())
        })?;
        let (compacted, hash) = (*self.kept, hash.finalize());
        Ok(HistoryHash { compacted, hash })
    }

    /// Returns what [`View::hash`] does at the last revision. Calls `pause` like
    /// [`hash`](History::hash).
    pub fn hash_keys(&self, pause: &mut dyn FnMut() -> io::Result<()>) -> io::Result<u32> {
        #[expect(
            clippy::redundant_closure_for_method_calls,
            reason = "it has to fit any lifetime"
        )]
        self.with_listing(pause, |listing| listing.hash())
    }

    /// Writes the changes in the format of a snapshot. Fails unless they include the value of every
    /// key that a list of the store returns.
    pub(crate) fn write(&self, to: &mut impl Write) -> io::Result<()> {
        let (listed, copied) = self.copy(&mut || Ok(()), |part| to.write_all(part))?;
        if copied == listed {
            return Ok(());
        }
        Err(io::Error::other(format!(
            "the store lists {listed} keys at revision {}, but its copy has {copied}. Use another \
             member, and replace the data of this one",
            self.revision
        )))
    }

    /// Passes the encoded changes to `emit`. Returns the number of existing keys in the index, and
    /// among those changes.
    fn copy(
        &self,
        pause: &mut dyn FnMut() -> io::Result<()>,
        mut emit: impl FnMut(&[u8]) -> io::Result<()>,
    ) -> io::Result<(usize, usize)> {
        self.with_listing(pause, |listing| {
            let (mut next, mut listed, mut copied) = (Some((0, 0)), 0, 0);
            while let Some(start) = next {
                let section = listing.section(start)?;
                let mut part = Part {
                    history: self,
                    bytes: Vec::new(),
                    examined: 0,
                    live: &section.places,
                    end: section.end,
                    copied: 0,
                };
                while let Some(from) = next.filter(|next| part.includes(*next)) {
                    if from > (0, 0) {
                        (listing.pause)()?;
                    }
                    next = self.explain(part.read(from))?;
                    emit(&part.bytes)?;
                }
                (listed, copied) = (section.keys, copied + part.copied);
            }
            Ok((listed, copied))
        })
    }

    fn with_listing<T>(
        &self,
        pause: &mut dyn FnMut() -> io::Result<()>,
        read: impl FnOnce(&mut Listing) -> io::Result<T>,
    ) -> io::Result<T> {
        read(&mut Listing {
            revision: self.revision,
            memory: self.file.memory,
            state: &|| Ok(self.explain(self.state())?.0),
            pause,
        })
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
    /// The places of the existing keys that are yet to come, and the end of their section.
    live: &'h [Place],
    end: Option<Place>,
    /// The number of existing keys in the section so far.
    copied: usize,
}

impl Part<'_> {
    fn includes(&self, place: Place) -> bool {
        self.end.is_none_or(|end| place < end)
    }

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
                let place = place.value();
                if self.examined >= limit || !self.includes(place) {
                    return Ok(Some(place));
                }
                while self.live.first().is_some_and(|live| *live < place) {
                    self.live = &self.live[1..];
                }
                let is_listed = self.live.first() == Some(&place);
                self.add(&state, place, record.value(), is_listed)?;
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
                    record::encode(&event.kv.key, event.after(), &mut record);
                    let is_last = state.find(&event.kv.key, history.revision)? == Some(place);
                    self.add(&state, place, &record, is_last)?;
                }
            }
        }
        Ok(None)
    }

    /// `is_last` may be true only if no later change in the history has the same key.
    fn add(&mut self, state: &State, place: Place, record: &[u8], is_last: bool) -> io::Result<()> {
        let (key, is_put) = record::peek(record)?;
        let kept = *self.history.kept;
        let is_in_effect = || Ok(is_put && state.find(key, kept)? == Some(place));
        if is_put && is_last {
            self.copied += 1;
        } else if is_garbage(place, kept, is_in_effect)? {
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
