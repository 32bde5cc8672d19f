//! Adds previous values to the events of a watch.
//!
//! These values may have to come from the disk. So each stream reads its own, just before it sends
//! the events. Writes never wait for this, and neither do streams that need no previous values.

use std::collections::VecDeque;
use std::io;
use std::sync::Arc;

use raft_kv_store::api::{Event, Revision};
use tokio::sync::Semaphore;
use tokio::task::{JoinHandle, spawn_blocking};

use super::{Reader, WatchId};
use crate::limits::SMALL_ANSWER;

/// Events are returned in parts. This is the size limit for the previous values in one part, in
/// bytes. A part that reaches the limit still finishes the current revision. Small events can have
/// large previous values, so the limit of the mailbox is not enough.
const PART: usize = SMALL_ANSWER / 2;

/// The limit for the number of events in one part. A part that reaches the limit still finishes the
/// current revision.
const EVENTS: usize = 256;

/// Events of one watch that wait for their previous values.
pub(super) struct Completing {
    pub(super) watch: WatchId,
    reader: Reader,
    /// Limits the reads of all streams together, so that they cannot occupy all blocking threads.
    readers: Arc<Semaphore>,
    waiting: VecDeque<Event>,
    /// The read in progress. It returns the next part.
    reading: Option<JoinHandle<io::Result<Vec<Event>>>>,
}

impl Completing {
    pub(super) fn new(
        reader: Reader,
        readers: Arc<Semaphore>,
        watch: WatchId,
        events: Vec<Event>,
    ) -> Self {
        Completing {
            watch,
            reader,
            readers,
            waiting: events.into(),
            reading: None,
        }
    }

    /// Whether no events are left.
    pub(super) fn is_done(&self) -> bool {
        self.waiting.is_empty()
    }

    /// Returns the next part of the events, in whole revisions. If the future fails or is dropped,
    /// the events stay here for the next call.
    pub(super) async fn next(&mut self) -> io::Result<Vec<Event>> {
        let reading = match &mut self.reading {
            Some(reading) => reading,
            None => {
                let permit = Arc::clone(&self.readers).acquire_owned().await;
                let permit = permit.map_err(io::Error::other)?;
                let (reader, mut events) = (self.reader.clone(), self.first_revisions());
                self.reading.insert(spawn_blocking(move || {
                    // The read goes on if its watch is cancelled, so it must keep the permit.
                    let _permit = permit;
                    let done = reader.view()?.add_previous(&mut events, PART)?;
                    events.truncate(done);
                    Ok(events)
                }))
            }
        };
        let read = reading.await;
        self.reading = None;
        let part = read.map_err(io::Error::other)??;
        self.waiting.drain(..part.len());
        Ok(part)
    }

    /// Copies the first [`EVENTS`] events, and any more that are needed to complete a revision.
    fn first_revisions(&self) -> Vec<Event> {
        let last = self.waiting.get(EVENTS - 1);
        let last = last.map_or(Revision::MAX, |event| event.kv.mod_revision);
        let events = self
            .waiting
            .iter()
            .take_while(|event| event.kv.mod_revision <= last);
        events.cloned().collect()
    }
}

#[cfg(test)]
mod tests {
    use bytes::Bytes;
    use raft_kv_store::Store;
    use raft_kv_store::api::{Command, Keys, Put};
    use raft_node::Machine;

    use super::*;
    use crate::watch::{Hub, Limits, News, Subscription};

    /// Two of these values fill a part.
    const OLD: usize = PART / 2;

    fn put_all(store: &mut Store, size: usize) {
        for key in ["a", "b", "c", "d", "e"] {
            let put = Put {
                key: key.into(),
                value: vec![0; size].into(),
                ..Put::default()
            };
            assert!(store.apply(Command::Put(put)).result.is_ok());
        }
        store.commit().expect("the store is in memory");
    }

