//! Storage operations as values, so that they can be printed, drawn and repeated.

use std::ops::Range;

use raft_kernel::{
    ConfState, Entries, Entry, Index, MemoryResult, MemoryStorage, Snapshot, Storage, Term,
};

/// One call to a storage.
#[derive(Clone, Debug, PartialEq, Eq)]
pub enum Operation {
    /// Appends entries. The loop does this with `ready.append.entries`.
    Append(Vec<Entry>),
    /// Installs a leader's snapshot. The loop does this with `ready.append.snapshot`.
    ApplySnapshot(Snapshot),
    /// Creates a snapshot of the node's own state machine, up to and including this index.
    CreateSnapshot(Index),
    /// Removes the entries up to and including this index.
    Compact(Index),
    /// Reads the term at this index.
    Term(Index),
    /// Reads entries.
    Entries {
        /// The indexes to read.
        range: Range<Index>,
        /// The maximum total size of the entries in bytes. The first entry is returned even if it
        /// is larger.
        max_bytes: u64,
    },
}

/// The result of a successful operation.
#[derive(Clone, Debug, PartialEq, Eq)]
pub enum Answer {
    /// The operation wrote to the storage. It returns no value.
    Done,
    /// The requested term.
    Term(Term),
    /// The requested entries.
    Entries(Entries),
}

impl Operation {
    /// Runs the operation on `storage`.
    ///
    /// # Errors
    /// The storage's own error. An error leaves the storage unchanged.
    pub fn run(&self, storage: &MemoryStorage) -> MemoryResult<Answer> {
        match self {
            Operation::Append(entries) => storage.append(entries)?,
            Operation::ApplySnapshot(snapshot) => storage.apply_snapshot(snapshot.clone())?,
            Operation::CreateSnapshot(index) => {
                storage.create_snapshot(*index, ConfState::default(), "the state")?;
            }
            Operation::Compact(index) => storage.compact(*index)?,
            Operation::Term(index) => return storage.term(*index).map(Answer::Term),
            Operation::Entries { range, max_bytes } => {
                return storage
                    .entries(range.clone(), *max_bytes)
                    .map(Answer::Entries);
            }
        }
        Ok(Answer::Done)
    }

    /// The operation in words: `append 6 (term 3), 7 (term 3)`.
    pub fn in_words(&self) -> String {
        match self {
            Operation::Append(entries) if entries.is_empty() => "append nothing".into(),
            Operation::Append(entries) => format!("append {}", list(entries)),
            Operation::ApplySnapshot(snapshot) => format!(
                "install a snapshot up to {} (term {})",
                snapshot.index, snapshot.term
            ),
            Operation::CreateSnapshot(index) => format!("create a snapshot up to {index}"),
            Operation::Compact(index) => format!("compact up to {index}"),
            Operation::Term(index) => format!("read the term at {index}"),
            Operation::Entries { range, .. } if range.is_empty() => {
                format!("read an empty range at {}", range.start)
            }
            Operation::Entries { range, max_bytes } => {
                let limit = match *max_bytes {
                    u64::MAX => String::new(),
                    bytes => format!(", at most {bytes} bytes"),
                };
                format!(
                    "read {} to {}{limit}",
                    range.start,
                    range.end.saturating_sub(1)
                )
            }
        }
    }
}

impl Answer {
    /// The answer in words: `term 1`, or `4 (term 1), 5 (term 2)`.
    pub fn in_words(&self) -> String {
        match self {
            Answer::Done => "done".into(),
            Answer::Term(term) => format!("term {term}"),
            Answer::Entries(entries) if entries.is_empty() => "no entries".into(),
            Answer::Entries(entries) => list(entries),
        }
    }
}

fn list(entries: &[Entry]) -> String {
    let words: Vec<String> = entries
        .iter()
        .map(|entry| format!("{} (term {})", entry.index, entry.term))
        .collect();
    words.join(", ")
}
