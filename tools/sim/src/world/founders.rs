//! A storage that knows the members of a cluster whose logs start empty, as they do in the paper.

use std::ops::Range;

use raft_kernel::{
    ConfState, Entries, Index, InitialState, MemoryStorage, Snapshot, Storage, StorageError, Term,
};

type Stored<T> = Result<T, StorageError<<MemoryStorage as Storage>::Error>>;

pub(super) struct WithFounders {
    pub(super) log: MemoryStorage,
    /// The members before the first entry. Empty if a snapshot or the log names them.
    pub(super) founders: ConfState,
}

impl Storage for WithFounders {
    type Error = <MemoryStorage as Storage>::Error;

    fn initial_state(&self) -> Stored<InitialState> {
        let mut state = self.log.initial_state()?;
        if state.conf_index == 0 {
            state.conf_state = self.founders.clone();
        }
        Ok(state)
    }

    fn entries(&self, range: Range<Index>, max_bytes: u64) -> Stored<Entries> {
        self.log.entries(range, max_bytes)
    }

    fn term(&self, index: Index) -> Stored<Term> {
        self.log.term(index)
    }

    fn first_index(&self) -> Stored<Index> {
        self.log.first_index()
    }

    fn last_index(&self) -> Stored<Index> {
        self.log.last_index()
    }

    fn snapshot(&self) -> Stored<Snapshot> {
        self.log.snapshot()
    }
}
