//! The engine's read access to the log and the newest snapshot.

use std::ops::Range;
use std::sync::atomic::{AtomicBool, AtomicU64, Ordering};
use std::sync::{Arc, Mutex, MutexGuard, PoisonError};

use bytes::Bytes;
use raft_kernel::{Entries, Index, InitialState, Snapshot, Storage, StorageError, Term};

use crate::store::{LogReader, SnapshotInfo, StoreError};

/// The engine's view of the stores. Clones share the same view.
#[derive(Clone)]
pub(crate) struct View<L> {
    log: L,
    initial: InitialState,
    snapshot: Arc<Mutex<Snapshot>>,
    /// Whether the engine asked for a snapshot, but there was none from which the log continues.
    is_requested: Arc<AtomicBool>,
    /// The entries up to this index are not handed out, even if the log still has them.
    floor: Arc<AtomicU64>,
}

impl<L: LogReader> View<L> {
    pub(crate) fn new(log: L, initial: InitialState, snapshot: Option<&SnapshotInfo>) -> Self {
        View {
            log,
            initial,
            snapshot: Arc::new(Mutex::new(snapshot.map_or_default(reference))),
            is_requested: Arc::default(),
            floor: Arc::default(),
        }
    }

    /// The indexes of the entries in the log.
    pub(crate) fn log(&self) -> Range<Index> {
        self.log.before_first().index + 1..self.log.last_index() + 1
    }

    /// The first entries in `range` that the log has and can read.
    pub(super) fn stored_entries(
        &self,
        range: Range<Index>,
        max_bytes: u64,
    ) -> Vec<raft_kernel::Entry> {
        let range = range.start.max(self.log().start)..range.end.min(self.log().end);
        if range.is_empty() {
            return Vec::new();
        }
        self.log
            .entries(range, max_bytes)
            .ok()
            .flatten()
            .unwrap_or_default()
    }

    /// Makes followers get a snapshot in place of the entries up to `index`, which must be applied.
    pub(super) fn set_floor(&self, index: Index) {
        self.floor.store(index, Ordering::Relaxed);
    }

    /// Whether a new member can get the state from the newest snapshot and the entries after it.
    pub(super) fn snapshot_covers_floor(&self) -> bool {
        self.newest().index >= self.floor.load(Ordering::Relaxed)
    }

    /// Sets the newest snapshot.
    pub(crate) fn set_snapshot(&self, snapshot: Snapshot) {
        *self.newest() = snapshot;
    }

    /// Sets the newest snapshot, unless the current one is at least as new.
    pub(crate) fn set_newer_snapshot(&self, snapshot: Snapshot) {
        let mut newest = self.newest();
        if snapshot.index > newest.index {
            *newest = snapshot;
        }
    }

    /// Forgets the newest snapshot, unless it includes entries after `index`.
    pub(super) fn forget_snapshot(&self, index: Index) {
        let mut newest = self.newest();
        if newest.index <= index {
            *newest = Snapshot::default();
        }
    }

    /// Returns whether the engine has asked for a snapshot that does not exist, and clears the
    /// request.
    pub(super) fn take_request(&self) -> bool {
        // The flag is nearly always false, so read it first to avoid a needless write.
        self.is_requested.load(Ordering::Relaxed)
            && self.is_requested.swap(false, Ordering::Relaxed)
    }

    fn newest(&self) -> MutexGuard<'_, Snapshot> {
        self.snapshot.lock().unwrap_or_else(PoisonError::into_inner)
    }
}

/// Converts a snapshot for the engine. The result's data refers to the snapshot file instead of
/// holding its contents.
pub(crate) fn reference(snapshot: &SnapshotInfo) -> Snapshot {
    let mut data = snapshot.id.to_le_bytes().to_vec();
    data.extend_from_slice(&snapshot.length.to_le_bytes());
    Snapshot {
        index: snapshot.index,
        term: snapshot.term,
        conf_state: snapshot.conf_state.clone(),
        data: Bytes::from(data),
    }
}

/// The file that an engine snapshot refers to, or `None` if it refers to none.
pub(crate) fn referred(snapshot: &Snapshot) -> Option<SnapshotInfo> {
    let (id, length) = snapshot.data.split_first_chunk()?;
    Some(SnapshotInfo {
        id: u64::from_le_bytes(*id),
        index: snapshot.index,
        term: snapshot.term,
        conf_state: snapshot.conf_state.clone(),
        length: u64::from_le_bytes(length.try_into().ok()?),
    })
}

type Answer<T> = Result<T, StorageError<StoreError>>;

impl<L: LogReader> Storage for View<L> {
    type Error = StoreError;

    fn initial_state(&self) -> Answer<InitialState> {
        Ok(self.initial.clone())
    }

    fn entries(&self, range: Range<Index>, max_bytes: u64) -> Answer<Entries> {
        if range.is_empty() {
            return Ok(Entries::default());
        }
        let first = range.start;
        if first <= self.floor.load(Ordering::Relaxed) {
            return Err(StorageError::Compacted);
        }
        let entries = self.log.entries(range, max_bytes);
        match entries.map_err(StorageError::Backend)? {
            Some(entries) => Ok(entries.into()),
            None if first <= self.log.before_first().index => Err(StorageError::Compacted),
            None => Err(StorageError::Unavailable),
        }
    }

    fn term(&self, index: Index) -> Answer<Term> {
        match self.log.term(index) {
            Some(term) => Ok(term),
            None if index < self.log.before_first().index => Err(StorageError::Compacted),
            None => Err(StorageError::Unavailable),
        }
    }

    fn first_index(&self) -> Answer<Index> {
        Ok(self.log.before_first().index + 1)
    }

    fn last_index(&self) -> Answer<Index> {
        Ok(self.log.last_index())
    }

    fn snapshot(&self) -> Answer<Snapshot> {
        let newest = self.newest();
        let floor = self.floor.load(Ordering::Relaxed);
        if newest.is_empty() || newest.index < self.log.before_first().index.max(floor) {
            self.is_requested.store(true, Ordering::Relaxed);
            return Err(StorageError::SnapshotTemporarilyUnavailable);
        }
        Ok(newest.clone())
    }
}
