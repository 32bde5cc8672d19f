//! Follows the store and gives each client a stream of events.
//!
//! The hub runs in a task of its own, so writes don't wait for it.

use std::collections::HashSet;
use std::io;
use std::sync::{Arc, Mutex, MutexGuard, PoisonError, Weak};
use std::time::Duration;

use raft_kv_store::Retention;
use raft_kv_store::api::{Error, Event, Keys, Revision};
use tokio::sync::{Notify, Semaphore, watch};
use tokio::task::coop::consume_budget;
use tokio::task::{JoinHandle, yield_now};

use super::history::{HistoryReader, READERS};
use super::previous::Completing;
use super::stream::{History, News, Step, Stream};
use super::table::{Full, Limits, Table, WatchId};
use super::{Changes, Reader};

/// The size limit for one read of the history, in bytes. A read that reaches the limit still
/// finishes the current revision.
const READ: usize = 1 << 20;

/// The number of streams to wake up before the hub yields to other tasks, such as new writes.
const AT_ONCE: usize = 4;

/// The maximum number of revisions to distribute before the streams are woken up.
const REVISIONS: usize = 32;

/// How long to wait after the store could not be read.
const PAUSE: Duration = Duration::from_secs(1);

/// All watches of a member. Clones share the same watches.
#[derive(Clone)]
pub struct Hub(Arc<Shared>);

struct Shared {
    table: Mutex<Table>,
    reader: Reader,
    /// Keeps the changes that are yet to be distributed, even if they are compacted.
    retention: Retention,
    history: Arc<HistoryReader>,
    /// Limits concurrent reads of previous values. It is separate from `history`, so that live
    /// watches do not wait behind reads of the history.
    previous_readers: Arc<Semaphore>,
    /// Tells the hub's task that a stream was opened.
    subscribed: watch::Sender<()>,
}

impl Shared {
    fn table(&self) -> MutexGuard<'_, Table> {
        self.table.lock().unwrap_or_else(PoisonError::into_inner)
    }

    /// Whether there are streams. Retains only the changes that they have yet to get.
    fn is_needed(&self) -> bool {
        let table = self.table();
        let next = table.has_streams().then(|| table.revision() + 1);
        self.retention.keep_from(next.unwrap_or(Revision::MAX));
        next.is_some()
    }
}

impl Hub {
    /// Follows a store until the last handle is dropped. Call it within a Tokio runtime.
    pub fn start(reader: Reader, limits: Limits) -> Self {
        let revision = *reader.progress().borrow();
        let shared = Arc::new(Shared {
            table: Mutex::new(Table::new(revision, limits)),
            retention: reader.retention(),
            history: Arc::new(HistoryReader::new(reader.clone())),
            reader,
            previous_readers: Arc::new(Semaphore::new(READERS)),
            subscribed: watch::Sender::default(),
        });
        let subscribed = shared.subscribed.subscribe();
        tokio::spawn(follow(Arc::downgrade(&shared), subscribed));
        Hub(shared)
    }

    /// The number of streams, and of their watches as [`Limits`] counts them.
    pub(crate) fn counts(&self) -> (usize, usize) {
        self.0.table().counts()
    }

    #[cfg(test)]
    pub(super) fn history(&self) -> &HistoryReader {
        &self.0.history
    }

    /// Opens a stream without watches.
    pub fn subscribe(&self) -> Subscription {
        let wake = Arc::new(Notify::new());
        let mut table = self.0.table();
        if !table.has_streams() {
            // The hub's task has been idle. Nobody needs the changes that it has missed.
            table.advance(*self.0.reader.progress().borrow());
            self.0.retention.keep_from(table.revision() + 1);
        }
        self.0.subscribed.send_replace(());
        Subscription {
            stream: Stream::open(&mut table, Arc::clone(&wake)),
            shared: Arc::clone(&self.0),
            wake,
            reading: None,
            bare: HashSet::new(),
            completing: None,
        }
    }
}

