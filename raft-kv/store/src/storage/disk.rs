//! The storage below the database, which shields it from a full disk and from damage.
//!
//! After a failed write, `redb` refuses every further operation, including reads. So a write that
//! finds the disk full is not reported to it. That write and all later ones wait in a *backlog* in
//! memory, and [`Disk::flush`] carries them out in their original order. The file therefore passes
//! through the same states as on a slow disk, and a crash is as safe as at any other time.
//!
//! The store begins no transaction until the backlog is empty, which limits the backlog to one
//! transaction.

mod checksum_file;
mod checksums;
mod reserve;

use std::collections::{HashMap, VecDeque};
use std::io::{self, ErrorKind};
use std::ops::Bound;
use std::path::Path;
use std::sync::atomic::{AtomicBool, AtomicU64, Ordering::Relaxed};
use std::sync::{Arc, Mutex, OnceLock, RwLock};

use bytes::Bytes;
use redb::{BackendError, StorageBackend};

pub(crate) use self::checksum_file::SavedChecksums;
use self::checksums::Checked;
pub(crate) use self::reserve::Reserve;
use crate::locks::{lock, read, write};

/// A step that changes the file. `B` holds the bytes of a write.
#[derive(Debug)]
enum Operation<B> {
    Write(u64, B),
    Resize(u64),
    Sync,
}

/// What the file will contain once the backlog is written.
#[derive(Debug, Default)]
struct Overlay {
    /// The newest write at each offset. The database reads a page as it wrote it, in one piece.
    /// `StorageBackend` does not promise that, so check it when you update `redb`.
    pages: HashMap<u64, Bytes>,
    length: Option<u64>,
}

/// The storage of one database.
#[derive(Debug)]
pub(crate) struct Disk {
    file: Checked,
    reserve: Reserve,
    is_read_only: bool,
    /// Held while the file changes. Reads use only `overlay`, so they never wait for a sync.
    backlog: Mutex<VecDeque<Operation<Bytes>>>,
    overlay: RwLock<Overlay>,
    has_backlog: AtomicBool,
    may_defer: AtomicBool,
    may_use_reserve: AtomicBool,
    is_tight: AtomicBool,
    bytes_written: AtomicU64,
    /// Why a read has failed.
    read_error: OnceLock<String>,
}

/// Whether an operation failed only for lack of space.
pub(crate) fn is_full(error: &io::Error) -> bool {
    use ErrorKind::{FileTooLarge, QuotaExceeded, StorageFull};
    matches!(error.kind(), StorageFull | QuotaExceeded | FileTooLarge)
}

impl Disk {
    pub(crate) fn new(file: impl StorageBackend, reserve: Reserve) -> Self {
        Disk {
            file: Checked::new(Box::new(file)),
            reserve,
            is_read_only: false,
            backlog: Mutex::default(),
            overlay: RwLock::default(),
            has_backlog: AtomicBool::new(false),
            may_defer: AtomicBool::new(true),
            may_use_reserve: AtomicBool::new(false),
            is_tight: AtomicBool::new(false),
            bytes_written: AtomicU64::new(0),
            read_error: OnceLock::new(),
        }
    }

    /// Creates storage whose writes stay in the backlog. Even opening a database writes to it.
    pub(crate) fn read_only(file: impl StorageBackend) -> Self {
        Disk {
            is_read_only: true,
            ..Disk::new(file, Reserve::none())
        }
    }

    /// Prepares for a database that is about to open. It must verify all its pages, unless there are
    /// `saved` checksums.
    pub(crate) fn begin_with(&self, saved: Option<SavedChecksums>) {
        self.file.begin_with(saved);
    }

    /// Saves the checksums beside the file `store` from now on. The database must be open.
    pub(crate) fn keep_checksums(&self, store: &Path) {
        // No write may be in progress.
        let _backlog = lock(&self.backlog);
        self.file.keep_checksums(store);
    }

    /// Empties the file of checksums, and saves no more.
    pub(crate) fn discard_checksums(&self) {
        self.file.discard_checksums();
    }

    /// Writes the backlog. If this succeeds, every committed transaction is durable.
    pub(crate) fn flush(&self) -> io::Result<()> {
        let mut backlog = lock(&self.backlog);
        if backlog.is_empty() {
            return Ok(());
        }
        while let Some(operation) = backlog.front() {
            self.perform(operation)?;
            backlog.pop_front();
        }
        *write(&self.overlay) = Overlay::default();
        self.has_backlog.store(false, Relaxed);
        Ok(())
    }

    /// Runs work that is too large for a backlog, so that a full disk makes it fail. After such a
    /// failure, the database must be closed. The backlog must be empty.
    pub(crate) fn without_backlog<T>(&self, work: impl FnOnce() -> T) -> T {
        self.may_defer.store(false, Relaxed);
        let result = work();
        self.may_defer.store(true, Relaxed);
        result
    }

    /// Sets whether the following writes help to shrink the store. Only those get the reserve.
    pub(crate) fn set_shrinking(&self, is_shrinking: bool) {
        self.may_use_reserve.store(is_shrinking, Relaxed);
    }

    /// Adjusts the reserve to a file of `size` bytes, if there is room.
    pub(crate) fn adjust_reserve(&self, size: u64) {
        if !self.has_backlog() && self.reserve.adjust(size) {
            self.is_tight.store(false, Relaxed);
        }
    }

