//! The contents of a storage, read through the `Storage` trait.

use raft_kernel::{EntryId, Index, Storage, StorageError};

/// Another name for [`EntryId`].
pub type Place = EntryId;

/// The contents of a storage at one moment. Each entry is represented by its index and term.
/// Together, these identify the entry (the Log Matching Property in the Raft paper).
#[derive(Clone, Debug, PartialEq, Eq)]
pub struct State {
    /// The last entry that the snapshot contains. Index 0 means that there is no snapshot.
    pub snapshot: EntryId,
    /// The dummy entry: the index and term of the last compacted entry.
    pub dummy: EntryId,
    /// The entries in the log.
    pub entries: Vec<EntryId>,
}

impl State {
    /// Reads the state of a storage.
    ///
    /// # Errors
    /// The first error that the storage returns.
    pub fn read<S: Storage>(storage: &S) -> Result<State, StorageError<S::Error>> {
        let first = storage.first_index()?;
        let last = storage.last_index()?;
        let snapshot = storage.snapshot()?;
        Ok(State {
            snapshot: EntryId {
                index: snapshot.index,
                term: snapshot.term,
            },
            dummy: EntryId {
                index: first - 1,
                term: storage.term(first - 1)?,
            },
            entries: storage
                .entries(first..last + 1, u64::MAX)?
                .iter()
                .map(EntryId::from)
                .collect(),
        })
    }

    /// The index of the first entry. If the log is empty, this is the index that the next entry
    /// will get.
    pub fn first_index(&self) -> Index {
        self.dummy.index + 1
    }

    /// The index of the last entry, or of the dummy entry if the log is empty.
    pub fn last_index(&self) -> Index {
        self.entries.last().map_or(self.dummy.index, |it| it.index)
    }
}
