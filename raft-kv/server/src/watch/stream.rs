//! The watches of one client. A stream decides which notification the client gets next, and which
//! part of the store's history must be read.
//!
//! A stream only makes decisions, and does no I/O itself. Its owner takes the pending
//! notifications, and calls [`Stream::step`] when none are left.
//!
//! A watch that still has to read the history is *behind*. All others are *live*. One read serves
//! all watches that want the same part of the history. Reads alternate between the watch that is
//! furthest behind and the one that is closest to being live. Over time, the watch that is furthest
//! behind catches up with the others, and then shares their reads.

use std::collections::{BTreeMap, BTreeSet, HashMap, HashSet, VecDeque};
use std::sync::Arc;

use raft_kv_store::api::{Event, Keys, Revision};
use tokio::sync::Notify;

use super::Changes;
use super::index::Index;
use super::table::{Full, Part, StreamId, Table, WatchId};

/// Once a read of the history has produced this many [`Part`]s, the remaining revisions are left
/// for a later read.
const PARTS: usize = 10_000;

/// A notification for a client.
#[derive(Clone, Debug, PartialEq, Eq)]
pub enum News {
    /// The next events of a watch, covering one or more complete revisions.
    Events(WatchId, Vec<Event>),
    /// The watch has ended because the history that it needs was compacted. The history now begins
    /// at this revision.
    Compacted(WatchId, Revision),
    /// All events up to this revision have been returned, for all watches. This is the response to
    /// [`request_progress`](super::Subscription::request_progress).
    Progress(Revision),
}

/// What the owner of a stream has to do.
#[derive(Debug)]
pub(super) enum Step {
    /// Take the pending notifications first.
    Take,
    /// Read the history of [`Stream::keys_to_read`] from this revision on, and call
    /// [`Stream::history`].
    Read(Revision),
    /// Wait on the `Notify` that was passed to [`Stream::open`] as `wake`.
    Wait,
}

/// A part of the history.
pub(super) enum History {
    /// The next changes, in order of revision.
    Changes {
        /// All changes to the requested keys up to `until`, and possibly others.
        changes: Vec<Arc<Changes>>,
        /// The last revision that the read covers.
        until: Revision,
    },
    /// The history begins at this revision.
    Compacted(Revision),
}

/// The watches of one client.
pub(super) struct Stream {
    id: StreamId,
    watches: HashMap<WatchId, Keys>,
    behind: Behind,
    ready: VecDeque<Ready>,
    /// All events up to this revision have been added to `ready`, except for those of watches that
    /// are behind.
    revision: Revision,
    /// The client wants to know when all events up to this revision have been returned.
    progress: Option<Revision>,
    /// Whether the last step filled `ready` from the mailbox.
    was_mail: bool,
}

enum Ready {
    Events(WatchId, Vec<Part>),
    Other(News),
}

impl Stream {
    /// Opens a stream without watches. `wake` is notified when [`Self::step`] has something new.
    pub(super) fn open(table: &mut Table, wake: Arc<Notify>) -> Self {
        Stream {
            id: table.open(wake),
            watches: HashMap::new(),
            behind: Behind::default(),
            ready: VecDeque::new(),
            revision: table.revision(),
            progress: None,
            was_mail: false,
        }
    }

    /// Removes the stream from the table.
    pub(super) fn close(&mut self, table: &mut Table) {
        table.close(self.id);
    }

    /// Whether the stream has this watch.
    pub(super) fn has(&self, watch: WatchId) -> bool {
        self.watches.contains_key(&watch)
    }

    /// Adds a watch for the events of `keys` from revision `next` on. Replaces a watch with the
    /// same id.
    pub(super) fn watch(
        &mut self,
        table: &mut Table,
        watch: WatchId,
        keys: Keys,
        next: Revision,
    ) -> Result<(), Full> {
        self.cancel(table, watch);
        table.admit(self.id, &keys)?;
        if !table.join(self.id, watch, &keys, next) {
            self.behind.add(watch, keys.clone(), next);
        }
        self.watches.insert(watch, keys);
        Ok(())
    }