    /// A store that has overwritten large values without reading them, and a stream without
    /// watches. The first overwrite has revision 7.
    fn overwritten() -> (Store, Subscription) {
        let mut source = Store::in_memory();
        put_all(&mut source, OLD);
        let mut snapshot = Vec::new();
        let image = source.image().expect("the store is in memory");
        image(&mut snapshot).expect("the store is in memory");
        // After a restore, all values are in the file.
        let mut store = Store::restore(&mut &snapshot[..]).expect("the snapshot is complete");
        put_all(&mut store, 1);
        let events = Hub::start(store.reader(), Limits::default()).subscribe();
        (store, events)
    }

    /// The events of revision 7, without previous values.
    fn first_overwrite(store: &Store) -> Vec<Event> {
        let changes = store
            .reader()
            .bare_events(7, 0)
            .expect("the store is in memory");
        changes.expect("revision 7 is not compacted")[0]
            .events
            .clone()
    }

    fn completing(store: &Store, readers: &Arc<Semaphore>, events: Vec<Event>) -> Completing {
        Completing::new(store.reader(), Arc::clone(readers), 0, events)
    }

    /// The key of each event in the next notification, with the size of its previous value.
    async fn next(events: &mut Subscription) -> Vec<(Bytes, Option<usize>)> {
        let Ok(News::Events(_, events)) = events.next().await else {
            panic!("the watch goes on");
        };
        let sizes = |it: Event| (it.kv.key, it.prev_kv.map(|kv| kv.value.len()));
        events.into_iter().map(sizes).collect()
    }

    fn all(keys: &[&'static str], size: Option<usize>) -> Vec<(Bytes, Option<usize>)> {
        keys.iter().map(|key| ((*key).into(), size)).collect()
    }

    #[tokio::test]
    async fn previous_values_come_from_the_file_in_limited_parts() {
        let (_store, mut events) = overwritten();
        events
            .watch(0, Keys::all(), 7)
            .expect("there are few watches");
        for keys in [&["a", "b"][..], &["c", "d"], &["e"]] {
            assert_eq!(next(&mut events).await, all(keys, Some(OLD)));
        }
    }

    #[tokio::test]
    async fn a_failed_read_keeps_the_events_and_frees_its_permit() {
        let (store, _) = overwritten();
        let readers = Arc::new(Semaphore::new(1));
        let mut completing = completing(&store, &readers, first_overwrite(&store));
        drop(store);
        for _ in 0..2 {
            let error = completing.next().await.expect_err("the store is closed");
            assert_eq!(error.kind(), io::ErrorKind::NotConnected);
            assert!(!completing.is_done());
        }
    }

    #[tokio::test]
    async fn a_read_waits_for_a_permit() {
        let (store, _) = overwritten();
        let readers = Arc::new(Semaphore::new(0));
        let mut completing = completing(&store, &readers, first_overwrite(&store));
        tokio::select! {
            biased;
            _ = completing.next() => panic!("there is no permit"),
            () = std::future::ready(()) => {}
        }
        assert!(completing.reading.is_none());
        readers.add_permits(1);
        completing
            .next()
            .await
            .expect("the previous values can be read");
        assert_eq!(readers.available_permits(), 1);
    }

    #[tokio::test]
    async fn a_part_ends_with_the_revision_that_reaches_the_limit_on_events() {
        let (store, _) = overwritten();
        let event = first_overwrite(&store).remove(0);
        let three_per_revision = (1..).flat_map(|revision| {
            let mut event = event.clone();
            event.kv.mod_revision = revision;
            vec![event; 3]
        });
        let events = three_per_revision.take(2 * EVENTS).collect();
        let part = completing(&store, &Arc::new(Semaphore::new(1)), events).first_revisions();
        assert_eq!(part.len(), EVENTS.next_multiple_of(3));
    }

    #[tokio::test]
    async fn a_replaced_watch_loses_its_waiting_events_and_a_bare_one_reads_nothing() {
        let (_store, mut events) = overwritten();
        events
            .watch(0, Keys::all(), 7)
            .expect("there are few watches");
        assert_eq!(next(&mut events).await, all(&["a", "b"], Some(OLD)));
        events
            .watch_bare(0, Keys::all(), 10)
            .expect("there are few watches");
        assert_eq!(next(&mut events).await, all(&["d", "e"], None));
    }
}
