//! A reference model of a storage: easy to verify, but too wasteful for real use.
//!
//! It keeps compacted entries. Two indexes record where the snapshot ends and how far the log was
//! compacted. The property test compares this model with `MemoryStorage`.

use std::convert::Infallible;
use std::ops::Range;

use raft_kernel::{Entries, Entry, EntryId, Index, MemoryResult, Payload, StorageError};

use super::operation::{Answer, Operation};
use super::state::State;

type Refusal = StorageError<Infallible>;

/// The whole log, including compacted entries, plus the snapshot and compaction indexes.
#[derive(Clone, Debug)]
pub(super) struct Naive {
    /// The entry at index `i` is `all[i]`. Indexes start at 1, so `all[0]` is a placeholder.
    all: Vec<Entry>,
    snapshot: Index,
    compacted: Index,
}

impl Default for Naive {
    fn default() -> Self {
        Naive {
            all: vec![unknown(0)],
            snapshot: 0,
            compacted: 0,
        }
    }
}

/// A placeholder for an entry that exists only as part of a snapshot. Its payload is never read.
fn unknown(term: u64) -> Entry {
    Entry {
        term,
        index: 0,
        payload: Payload::Empty,
    }
}

fn at(index: Index) -> usize {
    usize::try_from(index).unwrap_or(usize::MAX)
}

impl Naive {
    /// Runs the operation.
    ///
    /// # Errors
    /// Returns the error that a correct storage would return. An error leaves the model unchanged.
    pub(super) fn run(&mut self, operation: &Operation) -> MemoryResult<Answer> {
        match self.refusal(operation) {
            Some(error) => Err(error),
            None => Ok(self.perform(operation)),
        }
    }

    // ANCHOR: perform
    fn perform(&mut self, operation: &Operation) -> Answer {
        match operation {
            Operation::Append(entries) => {
                for entry in entries.iter().filter(|it| it.index > self.snapshot) {
                    self.all.truncate(at(entry.index));
                    self.all.push(entry.clone());
                }
            }
            Operation::ApplySnapshot(snapshot) => {
                self.all.resize(at(snapshot.index), unknown(0));
                self.all.push(unknown(snapshot.term));
                (self.snapshot, self.compacted) = (snapshot.index, snapshot.index);
            }
            Operation::CreateSnapshot(index) => self.snapshot = *index,
            Operation::Compact(index) => self.compacted = *index,
            Operation::Term(index) => return Answer::Term(self.all[at(*index)].term),
            Operation::Entries { range, max_bytes } => {
                return Answer::Entries(limited(&self.all, range, *max_bytes));
            }
        }
        Answer::Done
    }
    // ANCHOR_END: perform

    fn refusal(&self, operation: &Operation) -> Option<Refusal> {
        let next = self.all.len() as Index;
        match operation {
            Operation::Append(entries) => append_refusal(entries, next),
            Operation::ApplySnapshot(snapshot) if snapshot.index <= self.snapshot => {
                Some(StorageError::SnapshotOutOfDate)
            }
            Operation::CreateSnapshot(index) if *index <= self.snapshot => {
                Some(StorageError::SnapshotOutOfDate)
            }
            Operation::CreateSnapshot(index) if *index >= next => Some(StorageError::Unavailable),
            Operation::Compact(index) if *index <= self.compacted => Some(StorageError::Compacted),
            Operation::Compact(index) if *index > self.snapshot => {
                Some(StorageError::NotInSnapshot)
            }
            Operation::Term(index) if *index < self.compacted => Some(StorageError::Compacted),
            Operation::Term(index) if *index >= next => Some(StorageError::Unavailable),
            Operation::Entries { range, .. } if range.start <= self.compacted => {
                Some(StorageError::Compacted)
            }
            Operation::Entries { range, .. } if range.start.max(range.end) > next => {
                Some(StorageError::Unavailable)
            }
            _ => None,
        }
    }

    /// The state that a correct storage must have.
    pub(super) fn state(&self) -> State {
        let id = |index: Index| EntryId {
            index,
            term: self.all[at(index)].term,
        };
        State {
            snapshot: id(self.snapshot),
            dummy: id(self.compacted),
            entries: (self.compacted + 1..self.all.len() as Index)
                .map(id)
                .collect(),
        }
    }
}

fn append_refusal(entries: &[Entry], next: Index) -> Option<Refusal> {
    let found = entries.first()?.index;
    let counting_up = entries
        .iter()
        .map(|entry| entry.index)
        .eq((found..).take(entries.len()));
    if !counting_up {
        return Some(StorageError::NotConsecutive);
    }
    (found > next).then_some(StorageError::Gap {
        expected: next,
        found,
    })
}

/// Returns the entries in `range` that fit into `max_bytes`. The first is always included.
fn limited(all: &[Entry], range: &Range<Index>, max_bytes: u64) -> Entries {
    let wanted = all.iter().take(at(range.end)).skip(at(range.start));
    let mut wanted: Vec<Entry> = wanted.cloned().collect();
    while wanted.len() > 1 && wanted.iter().map(Entry::size).sum::<u64>() > max_bytes {
        wanted.pop();
    }
    wanted.into()
}