    /// Answers a new watch with [`News::Compacted`]. Replaces a watch with the same id.
    pub(super) fn refuse(&mut self, table: &mut Table, watch: WatchId, compacted: Revision) {
        self.cancel(table, watch);
        let news = News::Compacted(watch, compacted);
        self.ready.push_back(Ready::Other(news));
    }

    /// Ends a watch and drops its events. Returns whether the watch existed.
    pub(super) fn cancel(&mut self, table: &mut Table, watch: WatchId) -> bool {
        let mut has_ended = false;
        self.ready.retain(|ready| match ready {
            Ready::Events(other, _) => *other != watch,
            Ready::Other(News::Compacted(other, _)) if *other == watch => {
                has_ended = true;
                false
            }
            Ready::Other(_) => true,
        });
        self.end(table, watch) || has_ended
    }

    fn end(&mut self, table: &mut Table, watch: WatchId) -> bool {
        let Some(keys) = self.watches.remove(&watch) else {
            return false;
        };
        // The table holds only the live watches.
        if !self.behind.remove(watch) {
            table.leave(self.id, watch, &keys);
        }
        table.release(self.id, &keys);
        true
    }

    /// Asks for [`News::Progress`] at `revision` or later.
    pub(super) fn request_progress(&mut self, table: &mut Table, revision: Revision) {
        self.progress = self.progress.max(Some(revision));
        table.remind(self.id, revision);
    }

    /// Takes the next notification.
    pub(super) fn take(&mut self) -> Option<News> {
        loop {
            match self.ready.pop_front()? {
                Ready::Events(watch, parts) => {
                    if let Some(keys) = self.watches.get(&watch) {
                        let events = parts.iter().flat_map(|part| part.events(keys));
                        return Some(News::Events(watch, events.cloned().collect()));
                    }
                }
                Ready::Other(news) => return Some(news),
            }
        }
    }

    /// Returns what to do when [`take`](Self::take) has returned all notifications.
    pub(super) fn step(&mut self, table: &mut Table) -> Step {
        // Mailbox and history take turns, so that neither can hold up the other.
        if !self.was_mail || self.behind.order.is_empty() {
            self.open_mail(table);
            self.was_mail = !self.ready.is_empty();
            if self.was_mail {
                return Step::Take;
            }
        }
        self.was_mail = false;
        if let Some(revision) = self.behind.turn() {
            return Step::Read(revision);
        }
        if self.progress.is_none_or(|wanted| wanted > self.revision) {
            return Step::Wait;
        }
        self.progress = None;
        let progress = News::Progress(self.revision);
        self.ready.push_back(Ready::Other(progress));
        Step::Take
    }

    fn open_mail(&mut self, table: &mut Table) {
        let mail = table.take(self.id);
        self.revision = mail.revision;
        self.add_parts(mail.parts);
        for (watch, next) in mail.missed {
            if let Some(keys) = self.watches.get(&watch) {
                self.behind.add(watch, keys.clone(), next);
            }
        }
    }

    fn add_parts(&mut self, parts: Vec<(WatchId, Part)>) {
        let mut by_watch = BTreeMap::<_, Vec<_>>::new();
        for (watch, part) in parts {
            by_watch.entry(watch).or_default().push(part);
        }
        let ready = by_watch.into_iter();
        self.ready
            .extend(ready.map(|(watch, parts)| Ready::Events(watch, parts)));
    }

    /// The keys of the watches that a read from revision `from` can serve.
    pub(super) fn keys_to_read(&self, from: Revision) -> Vec<Keys> {
        let watches = self.behind.watches.values();
        let served = watches.filter(|(_, next)| from <= *next);
        served.map(|(keys, _)| keys.clone()).collect()
    }