    /// Whether writes are waiting for space.
    pub(crate) fn has_backlog(&self) -> bool {
        self.has_backlog.load(Relaxed)
    }

    /// Whether the disk has been full, and the reserve has not been complete since.
    pub(crate) fn is_tight(&self) -> bool {
        self.is_tight.load(Relaxed)
    }

    /// The number of bytes that the database has written since it was opened.
    pub(crate) fn bytes_written(&self) -> u64 {
        self.bytes_written.load(Relaxed)
    }

    /// The reason why a read has failed, if one has.
    pub(crate) fn read_error(&self) -> Option<&str> {
        self.read_error.get().map(String::as_str)
    }

    fn submit(&self, operation: &Operation<&[u8]>) -> io::Result<()> {
        let mut backlog = lock(&self.backlog);
        if backlog.is_empty() {
            let can_wait = |error| is_full(error) || self.is_read_only;
            match self.perform(operation) {
                Err(ref error) if can_wait(error) && self.may_defer.load(Relaxed) => {}
                result => return result,
            }
        }
        let mut overlay = write(&self.overlay);
        backlog.push_back(match *operation {
            Operation::Write(offset, bytes) => {
                let bytes = Bytes::copy_from_slice(bytes);
                overlay.pages.insert(offset, bytes.clone());
                Operation::Write(offset, bytes)
            }
            Operation::Resize(length) => {
                overlay.length = Some(length);
                Operation::Resize(length)
            }
            Operation::Sync => Operation::Sync,
        });
        self.has_backlog.store(true, Relaxed);
        Ok(())
    }

    fn perform(&self, operation: &Operation<impl AsRef<[u8]>>) -> io::Result<()> {
        if self.is_read_only {
            return Err(ErrorKind::ReadOnlyFilesystem.into());
        }
        loop {
            let result = match operation {
                Operation::Write(offset, bytes) => self.file.write(*offset, bytes.as_ref()),
                Operation::Resize(length) => self.file.resize(*length),
                Operation::Sync => self.file.sync(),
            };
            match result {
                Err(error) if is_full(&error) => {
                    self.is_tight.store(true, Relaxed);
                    if !(self.may_use_reserve.load(Relaxed) && self.reserve.release_some()) {
                        return Err(io::Error::new(ErrorKind::StorageFull, error));
                    }
                }
                result => return result,
            }
        }
    }

    /// The storage to lock. A file on a read-only file system cannot be locked for writing.
    fn lockable(&self) -> Result<&dyn StorageBackend, BackendError> {
        if self.is_read_only {
            return Err(BackendError::Unsupported);
        }
        Ok(self.file.storage())
    }
}

/// A [`Disk`], as the database sees it.
#[derive(Debug)]
pub(crate) struct Backend(pub(crate) Arc<Disk>);

type Offset = Bound<u64>;

impl StorageBackend for Backend {
    fn len(&self) -> Result<u64, BackendError> {
        let pending = read(&self.0.overlay).length;
        pending.map_or_else(|| self.0.file.storage().len(), Ok)
    }

    fn read(&self, offset: u64, out: &mut [u8]) -> Result<(), BackendError> {
        let pending = read(&self.0.overlay).pages.get(&offset).cloned();
        if let Some(bytes) = pending.as_ref().and_then(|page| page.get(..out.len())) {
            out.copy_from_slice(bytes);
            return Ok(());
        }
        let result = self.0.file.read(offset, out);
        Ok(result.inspect_err(|error| _ = self.0.read_error.set(error.to_string()))?)
    }

    fn set_len(&self, length: u64) -> Result<(), BackendError> {
        Ok(self.0.submit(&Operation::Resize(length))?)
    }

    fn sync_data(&self) -> Result<(), BackendError> {
        Ok(self.0.submit(&Operation::Sync)?)
    }

    fn write(&self, offset: u64, bytes: &[u8]) -> Result<(), BackendError> {
        self.0.bytes_written.fetch_add(bytes.len() as u64, Relaxed);
        Ok(self.0.submit(&Operation::Write(offset, bytes))?)
    }

    fn close(&self) -> Result<(), BackendError> {
        // Nothing in the backlog was reported as durable, so it may be lost, as in a crash.
        let _ = self.0.flush();
        self.0.file.storage().close()
    }

    fn try_lock_range(&self, start: Offset, end: Offset) -> Result<bool, BackendError> {
        self.0.lockable()?.try_lock_range(start, end)
    }

    fn try_lock_shared_range(&self, start: Offset, end: Offset) -> Result<bool, BackendError> {
        self.0.lockable()?.try_lock_shared_range(start, end)
    }

    fn lock_range(&self, start: Offset, end: Offset) -> Result<(), BackendError> {
        self.0.lockable()?.lock_range(start, end)
    }

    fn lock_shared_range(&self, start: Offset, end: Offset) -> Result<(), BackendError> {
        self.0.lockable()?.lock_shared_range(start, end)
    }

    fn unlock_range(&self, start: Offset, end: Offset) -> Result<(), BackendError> {
        self.0.lockable()?.unlock_range(start, end)
    }

    fn query_lock_range(&self, start: Offset, end: Offset) -> Result<bool, BackendError> {
        self.0.lockable()?.query_lock_range(start, end)
    }
}

#[cfg(test)]
mod tests;
