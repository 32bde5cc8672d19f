//! Reads the store while commands change it.

pub(crate) mod budget;
mod defragment;
mod events;
pub(crate) mod history;
mod listing;
pub(crate) mod range;
pub(crate) mod search;

use std::collections::BTreeMap;
use std::io;
use std::sync::atomic::{AtomicBool, AtomicU64};
use std::sync::{Arc, Mutex, MutexGuard, OnceLock, RwLock, Weak};

use bytes::Bytes;
use tokio::sync::watch;

use crate::api::{Error, Found, LeaseId, Range, Revision};
use crate::changes::layer::Changes;
use crate::changes::lease::{Lease, Leases};
use crate::error::Failure;
use crate::locks::{lock, read, write};
use crate::reader::listing::Listing;
use crate::state::State;
use crate::state::recent::{Recent, Retention};
use crate::storage::file::File;
use crate::storage::tables::Saved;

/// The data that the store and its readers share.
pub(crate) struct Shared {
    visible: RwLock<View>,
    recent: Recent,
    progress: watch::Sender<Revision>,
    freed: watch::Sender<Revision>,
    /// The changes up to this revision have been written to the file. The last ones may have been
    /// written early by [`flush_early`](crate::background::flush::flush_early), and are then provisional until
    /// the next save. A thread must hold this lock while it writes changes to the file.
    written: Mutex<Revision>,
    /// Counts the steps of background work towards deleting compacted changes.
    pub(crate) steps: AtomicU64,
    /// Whether the index may omit compacted changes. The release of cluster version 1 would never
    /// delete those, so this is set only once a save has ruled out a rollback.
    pub(crate) may_omit_compacted: AtomicBool,
    /// Whether new changes may be written in the [dense format](crate::storage::tables::pieces).
    pub(crate) is_dense: AtomicBool,
    /// Held for the whole of a defragmentation.
    pub(crate) defragmentation: Mutex<()>,
    /// Whether a defragmentation is holding up reads of the file, or is about to.
    pub(crate) is_defragmenting: AtomicBool,
}

impl Shared {
    pub(crate) fn new(view: View) -> Self {
        Shared {
            progress: watch::Sender::new(view.revision),
            freed: watch::Sender::new(0),
            written: Mutex::new(view.revision),
            steps: AtomicU64::new(0),
            may_omit_compacted: AtomicBool::new(false),
            is_dense: AtomicBool::new(true),
            defragmentation: Mutex::default(),
            is_defragmenting: AtomicBool::new(false),
            visible: RwLock::new(view),
            recent: Recent::default(),
        }
    }

    /// Acquires the lock for writing to the file.
    pub(crate) fn written(&self) -> MutexGuard<'_, Revision> {
        lock(&self.written)
    }

    pub(crate) fn view(&self) -> View {
        read(&self.visible).clone()
    }

    pub(crate) fn state(&self) -> State {
        read(&self.visible).state.clone()
    }

    pub(crate) fn file(&self) -> Arc<File> {
        read(&self.visible).state.saved.file.clone()
    }

    /// See [`State::is_behind`].
    pub(crate) fn is_behind(&self) -> bool {
        read(&self.visible).state.is_behind()
    }

    /// Makes everything in `next` visible to readers. Begins a new layer if the newest one is full,
    /// or after a compaction. Returns whether it has.
    pub(crate) fn publish(&self, next: &View) -> bool {
        let mut visible = write(&self.visible);
        // Start from the visible state, because a layer may have been dropped since `next` was made.
        let mut state = visible.state.clone();
        self.recent.extend(&state, visible.revision);
        state.begin_layer_if_due();
        if visible.compacted != next.compacted {
            // Compacted changes can be deleted only after they are indexed, and the newest layer is
            // never indexed. So begin a new layer, which lets the current one be indexed.
            state.begin_layer();
        }
        let has_new_layer = state.layers.len() > visible.state.layers.len();
        *visible = View {
            state,
            ..next.clone()
        };
        drop(visible);
        self.progress.send_if_modified(|revision| {
            let is_new = *revision != next.revision;
            *revision = next.revision;
            is_new
        });
        has_new_layer
    }

    /// Replaces the visible state with the result of `change`. The old and the new state must have
    /// the same contents.
    pub(crate) fn change_state(&self, change: impl FnOnce(&State) -> State) {
        let mut visible = write(&self.visible);
        visible.state = change(&visible.state);
    }

    /// Switches readers to the newest transaction. The caller must hold the lock for writing to the
    /// file.
    pub(crate) fn refresh(&self) -> io::Result<()> {
        let saved = Arc::new(Saved::read(&self.file())?);
        self.change_state(|state| state.with_saved(saved));
        Ok(())
    }

    /// Announces that the space used by compacted changes has been freed up to `revision`.
    pub(crate) fn set_freed(&self, revision: Revision) {
        self.freed.send_if_modified(|freed| {
            let is_new = revision > *freed;
            *freed = revision.max(*freed);
            is_new
        });
    }

    /// Replaces the whole state with that of a snapshot.
    pub(crate) fn replace(&self, view: View) {
        let revision = view.revision;
        // Dropping the old state closes its file, which must not hold up readers.
        let old = std::mem::replace(&mut *write(&self.visible), view);
        self.freed.send_replace(0);
        self.progress.send_replace(revision);
        drop(old);
    }
}