/// Distributes the changes of the store. `subscribed` reports each new stream.
async fn follow(hub: Weak<Shared>, mut subscribed: watch::Receiver<()>) {
    let Some(mut progress) = hub.upgrade().map(|hub| hub.reader.progress()) else {
        return;
    };
    loop {
        // Without streams, do not wake up for each write.
        while !hub.upgrade().is_some_and(|hub| hub.is_needed()) {
            if subscribed.changed().await.is_err() {
                return;
            }
        }
        let newest = *progress.borrow_and_update();
        while let Some(hub) = hub.upgrade() {
            let next = hub.table().revision() + 1;
            if !hub.is_needed() || next > newest {
                break;
            }
            match changes_from(&hub.reader, next).await {
                Ok(Ok(changes)) => {
                    for some in changes.chunks(REVISIONS) {
                        distribute(&hub, some).await;
                    }
                    if changes.is_empty() {
                        hub.table().advance(newest);
                    }
                }
                // The changes are compacted: a snapshot replaced the state, or the hub fell far
                // behind.
                Ok(Err(_)) => hub.table().skip(newest),
                // The store was closed.
                Err(_) if progress.has_changed().is_err() => return,
                Err(error) => {
                    tracing::error!("cannot read the changes for watches: {error}");
                    tokio::time::sleep(PAUSE).await;
                }
            }
            // If there are many changes, yield to other tasks from time to time.
            consume_budget().await;
        }
        if progress.changed().await.is_err() {
            return;
        }
    }
}

/// Reads the next changes. They are in memory, unless the hub is far behind.
async fn changes_from(
    reader: &Reader,
    next: Revision,
) -> io::Result<Result<Vec<Arc<Changes>>, Error>> {
    if let Some(changes) = reader.recent_events(next, READ) {
        return Ok(Ok(changes));
    }
    let reader = reader.clone();
    let read = tokio::task::spawn_blocking(move || reader.bare_events(next, READ));
    read.await.map_err(io::Error::other)?
}

/// Distributes these changes. The streams are woken only after all the changes are in the streams'
/// mailboxes, so that a watch gets all its events in one answer.
async fn distribute(hub: &Shared, changes: &[Arc<Changes>]) {
    let (mut streams, mut seen) = (Vec::new(), HashSet::new());
    for changes in changes {
        let wake = hub.table().distribute(changes);
        if wake.len() > AT_ONCE {
            yield_now().await;
        } else {
            consume_budget().await;
        }
        let wake = wake.into_iter();
        streams.extend(wake.filter(|stream| seen.insert(Arc::as_ptr(stream).addr())));
    }
    for some in streams.chunks(AT_ONCE) {
        for stream in some {
            stream.notify_one();
        }
        yield_now().await;
    }
}

/// The watches of one client, with their events. The watches end when this is dropped.
pub struct Subscription {
    shared: Arc<Shared>,
    stream: Stream,
    wake: Arc<Notify>,
    /// The read of the history that is in progress, and the revision at which it starts.
    reading: Option<(Revision, JoinHandle<io::Result<History>>)>,
    /// The watches that do not need previous values.
    bare: HashSet<WatchId>,
    /// Events that wait for their previous values. They come before everything in `stream`.
    completing: Option<Completing>,
}

impl Subscription {
    /// The newest revision of the store.
    pub fn newest(&self) -> Revision {
        *self.shared.reader.progress().borrow()
    }

    /// Whether there is a watch with this id.
    pub fn has(&self, watch: WatchId) -> bool {
        self.stream.has(watch)
    }

    /// Adds a watch for the events of `keys` from revision `next` on. Replaces a watch with the
    /// same id.
    ///
    /// # Errors
    /// Fails if there are too many watches.
    pub fn watch(&mut self, watch: WatchId, keys: Keys, next: Revision) -> Result<(), Full> {
        self.forget(watch);
        // The hub also distributes changes that have just been compacted. They are only for the
        // watches that existed before the compaction.
        let view = (next <= self.newest()).then(|| self.shared.reader.view());
        let compacted = view.and_then(|view| view.ok()?.compacted());
        if let Some(compacted) = compacted.filter(|compacted| next.max(1) < *compacted) {
            let table = &mut self.shared.table();
            self.stream.refuse(table, watch, compacted);
            return Ok(());
        }
        let table = &mut self.shared.table();
        self.stream.watch(table, watch, keys, next)
    }

    /// Adds a watch like [`watch`](Self::watch), except that the events may lack their previous
    /// values. This can save a disk read for each event.
    ///
    /// # Errors
    /// Fails if there are too many watches.
    pub fn watch_bare(&mut self, watch: WatchId, keys: Keys, next: Revision) -> Result<(), Full> {
        self.watch(watch, keys, next)?;
        self.bare.insert(watch);
        Ok(())
    }

    /// Drops the part of a watch's state that is kept outside `stream`.
    fn forget(&mut self, watch: WatchId) {
        self.bare.remove(&watch);
        self.completing.take_if(|it| it.watch == watch);
    }

