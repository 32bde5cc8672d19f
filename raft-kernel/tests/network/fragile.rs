//! Storage that starts failing at a chosen call.

use std::fmt;
use std::ops::Range;
use std::sync::Arc;
use std::sync::atomic::{AtomicBool, AtomicU64, AtomicUsize, Ordering};

use raft_kernel::{
    Entries, Index, InitialState, MemoryResult, MemoryStorage, Snapshot, Storage, StorageError,
    Term,
};

#[derive(Debug)]
pub(crate) struct BrokenDisk;

impl fmt::Display for BrokenDisk {
    fn fmt(&self, f: &mut fmt::Formatter<'_>) -> fmt::Result {
        f.write_str("sector 7 cannot be read")
    }
}

impl std::error::Error for BrokenDisk {}

type Answer<T> = Result<T, StorageError<BrokenDisk>>;

/// Storage that works until the chosen call, and fails from then on.
#[derive(Clone, Debug)]
pub(crate) struct Fragile {
    pub(crate) memory: MemoryStorage,
    /// The number of calls that will still succeed.
    left: Arc<AtomicUsize>,
    /// Whether reads return no entries, even if the log has some.
    returns_nothing: Arc<AtomicBool>,
    /// The index up to which another thread compacts the log before the next entries are read.
    compact_before_read: Arc<AtomicU64>,
}

impl Fragile {
    pub(crate) fn new(memory: MemoryStorage) -> Self {
        let left = Arc::new(AtomicUsize::new(usize::MAX));
        Fragile {
            memory,
            left,
            returns_nothing: Arc::default(),
            compact_before_read: Arc::default(),
        }
    }

    /// Makes all later reads return no entries, even if the log has some.
    pub(crate) fn return_no_entries(&self) {
        self.returns_nothing.store(true, Ordering::Relaxed);
    }

    /// Compacts the log up to `index` immediately before the next entries are read, as another
    /// thread could.
    pub(crate) fn compact_meanwhile(&self, index: Index) {
        self.compact_before_read.store(index, Ordering::Relaxed);
    }

    /// Makes the storage fail after the given number of calls.
    pub(crate) fn fail_after(&self, calls: usize) {
        self.left.store(calls, Ordering::Relaxed);
    }

    /// Returns `true` if a call has failed, or if the next one will.
    pub(crate) fn is_used_up(&self) -> bool {
        self.left.load(Ordering::Relaxed) == 0
    }

    fn ask<T>(&self, answer: MemoryResult<T>) -> Answer<T> {
        let left = self.left.load(Ordering::Relaxed);
        if left == 0 {
            return Err(StorageError::Backend(BrokenDisk));
        }
        self.left.store(left - 1, Ordering::Relaxed);
        answer.map_err(|error| match error {
            StorageError::Compacted => StorageError::Compacted,
            _ => StorageError::Unavailable,
        })
    }
}

impl Storage for Fragile {
    type Error = BrokenDisk;

    fn initial_state(&self) -> Answer<InitialState> {
        self.ask(self.memory.initial_state())
    }

    fn entries(&self, range: Range<Index>, max_bytes: u64) -> Answer<Entries> {
        if self.returns_nothing.load(Ordering::Relaxed) {
            return Ok(Entries::default());
        }
        let index = self.compact_before_read.swap(0, Ordering::Relaxed);
        if index > 0 {
            self.memory.compact(index).expect("entries in the snapshot");
        }
        self.ask(self.memory.entries(range, max_bytes))
    }

    fn term(&self, index: Index) -> Answer<Term> {
        self.ask(self.memory.term(index))
    }

    fn first_index(&self) -> Answer<Index> {
        self.ask(self.memory.first_index())
    }

    fn last_index(&self) -> Answer<Index> {
        self.ask(self.memory.last_index())
    }

    fn snapshot(&self) -> Answer<Snapshot> {
        self.ask(self.memory.snapshot())
    }
}