/// Reads the store on any thread. A reader stays valid when a snapshot replaces the state, but does
/// not keep the store open.
#[derive(Clone)]
pub struct Reader {
    shared: Weak<Shared>,
    progress: watch::Receiver<Revision>,
    freed: watch::Receiver<Revision>,
    /// The sender of this channel is dropped after the file is closed.
    is_open: watch::Receiver<()>,
    damage: Arc<OnceLock<String>>,
}

impl Reader {
    pub(crate) fn new(shared: &Arc<Shared>) -> Self {
        Reader {
            shared: Arc::downgrade(shared),
            progress: shared.progress.subscribe(),
            freed: shared.freed.subscribe(),
            is_open: shared.file().status.is_open.subscribe(),
            damage: shared.file().status.damage.clone(),
        }
    }

    pub(crate) fn shared(&self) -> io::Result<Arc<Shared>> {
        let closed = || io::Error::new(io::ErrorKind::NotConnected, "the store is closed");
        self.shared.upgrade().ok_or_else(closed)
    }

    /// Returns the state after the last [`commit`](crate::store::Store::commit).
    ///
    /// # Errors
    /// [`NotConnected`](io::ErrorKind::NotConnected) if the store was dropped.
    pub fn view(&self) -> io::Result<View> {
        Ok(self.shared()?.view())
    }

    /// Describes the damage that has been found in the file, if any, and says what to do.
    ///
    /// Every read from the disk is verified. A read of damaged data fails with
    /// [`InvalidData`](io::ErrorKind::InvalidData), and so does every later
    /// [`commit`](crate::store::Store::commit).
    pub fn damage(&self) -> Option<String> {
        self.damage.get().cloned()
    }

    /// Whether the disk is full, so that writes to the file are waiting for space.
    pub fn is_full(&self) -> bool {
        let shared = self.shared.upgrade();
        shared.is_some_and(|shared| shared.file().disk.has_backlog())
    }

    /// Returns the disk space that the file occupies, in bytes. Its length can be twice as large,
    /// because it may end with a hole.
    pub fn disk_usage(&self) -> io::Result<u64> {
        self.shared()?.file().size()
    }

    /// Returns a receiver that tracks the newest visible revision.
    pub fn progress(&self) -> watch::Receiver<Revision> {
        from_now_on(&self.progress)
    }

    /// Returns a receiver that tracks the revision up to which compacted changes have been freed.
    /// The space is freed in the background, after the next [save](crate::store::Store::save).
    /// Changes that an unfinished image needs count as freed, although they are deleted later.
    pub fn freed(&self) -> watch::Receiver<Revision> {
        from_now_on(&self.freed)
    }

    /// Waits until the store and all its [`View`]s are dropped. Then its file can be opened again.
    pub async fn closed(&self) {
        // Nothing is ever sent, so this ends when the sender is dropped.
        while self.is_open.clone().changed().await.is_ok() {}
    }

    /// Returns the changes starting at revision `from`, in order and in whole revisions. It stops
    /// after `max_bytes` of keys and values, but returns at least one revision if there is one.
    pub fn events(
        &self,
        from: Revision,
        max_bytes: usize,
    ) -> io::Result<Result<Vec<Arc<Changes>>, Error>> {
        let view = self.view()?;
        view.answer(|| view.events(from, max_bytes))
    }

    /// Returns changes like [`events`](Reader::events), but includes a previous value only if it
    /// happens to be in memory. This can save a disk read for each event. [`View::add_previous`]
    /// reads the missing values.
    pub fn bare_events(
        &self,
        from: Revision,
        max_bytes: usize,
    ) -> io::Result<Result<Vec<Arc<Changes>>, Error>> {
        let view = self.view()?;
        view.answer(|| view.bare_events(from, max_bytes))
    }

    /// Returns changes like [`bare_events`](Reader::bare_events), even if they are compacted, and
    /// without waiting for the disk. Returns `None` unless `from` is among the newest changes, or
    /// a [`retention`](Reader::retention) has kept it.
    pub fn recent_events(&self, from: Revision, max_bytes: usize) -> Option<Vec<Arc<Changes>>> {
        self.shared.upgrade()?.recent.get(from, max_bytes)
    }

