//! The contents of a storage, read through the `Storage` trait.

use raft_kernel::{EntryId, Index, Storage, StorageError};

/// The contents of a storage at one moment. Each entry is represented by its index and term.
/// Together, these identify the entry (the Log Matching Property in the Raft paper).
#[derive(Clone, Debug, PartialEq, Eq)]
pub(super) struct State {
    /// The last entry that the snapshot contains. Index 0 means that there is no snapshot.
    pub(super) snapshot: EntryId,
    /// The dummy entry: the index and term of the last compacted entry.
    pub(super) dummy: EntryId,
    /// The entries in the log.
    pub(super) entries: Vec<EntryId>,
}

impl State {
    /// Reads the state of a storage.
    ///
    /// # Errors
    /// The first error that the storage returns.
    pub(super) fn read<S: Storage>(storage: &S) -> Result<State, StorageError<S::Error>> {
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
    pub(super) fn first_index(&self) -> Index {
        self.dummy.index + 1
    }

    /// The index of the last entry, or of the dummy entry if the log is empty.
    pub(super) fn last_index(&self) -> Index {
        self.entries.last().map_or(self.dummy.index, |it| it.index)
    }

    /// Describes the first violated invariant of the storage contract, or returns `None` if all
    /// hold.
    ///
    /// Invariant 2 says that the term at the index before the first entry is known. It needs no
    /// check here, because [`State::read`] already fails if that term is unknown.
    pub(super) fn broken_invariant(&self) -> Option<String> {
        let expected = self.first_index()..;
        if let Some((index, found)) = expected
            .zip(&self.entries)
            .find(|(index, entry)| *index != entry.index)
        {
            return Some(format!(
                "invariant 1: found index {} where index {index} should be",
                found.index
            ));
        }
        let (dummy, snapshot, last) = (self.dummy, self.snapshot, self.last_index());
        if dummy.index > snapshot.index {
            return Some(format!(
                "invariant 3: compacted up to {}, but the snapshot ends at {}",
                dummy.index, snapshot.index
            ));
        }
        if snapshot.index > last {
            return Some(format!(
                "invariant 4: the snapshot ends at {}, but the log ends at {last}",
                snapshot.index
            ));
        }
        let mut known = std::iter::once(&dummy).chain(&self.entries);
        if !known.any(|id| *id == snapshot) {
            return Some(format!(
                "invariant 5: entry {} has term {} in the snapshot, but another term in the log",
                snapshot.index, snapshot.term
            ));
        }
        None
    }
}
