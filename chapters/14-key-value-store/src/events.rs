//! The history: all changes from a revision on.

use std::io;
use std::sync::Arc;

use crate::api::{Error, Event, KeyValue, Revision};
use crate::file::failed;
use crate::layer::{Changes, Previous};
use crate::reader::View;
use crate::record;
use crate::state::read;

/// The changes of one revision, as the store holds them in memory.
#[derive(Clone, Debug, PartialEq, Eq)]
pub struct Recent {
    /// The changes.
    pub changes: Arc<Changes>,
    /// Whether the events are complete. If not, some of them lack their
    /// [`prev_kv`](Event::prev_kv), which [`Reader::events`](crate::Reader::events) would read from
    /// the file.
    pub has_previous: bool,
}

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

impl View {
    // ANCHOR: events
    pub(crate) fn events(
        &self,
        from: Revision,
        max_bytes: usize,
    ) -> io::Result<Result<Vec<Arc<Changes>>, Error>> {
        let from = from.max(1);
        if self.compacted.is_some_and(|compacted| from < compacted) {
            return Ok(Err(Error::Compacted));
        }
        let mut found: Vec<Arc<Changes>> = Vec::new();
        let mut bytes = 0;
        if from <= self.state.saved.indexed {
            found = self.saved_events(from, max_bytes)?;
            bytes = found.iter().map(|changes| changes.bytes()).sum();
        }
        let next = found.last().map_or(from, |last| last.revision + 1);
        for recent in self.layer_events(next, max_bytes.saturating_sub(bytes)) {
            if bytes >= max_bytes && !found.is_empty() {
                break;
            }
            let changes = self.with_previous(recent)?;
            bytes += changes.bytes();
            found.push(changes);
        }
        // ANCHOR_END: events
        if let Some(first) = found.first_mut()
            && Some(first.revision) <= self.compacted
        {
            *first = first.without_previous();
        }
        Ok(Ok(found))
    }

    /// See [`Reader::recent_events`](crate::Reader::recent_events).
    pub(crate) fn recent_events(&self, from: Revision, max_bytes: usize) -> Vec<Recent> {
        if from <= self.state.saved.indexed || Some(from) <= self.compacted {
            return Vec::new();
        }
        self.layer_events(from, max_bytes)
    }

    /// Returns the changes in the layers, from revision `from` on. Stops after `max_bytes`, but
    /// returns at least one revision if there is one.
    fn layer_events(&self, from: Revision, max_bytes: usize) -> Vec<Recent> {
        let (mut found, mut bytes) = (Vec::new(), 0);
        for layer in &self.state.layers {
            let layer = read(layer);
            for changes in layer.changes_from(from) {
                if changes.revision > self.revision || (bytes >= max_bytes && !found.is_empty()) {
                    return found;
                }
                bytes += changes.bytes();
                found.push(Recent {
                    changes: changes.clone(),
                    has_previous: layer.has_previous(changes.revision),
                });
            }
        }
        found
    }

    /// Reads the previous values of a revision, if they are missing.
    fn with_previous(&self, recent: Recent) -> io::Result<Arc<Changes>> {
        if recent.has_previous {
            return Ok(recent.changes);
        }
        let mut changes = Changes::clone(&recent.changes);
        let mut kept = Previous::default();
        for event in &mut changes.events {
            let previous = self.state.get(&event.kv.key, changes.revision - 1)?;
            event.prev_kv = previous.and_then(|kv| kept.keep(kv));
        }
        Ok(Arc::new(changes))
    }

    /// Reads events from the file: from revision `from` to the last revision in the index. Stops
    /// after `max_bytes`, at the end of a revision.
    fn saved_events(&self, from: Revision, max_bytes: usize) -> io::Result<Vec<Arc<Changes>>> {
        let saved = &self.state.saved;
        let mut found: Vec<Changes> = Vec::new();
        let (mut bytes, mut kept) = (0, Previous::default());
        let range = (from, 0)..=(saved.indexed, u32::MAX);
        for entry in redb::ReadableTable::range(&saved.changes, range).map_err(failed)? {
            let (place, record) = entry.map_err(failed)?;
            let (revision, _) = place.value();
            if found.last().is_none_or(|last| last.revision != revision) {
                if bytes >= max_bytes && !found.is_empty() {
                    break;
                }
                found.push(Changes {
                    revision,
                    events: Vec::new(),
                });
                kept = Previous::default();
            }
            let (key, kv) = record::decode(record.value(), revision)?;
            let is_compacted = Some(revision) <= self.compacted;
            let event = Event {
                prev_kv: if is_compacted {
                    None
                } else {
                    let previous = self.state.get(&key, revision - 1)?;
                    previous.and_then(|kv| kept.keep(kv))
                },
                is_delete: kv.is_none(),
                kv: kv.unwrap_or(KeyValue {
                    key,
                    mod_revision: revision,
                    ..KeyValue::default()
                }),
            };
            let previous = event.prev_kv.as_ref().map_or(0, |kv| kv.value.len());
            bytes += event.kv.key.len() + event.kv.value.len() + previous;
            if let Some(last) = found.last_mut() {
                last.events.push(event);
            }
        }
        Ok(found.into_iter().map(Arc::new).collect())
    }
}
