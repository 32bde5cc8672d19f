//! The error type of the stores.

use std::error::Error;
use std::sync::Arc;
use std::{fmt, io};

use crate::disk::{self, Directory};
use crate::machine::encoding::{Incompatible, Unstorable, is_incompatible};
use crate::wal::LogError;

/// A failure of a store. If a log entry or a vote could not be written, it stops the node, because
/// the contents of the disk are then unknown.
#[derive(Clone, Debug)]
pub struct StoreError {
    cause: Arc<dyn Error + Send + Sync>,
    /// Whether one of this crate's stores has failed at a file operation.
    is_file_error: bool,
}

impl StoreError {
    /// Creates an error with this cause, whose message should name the file.
    pub fn new(cause: impl Into<Box<dyn Error + Send + Sync>>) -> Self {
        StoreError {
            cause: Arc::from(cause.into()),
            is_file_error: false,
        }
    }

    /// Creates an error that says what has failed, and keeps the kind of its cause.
    pub(crate) fn about(what: impl fmt::Display, error: &io::Error) -> Self {
        let message = format!("{what}: {error}");
        if is_incompatible(error) {
            return StoreError::new(Incompatible(message));
        }
        StoreError::new(io::Error::new(error.kind(), message))
    }

    /// Whether the data is intact, but was written by a program with other types or versions.
    pub fn is_incompatible(&self) -> bool {
        self.cause.is::<Incompatible>()
    }

    /// Whether a snapshot has failed because the state cannot be read back.
    pub(crate) fn is_unstorable(&self) -> bool {
        let cause = self.cause.downcast_ref().and_then(io::Error::get_ref);
        matches!(cause, Some(cause) if cause.is::<Unstorable>())
    }

    /// Creates an error for a failed operation on the file `name`.
    pub(super) fn file<D: Directory>(
        directory: &D,
        doing: &str,
        name: &str,
        error: &io::Error,
    ) -> Self {
        StoreError {
            is_file_error: true,
            ..StoreError::new(disk::named(directory, doing, name, error))
        }
    }

    /// Whether the cause, or one of its sources, is an [`io::Error`] that reports a full disk or an
    /// exceeded quota.
    pub fn is_storage_full(&self) -> bool {
        let first: &(dyn Error + 'static) = &*self.cause;
        std::iter::successors(Some(first), |&error| error.source())
            .any(|error| error.downcast_ref().is_some_and(disk::is_full))
    }

    /// Whether a cleanup that failed with this error may be repeated. The store of another crate
    /// need not expect further calls after an error, unless that error was a full disk.
    pub(crate) fn is_retryable(&self) -> bool {
        self.is_file_error || self.is_storage_full()
    }
}

impl fmt::Display for StoreError {
    fn fmt(&self, f: &mut fmt::Formatter<'_>) -> fmt::Result {
        self.cause.fmt(f)
    }
}

impl Error for StoreError {
    fn source(&self) -> Option<&(dyn Error + 'static)> {
        self.cause.source()
    }
}

impl From<LogError> for StoreError {
    fn from(error: LogError) -> Self {
        StoreError {
            is_file_error: matches!(error, LogError::Io { .. }),
            ..StoreError::new(error)
        }
    }
}