    /// Ends a watch and drops its events. Returns whether the watch existed.
    pub fn cancel(&mut self, watch: WatchId) -> bool {
        self.forget(watch);
        self.stream.cancel(&mut self.shared.table(), watch)
    }

    /// Requests a [`News::Progress`], which is delivered after all events that have happened so
    /// far.
    pub fn request_progress(&mut self) {
        let newest = self.newest();
        let table = &mut self.shared.table();
        self.stream.request_progress(table, newest);
    }

    /// Waits for the next notification. Cancel safe: nothing is lost if the future is dropped
    /// early.
    ///
    /// # Errors
    /// Fails if the history or a previous value cannot be read.
    pub async fn next(&mut self) -> io::Result<News> {
        loop {
            if let Some(completing) = &mut self.completing {
                let (watch, events) = (completing.watch, completing.next().await);
                self.completing.take_if(|it| it.is_done());
                return Ok(News::Events(watch, events?));
            }
            if let Some((from, reading)) = &mut self.reading {
                let (from, history) = (*from, reading.await);
                self.reading = None;
                let history = history.map_err(io::Error::other)??;
                let table = &mut self.shared.table();
                self.stream.history(table, from, history);
            }
            match self.stream.take() {
                Some(News::Events(watch, events))
                    if !self.bare.contains(&watch) && events.iter().any(Event::lacks_previous) =>
                {
                    let reader = self.shared.reader.clone();
                    let readers = Arc::clone(&self.shared.previous_readers);
                    self.completing = Some(Completing::new(reader, readers, watch, events));
                    continue;
                }
                Some(news) => {
                    if let News::Compacted(watch, _) = news {
                        self.forget(watch);
                    }
                    return Ok(news);
                }
                None => {}
            }
            let step = self.stream.step(&mut self.shared.table());
            match step {
                Step::Take => {}
                Step::Read(from) => {
                    let history = Arc::clone(&self.shared.history);
                    let reading = tokio::spawn(history.read(self.stream.keys_to_read(from), from));
                    self.reading = Some((from, reading));
                }
                Step::Wait => tokio::select! {
                    () = self.wake.notified() => {}
                    () = self.shared.reader.closed() => {
                        return Err(io::ErrorKind::NotConnected.into());
                    }
                },
            }
        }
    }
}

impl Drop for Subscription {
    fn drop(&mut self) {
        self.stream.close(&mut self.shared.table());
    }
}

#[cfg(test)]
mod tests {
    use bytes::Bytes;
    use raft_kv_store::Store;
    use raft_kv_store::api::{Command, Put};
    use raft_node::Machine;
    use tokio::time::timeout;

    use super::*;
    use crate::limits::SMALL_ANSWER;

    fn put(store: &mut Store, value: &'static str) {
        let put = Put {
            key: "a".into(),
            value: value.into(),
            ..Put::default()
        };
        let outcome = store.apply(Command::Put(put));
        assert!(outcome.result.is_ok());
        store.commit().expect("the store is in memory");
    }

    /// Restores a snapshot of `store` over `behind`, a store that has missed some changes.
    fn replace(behind: Store, store: &Store) -> Store {
        let mut snapshot = Vec::new();
        let image = store.image().expect("the store is in memory");
        image(&mut snapshot).expect("the store is in memory");
        let restored = behind.restore_over(&mut &snapshot[..]);
        restored.expect("the snapshot is complete")
    }

    async fn next(events: &mut Subscription) -> News {
        let news = timeout(Duration::from_secs(20), events.next()).await;
        news.expect("in time").expect("the store is in memory")
    }

    async fn values(events: &mut Subscription, count: usize) -> Vec<Bytes> {
        let mut values = Vec::new();
        while values.len() < count {
            let News::Events(0, events) = next(events).await else {
                panic!("there is one watch, and it goes on");
            };
            values.extend(events.into_iter().map(|event| event.kv.value));
        }
        values
    }

    #[tokio::test]
    async fn a_snapshot_loses_no_events_and_repeats_none() {
        let (mut leader, mut follower) = (Store::in_memory(), Store::in_memory());
        let hub = Hub::start(follower.reader(), Limits::default());
        let mut events = hub.subscribe();
        let keys = Keys {
            key: "a".into(),
            ..Keys::default()
        };
        events.watch(0, keys, 1).expect("this is the only watch");
        put(&mut leader, "2");
        put(&mut follower, "2");
        assert_eq!(values(&mut events, 1).await, ["2"]);
        put(&mut leader, "3");
        put(&mut leader, "4");
        let mut follower = replace(follower, &leader);
        put(&mut follower, "5");
        assert_eq!(values(&mut events, 3).await, ["3", "4", "5"]);
        // This time, the snapshot's history begins after the revision that the watch needs next.
        put(&mut leader, "5");
        put(&mut leader, "6");
        put(&mut leader, "7");
        let compacted = leader.apply(Command::Compact(7));
        assert!(compacted.result.is_ok());
        leader.commit().expect("the store is in memory");
        let _follower = replace(follower, &leader);
        assert_eq!(next(&mut events).await, News::Compacted(0, 7));
    }

