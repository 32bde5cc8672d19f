//! The storage, which announces each write.

use std::ops::{Deref, Range};

use raft_kernel::{
    Entries, Entry, HardState, Index, InitialState, MemoryResult, Snapshot, Storage, Term,
};

use crate::{violation, watch};

/// A [`raft_kernel::MemoryStorage`] that calls [`watch::before_write`].
#[derive(Clone, Debug, Default)]
pub struct MemoryStorage(raft_kernel::MemoryStorage);

#[allow(missing_docs, reason = "the wrapped type documents them")]
impl MemoryStorage {
    pub fn new() -> Self {
        Self::default()
    }

    pub fn from_snapshot(snapshot: Snapshot) -> Self {
        Self(raft_kernel::MemoryStorage::from_snapshot(snapshot))
    }

    pub fn apply_snapshot(&self, snapshot: Snapshot) -> MemoryResult<()> {
        watch::before_write();
        self.0.apply_snapshot(snapshot)
    }

    pub fn append(&self, entries: &[Entry]) -> MemoryResult<()> {
        watch::before_write();
        self.0.append(entries)
    }

    pub fn set_hard_state(&self, hard_state: HardState) {
        watch::before_write();
        self.0.set_hard_state(hard_state);
        // The order matters only in a storage that an engine is using.
        let used = watch::STORAGE.with_borrow(Self::clone);
        let commit = used.hard_state().commit;
        if used.last_index().is_ok_and(|last| last < commit) {
            let why = format!(
                "The stored hard state says that entry {commit} is committed, but the storage \
                 lacks that entry. Persist the snapshot and the entries before the hard state."
            );
            violation("01 The Ready loop", why);
        }
    }
}

impl Deref for MemoryStorage {
    type Target = raft_kernel::MemoryStorage;

    fn deref(&self) -> &Self::Target {
        &self.0
    }
}

impl Storage for MemoryStorage {
    type Error = std::convert::Infallible;

    fn initial_state(&self) -> MemoryResult<InitialState> {
        watch::STORAGE.set(self.clone());
        self.0.initial_state()
    }

    fn entries(&self, range: Range<Index>, max_bytes: u64) -> MemoryResult<Entries> {
        self.0.entries(range, max_bytes)
    }

    fn term(&self, index: Index) -> MemoryResult<Term> {
        self.0.term(index)
    }

    fn first_index(&self) -> MemoryResult<Index> {
        self.0.first_index()
    }

    fn last_index(&self) -> MemoryResult<Index> {
        self.0.last_index()
    }

    fn snapshot(&self) -> MemoryResult<Snapshot> {
        self.0.snapshot()
    }
}