    /// Handles the part of the history that begins at `from`, as [`Step::Read`] asked for.
    pub(super) fn history(&mut self, table: &mut Table, from: Revision, history: History) {
        match history {
            History::Changes { changes, until } => {
                let (parts, until) = self.behind.take(from, &changes, until);
                self.add_parts(parts);
                // Watches that need no more history become live.
                for watch in self.behind.at(until + 1) {
                    if let Some(keys) = self.watches.get(&watch)
                        && table.join(self.id, watch, keys, until + 1)
                    {
                        self.behind.remove(watch);
                    }
                }
            }
            History::Compacted(revision) => {
                // End the watches that need compacted history. The read at `from` has failed, so
                // this always includes the watches that need `from`, even if `revision <= from`.
                for watch in self.behind.before(revision.max(from + 1)) {
                    self.end(table, watch);
                    let compacted = News::Compacted(watch, revision);
                    self.ready.push_back(Ready::Other(compacted));
                }
            }
        }
    }
}

/// The watches that have to read the history, each with the next revision that it wants.
#[derive(Debug, Default)]
struct Behind {
    index: Index<WatchId>,
    watches: HashMap<WatchId, (Keys, Revision)>,
    order: BTreeSet<(Revision, WatchId)>,
    /// The watches that were added after the last read began. That read may omit their keys.
    late: HashSet<WatchId>,
    is_turn_of_last: bool,
}

impl Behind {
    fn add(&mut self, watch: WatchId, keys: Keys, next: Revision) {
        self.index.insert(&keys, watch);
        self.late.insert(watch);
        self.order.insert((next, watch));
        self.watches.insert(watch, (keys, next));
    }

    /// Returns whether the watch was behind.
    fn remove(&mut self, watch: WatchId) -> bool {
        let Some((keys, next)) = self.watches.remove(&watch) else {
            return false;
        };
        self.index.remove(&keys, watch);
        self.late.remove(&watch);
        self.order.remove(&(next, watch));
        true
    }

    /// Returns where to read next.
    fn turn(&mut self) -> Option<Revision> {
        self.late.clear();
        self.is_turn_of_last = !self.is_turn_of_last;
        let next = if self.is_turn_of_last {
            self.order.last()
        } else {
            self.order.first()
        };
        next.map(|(revision, _)| *revision)
    }

    /// Finds the events in `changes` for the watches whose next revision is `from` or later.
    /// Returns these events and the last revision that was handled.
    fn take(
        &mut self,
        from: Revision,
        changes: &[Arc<Changes>],
        until: Revision,
    ) -> (Vec<(WatchId, Part)>, Revision) {
        let mut parts = Vec::new();
        let mut last = until.max(from - 1);
        for changes in changes {
            if parts.len() >= PARTS {
                last = changes.revision - 1;
                break;
            }
            for (watch, positions) in self.index.find_all(&changes.events) {
                let next = self.watches.get(&watch).map(|(_, next)| *next);
                if next.is_some_and(|next| from <= next && next <= changes.revision)
                    && !self.late.contains(&watch)
                {
                    parts.push((watch, Part::new(changes, positions)));
                }
            }
        }
        let moved = (from, WatchId::MIN)..(last + 1, WatchId::MIN);
        let moved = self.order.range(moved);
        let moved = moved.filter(|(_, watch)| !self.late.contains(watch));
        for (next, watch) in moved.copied().collect::<Vec<_>>() {
            self.order.remove(&(next, watch));
            self.order.insert((last + 1, watch));
            if let Some((_, next)) = self.watches.get_mut(&watch) {
                *next = last + 1;
            }
        }
        (parts, last)
    }

    /// The watches whose next revision is `next`.
    fn at(&self, next: Revision) -> Vec<WatchId> {
        let at = (next, WatchId::MIN)..=(next, WatchId::MAX);
        self.order.range(at).map(|(_, watch)| *watch).collect()
    }

    /// The watches whose next revision is lower than `next`.
    fn before(&self, next: Revision) -> Vec<WatchId> {
        let before = ..(next, WatchId::MIN);
        self.order.range(before).map(|(_, watch)| *watch).collect()
    }
}