    #[tokio::test]
    async fn a_compaction_does_not_end_a_watch_that_was_up_to_date() {
        let mut store = Store::in_memory();
        let hub = Hub::start(store.reader(), Limits::default());
        let (mut events, mut late) = (hub.subscribe(), hub.subscribe());
        let watched = events.watch(0, Keys::one("a"), 2);
        watched.expect("there are few watches");
        // The hub cannot run before the next `await`.
        for value in ["2", "3", "4"] {
            put(&mut store, value);
        }
        // Without a retention, the store would now drop the three changes from memory.
        let large = Put {
            key: "b".into(),
            value: vec![0; 8 << 20].into(),
            ..Put::default()
        };
        assert!(store.apply(Command::Put(large)).result.is_ok());
        assert!(store.apply(Command::Compact(4)).result.is_ok());
        store.commit().expect("the store is in memory");
        store.save(b"").expect("the store is in memory");
        let freed = store.reader().freed();
        let began = std::time::Instant::now();
        while *freed.borrow() < 4 {
            assert!(began.elapsed() < Duration::from_secs(60));
            std::thread::yield_now();
        }
        let watched = late.watch(0, Keys::one("a"), 2);
        watched.expect("there are few watches");
        assert_eq!(values(&mut events, 3).await, ["2", "3", "4"]);
        assert_eq!(next(&mut late).await, News::Compacted(0, 4));
    }

    #[tokio::test]
    async fn a_watch_catches_up_in_small_answers() {
        let mut store = Store::in_memory();
        let value = &*"v".repeat(SMALL_ANSWER / 10).leak();
        (0..20).for_each(|_| put(&mut store, value));
        let mut events = Hub::start(store.reader(), Limits::default()).subscribe();
        let watched = events.watch_bare(0, Keys::one("a"), 1);
        watched.expect("this is the only watch");
        assert!(values(&mut events, 1).await.len() < 10);
    }

    #[tokio::test]
    async fn the_hub_resumes_after_a_time_without_streams() {
        let mut store = Store::in_memory();
        let hub = Hub::start(store.reader(), Limits::default());
        for _ in 0..3 {
            put(&mut store, "unwatched");
            yield_now().await;
            put(&mut store, "missed");
            let mut events = hub.subscribe();
            let watched = events.watch(0, Keys::one("a"), store.revision());
            watched.expect("this is the only watch");
            assert_eq!(values(&mut events, 1).await, ["missed"]);
            put(&mut store, "live");
            assert_eq!(values(&mut events, 1).await, ["live"]);
        }
    }

    #[tokio::test(flavor = "multi_thread", worker_threads = 4)]
    async fn clients_of_any_speed_see_every_write() {
        const WRITES: i64 = 500;
        let mut store = Store::in_memory();
        // With a small mailbox, slow clients often have to read the history.
        let limits = Limits {
            mailbox: 2000,
            ..Limits::default()
        };
        let hub = Hub::start(store.reader(), limits);
        let client = |slowness: usize| {
            let mut events = hub.subscribe();
            async move {
                let keys = Keys {
                    key: "a".into(),
                    ..Keys::default()
                };
                events.watch(0, keys, 1).expect("there are few watches");
                let mut seen = 1;
                while seen <= WRITES {
                    let News::Events(0, events) = next(&mut events).await else {
                        panic!("there is one watch, and it goes on");
                    };
                    for event in events {
                        seen += 1;
                        assert_eq!(event.kv.mod_revision, seen);
                        for _ in 0..slowness {
                            tokio::task::yield_now().await;
                        }
                    }
                }
            }
        };
        let clients: Vec<_> = (0..20).map(|it| tokio::spawn(client(it * 5))).collect();
        for write in 0..WRITES {
            put(&mut store, "value");
            if write % 10 == 0 {
                tokio::task::yield_now().await;
            }
        }
        for client in clients {
            client.await.expect("the client has seen all events");
        }
    }
}
