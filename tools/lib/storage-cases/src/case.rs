//! A case: one operation on one storage, with its result.

use std::convert::Infallible;

use raft_kernel::{MemoryStorage, StorageError};

use crate::operation::{Answer, Operation};
use crate::picture::Picture;
use crate::state::State;

/// One operation on one storage, and what it did.
#[derive(Clone, Debug)]
pub struct Case {
    /// The name of the case in the book.
    pub name: &'static str,
    /// A one-line description.
    pub title: &'static str,
    /// Creates the storage in its state before the operation.
    pub storage: fn() -> MemoryStorage,
    /// The state before the operation.
    pub before: State,
    /// The operation.
    pub operation: Operation,
    /// What the operation returned.
    pub outcome: Result<Answer, StorageError<Infallible>>,
    /// The state after the operation.
    pub after: State,
}

/// The part of a case that is written by hand. [`Setting::run`] records the rest.
pub(crate) struct Setting {
    pub(crate) name: &'static str,
    pub(crate) title: &'static str,
    pub(crate) storage: fn() -> MemoryStorage,
    pub(crate) operation: Operation,
}

impl Setting {
    /// Runs the operation on a new storage and records the result.
    pub(crate) fn run(self) -> Case {
        let storage = (self.storage)();
        let before = read(&storage);
        let outcome = self.operation.run(&storage);
        let after = read(&storage);
        Case {
            name: self.name,
            title: self.title,
            storage: self.storage,
            before,
            operation: self.operation,
            outcome,
            after,
        }
    }
}

fn read(storage: &MemoryStorage) -> State {
    State::read(storage).expect("MemoryStorage can always be read")
}

impl Case {
    /// Whether the operation returned an error.
    pub fn is_refused(&self) -> bool {
        self.outcome.is_err()
    }

    /// The result in words: the answer, or the error.
    pub(crate) fn outcome_in_words(&self) -> String {
        match &self.outcome {
            Ok(answer) => answer.in_words(),
            Err(error) => format!("error: {error}"),
        }
    }

    /// Lays the case out in rows and columns.
    pub fn picture(&self) -> Picture {
        Picture::of(self)
    }
}