    /// Returns a handle with which a caller of [`recent_events`](Reader::recent_events) keeps the
    /// changes that it has not read yet.
    pub fn retention(&self) -> Retention {
        let shared = self.shared.upgrade();
        Retention::new(shared.as_ref().map(|shared| &shared.recent))
    }
}

/// A receiver that is notified only of later changes.
fn from_now_on(changes: &watch::Receiver<Revision>) -> watch::Receiver<Revision> {
    let mut changes = changes.clone();
    changes.mark_unchanged();
    changes
}

/// A view of the store at one revision. Later writes do not affect the view.
///
/// Drop a view soon: while it exists, the store cannot reuse the space that it frees.
#[derive(Clone)]
pub struct View {
    pub(crate) state: State,
    pub(crate) revision: Revision,
    pub(crate) compacted: Option<Revision>,
    pub(crate) extras: Arc<BTreeMap<String, Bytes>>,
    pub(crate) leases: Arc<RwLock<Leases>>,
}

impl View {
    /// The revision of this state.
    pub fn revision(&self) -> Revision {
        self.revision
    }

    /// The revision of the last compaction, if there was one.
    pub fn compacted(&self) -> Option<Revision> {
        self.compacted
    }

    /// Reads keys.
    pub fn range(&self, range: &Range) -> io::Result<Result<Found, Error>> {
        self.range_within(range, usize::MAX)
    }

    /// Reads keys, but fails with [`Error::AnswerTooLarge`] if they take more than `max_bytes`.
    pub fn range_within(
        &self,
        range: &Range,
        max_bytes: usize,
    ) -> io::Result<Result<Found, Error>> {
        self.answer(|| {
            range.check()?;
            self.read(range, self.revision_of(range)?, max_bytes)
        })
    }

    /// The revision that `range` reads.
    fn revision_of(&self, range: &Range) -> Result<Revision, Error> {
        let at = range.at(self.revision, self.compacted)?;
        Ok(at.unwrap_or(self.revision))
    }

    /// Runs a request, and gives its result the form of the public interface.
    pub(crate) fn answer<T>(
        &self,
        request: impl FnOnce() -> Result<T, Failure>,
    ) -> io::Result<Result<T, Error>> {
        match request() {
            Ok(answer) => Ok(Ok(answer)),
            Err(Failure::Refused(error)) => Ok(Err(error)),
            Err(Failure::Io(error)) => self.explain(Err(error)),
        }
    }

    /// Whether reading keys may have to wait for a [defragmentation](Reader::defragment).
    pub fn may_block(&self) -> bool {
        self.state.saved.is_pending()
    }

    /// Names the file in the error of a read.
    pub(crate) fn explain<T>(&self, result: io::Result<T>) -> io::Result<T> {
        result.map_err(|error| self.state.saved.file.explain(&error))
    }

    /// The ids of the leases. Unlike keys, leases are always read in their current state, not as of
    /// this view's revision.
    pub fn leases(&self) -> io::Result<Vec<LeaseId>> {
        Ok(read(&self.leases).ids())
    }

    /// Returns the current state of a lease, including its keys.
    pub fn lease(&self, id: LeaseId) -> io::Result<Option<Lease>> {
        Ok(read(&self.leases).get(id))
    }

    /// Returns a checksum of all keys at a revision. The checksum is the same on all members.
    pub fn hash(&self, revision: Revision) -> io::Result<Result<u32, Error>> {
        let range = Range {
            revision,
            ..Range::default()
        };
        let revision = match self.revision_of(&range) {
            Ok(revision) => revision,
            Err(error) => return Ok(Err(error)),
        };
        let mut listing = Listing {
            revision,
            memory: *self.state.memory(),
            state: &|| Ok(self.state.clone()),
            pause: &mut || Ok(()),
        };
        listing.hash().map(Ok)
    }

    /// Returns a small application-defined record.
    pub fn extra(&self, name: &str) -> Option<Bytes> {
        self.extras.get(name).cloned()
    }

    /// The number of changes in the file, including compacted ones that are not deleted yet.
    pub fn stored_changes(&self) -> u64 {
        self.state.saved.rows
    }

    /// Returns two sizes in bytes: the [disk usage](Reader::disk_usage) including free pages, and
    /// the size of the keys and values alone.
    pub fn size(&self) -> io::Result<(u64, u64)> {
        let layers = self.state.layers.iter();
        let runs = self.state.runs.iter().map(|run| run.bytes);
        let recent: usize = layers.map(|layer| read(layer).bytes).chain(runs).sum();
        let saved = &self.state.saved;
        let used = saved.bytes.saturating_add(recent as u64);
        let total = saved.file.size()?;
        Ok((total.max(used), used))
    }
}
