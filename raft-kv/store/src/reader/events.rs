//! The history: all changes from a revision on.

use std::io;
use std::ops::RangeInclusive;
use std::sync::Arc;

use crate::api::{Error, Event, KeyValue, Revision};
use crate::changes::layer::{Changes, Place, Previous};
use crate::error::Failure;
use crate::locks::read;
use crate::reader::View;
use crate::storage::file::failed;

impl Changes {
    /// The size of all keys and values, including previous ones, in bytes.
    pub fn bytes(&self) -> usize {
        let size = |kv: &KeyValue| kv.key.len() + kv.value.len();
        let events = self.events.iter();
        events
            .map(|event| size(&event.kv) + event.prev_kv.as_ref().map_or(0, size))
            .sum()
    }

    /// Removes the previous values, because they were compacted. Some members may still have them
    /// in memory, but all members must return the same events.
    fn without_previous(&self) -> Arc<Changes> {
        let mut changes = self.clone();
        for event in &mut changes.events {
            event.prev_kv = None;
        }
        Arc::new(changes)
    }
}

impl Event {
    /// The size of the key and its new value, in bytes.
    pub(crate) fn bytes(&self) -> usize {
        self.kv.key.len() + self.kv.value.len()
    }

    /// Whether the key existed before this change, but [`prev_kv`](Event::prev_kv) is `None`.
    pub fn lacks_previous(&self) -> bool {
        self.prev_kv.is_none() && (self.is_delete || self.kv.version > 1)
    }
}

impl View {
    /// See [`Reader::events`](crate::Reader::events).
    pub(crate) fn events(
        &self,
        from: Revision,
        max_bytes: usize,
    ) -> Result<Vec<Arc<Changes>>, Failure> {
        let bare = self.bare_events(from, max_bytes)?;
        let (mut found, mut bytes) = (Vec::new(), 0);
        for mut changes in bare {
            if changes.events.iter().any(Event::lacks_previous) {
                let events = &mut Arc::make_mut(&mut changes).events;
                self.read_previous(events, Previous::default(), usize::MAX)?;
            }
            bytes += changes.bytes();
            found.push(changes);
            if bytes >= max_bytes {
                break;
            }
        }
        Ok(found)
    }

    /// Reads the previous values that `events` lack, unless they were compacted. The events must be
    /// in the order of their revisions, and no newer than this view. The
    /// [size limit](Event::prev_kv) on the previous values of a revision counts only these events.
    ///
    /// Stops at the end of a revision once the previous values have reached `max_bytes`. Returns the
    /// number of events that it has handled. It always handles at least the first revision.
    pub fn add_previous(&self, events: &mut [Event], max_bytes: usize) -> io::Result<usize> {
        self.explain(self.read_previous(events, Previous::default(), max_bytes))
    }

    /// Reads previous values like [`add_previous`](View::add_previous), for all `events`, and with a
    /// size limit of `limit` bytes for each revision.
    pub fn add_previous_within(&self, events: &mut [Event], limit: usize) -> io::Result<()> {
        let read = self.read_previous(events, Previous::within(limit), usize::MAX);
        self.explain(read.map(drop))
    }

    fn read_previous(
        &self,
        events: &mut [Event],
        limit: Previous,
        max_bytes: usize,
    ) -> io::Result<usize> {
        let (mut done, mut bytes) = (0, 0);
        for events in events.chunk_by_mut(|a, b| a.kv.mod_revision == b.kv.mod_revision) {
            done += events.len();
            let mut kept = limit;
            for event in events {
                let revision = event.kv.mod_revision;
                let is_available = revision > self.compacted.unwrap_or(0);
                if event.lacks_previous() && is_available && kept.has_room() {
                    event.prev_kv = self.state.get(&event.kv.key, revision - 1)?;
                }
                event.prev_kv = event.prev_kv.take().and_then(|kv| kept.keep(kv));
                bytes += event.prev_kv.as_ref().map_or(0, |kv| kv.value.len());
            }
            if bytes >= max_bytes {
                break;
            }
        }
        Ok(done)
    }

    /// See [`Reader::bare_events`](crate::Reader::bare_events).
    pub(crate) fn bare_events(
        &self,
        from: Revision,
        max_bytes: usize,
    ) -> Result<Vec<Arc<Changes>>, Failure> {
        let from = from.max(1);
        self.check_not_compacted(from)?;
        let mut found: Vec<Arc<Changes>> = Vec::new();
        let mut bytes = 0;
        if from <= self.state.before_layers() {
            let places = (from, 0)..=(self.state.before_layers(), u32::MAX);
            found = self.saved_events(vec![places], max_bytes)?;
            bytes = found.iter().map(|changes| changes.bytes()).sum();
        }
        let mut next = found.last().map_or(from, |last| last.revision + 1);
        for layer in &self.state.layers {
            let layer = read(layer);
            for changes in layer.changes_from(next) {
                if changes.revision > self.revision || (bytes >= max_bytes && !found.is_empty()) {
                    break;
                }
                bytes += changes.bytes();
                next = changes.revision + 1;
                found.push(changes.clone());
            }
        }
        if let Some(first) = found.first_mut()
            && Some(first.revision) <= self.compacted
        {
            *first = first.without_previous();
        }
        Ok(found)
    }

    pub(super) fn check_not_compacted(&self, revision: Revision) -> Result<(), Error> {
        if self.compacted.is_some_and(|compacted| revision < compacted) {
            return Err(Error::Compacted);
        }
        Ok(())
    }

    /// Reads the events at `places` from the file, without previous values. The ranges must be in
    /// order. Stops after `max_bytes`, at the end of a revision.
    pub(super) fn saved_events(
        &self,
        places: Vec<RangeInclusive<Place>>,
        max_bytes: usize,
    ) -> io::Result<Vec<Arc<Changes>>> {
        let tables = self.state.saved.tables()?;
        let mut found: Vec<Changes> = Vec::new();
        let mut bytes = 0;
        'read: for range in places {
            for entry in redb::ReadableTable::range(&tables.changes, range).map_err(failed)? {
                let (place, record) = entry.map_err(failed)?;
                let (revision, _) = place.value();
                if found.last().is_none_or(|last| last.revision != revision) {
                    if bytes >= max_bytes && !found.is_empty() {
                        break 'read;
                    }
                    found.push(Changes {
                        revision,
                        events: Vec::new(),
                    });
                }
                let event = tables.decode(place.value(), record.value())?;
                bytes += event.bytes();
                if let Some(last) = found.last_mut() {
                    last.events.push(event);
                }
            }
        }
        Ok(found.into_iter().map(Arc::new).collect())
    }
}
