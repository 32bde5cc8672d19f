//! The open file, and what its errors mean.

use std::fs::{self, OpenOptions};
use std::io::{self, ErrorKind};
use std::panic::{AssertUnwindSafe, catch_unwind};
use std::path::Path;
use std::sync::atomic::AtomicU64;
use std::sync::{Arc, OnceLock, RwLock, RwLockWriteGuard};

use redb::backends::{FileBackend, InMemoryBackend};
use redb::{
    Builder, CompactionMode, Database, ReadTransaction, ReadableDatabase, RepairSession,
    WriteTransaction,
};
use tokio::sync::watch;

use crate::api::Revision;
use crate::locks::{read, write};
use crate::memory::Memory;
use crate::storage::counts::Counts;
use crate::storage::disk::{Backend, Disk, Reserve, SavedChecksums, is_full};
use crate::storage::path::StorePath;
use crate::storage::pins::Pins;

/// What to do about a damaged file.
const REMEDY: &str = "The file is damaged and cannot be repaired. Check the disk. Then replace \
    this member with a new one that has an empty data directory or, if no other member is left, \
    restore a backup";

/// Converts a database error to an I/O error.
pub(crate) fn failed(error: impl Into<redb::Error>) -> io::Error {
    match error.into() {
        redb::Error::Io(error) => error,
        error @ redb::Error::Corrupted(_) => io::Error::new(ErrorKind::InvalidData, error),
        error => io::Error::other(error),
    }
}

/// Adds the path of a file to an error, and the remedy if the file is damaged.
pub(crate) fn named(path: &Path, error: &io::Error) -> io::Error {
    let message = format!("{}: {error}", path.display());
    match error.kind() {
        ErrorKind::InvalidData | ErrorKind::UnexpectedEof => {
            io::Error::new(ErrorKind::InvalidData, format!("{message}. {REMEDY}"))
        }
        _ if is_full(error) => io::Error::new(ErrorKind::StorageFull, message),
        kind => io::Error::new(kind, message),
    }
}

pub(crate) fn directory_of(path: &Path) -> &Path {
    let parent = path.parent().filter(|it| !it.as_os_str().is_empty());
    parent.unwrap_or(Path::new("."))
}

/// Renames a file durably.
pub(crate) fn rename(from: &Path, to: &Path) -> io::Result<()> {
    fs::rename(from, to)?;
    // Windows cannot open a directory like a file, so the sync is skipped there. A crash may then
    // undo the rename.
    #[cfg(unix)]
    fs::File::open(directory_of(to))?.sync_all()?;
    Ok(())
}

/// Creates an empty file that, on Unix, only its owner can read. An old file of that name is
/// deleted, not reused, because it may be open elsewhere, or have other permissions.
pub(crate) fn create_private(path: &Path) -> io::Result<fs::File> {
    let _ = fs::remove_file(path);
    let mut options = OpenOptions::new();
    #[cfg(unix)]
    std::os::unix::fs::OpenOptionsExt::mode(&mut options, 0o600);
    options.write(true).create_new(true).open(path)
}

/// What readers can learn about a store's file. It carries over to a file that replaces this one.
#[derive(Clone, Default)]
pub(crate) struct Status {
    /// The description of the first damage that was found.
    pub(crate) damage: Arc<OnceLock<String>>,
    /// This channel closes when all files are closed.
    pub(crate) is_open: watch::Sender<()>,
}

/// The open file.
pub(crate) struct File {
    /// `None` if the database could not be opened again after a failed defragmentation.
    database: RwLock<Option<Database>>,
    pub(crate) disk: Arc<Disk>,
    pub(crate) memory: Memory,
    /// Whether saved checksums have made it unnecessary to read the whole file.
    pub(crate) has_opened_quickly: bool,
    pub(crate) counts: Counts,
    /// The path and a handle, unless the file is only in memory.
    location: Option<(StorePath, fs::File)>,
    /// The number of bytes that cleaning has written.
    pub(crate) bytes_cleaned: AtomicU64,
    /// For each read transaction, the value of `bytes_cleaned` at its start.
    pub(crate) readers: Pins<u64>,
    /// For each unfinished image, the revision from which it needs the history.
    pub(crate) images: Pins<Revision>,
    /// This field is dropped last, so its channel closes only once the file is closed.
    pub(crate) status: Status,
}

/// Opens the database. Unless `disk` has `saved` checksums, this verifies every page in use, and
/// `disk` computes their checksums as they are read.
fn open_database(
    disk: &Arc<Disk>,
    memory: &Memory,
    saved: Option<SavedChecksums>,
) -> io::Result<Database> {
    let mut builder = Builder::new();
    if saved.is_some() {
        // A repair may read pages of an unfinished transaction, whose checksums were not saved.
        builder.set_repair_callback(RepairSession::abort);
    } else {
        builder.set_check_integrity_on_open(true);
    }
    disk.begin_with(saved);
    builder
        .set_cache_size(memory.page_bytes)
        .create_with_backend(Backend(disk.clone()))
        .map_err(failed)
}

fn closed() -> io::Error {
    io::Error::other("the database is closed")
}

impl File {
    /// Opens the database at `at`, or creates one if that file is empty. `path` is the name that
    /// the file has, or will have when it is complete.
    pub(crate) fn open(
        at: &Path,
        path: &StorePath,
        memory: Memory,
        status: &Status,
    ) -> io::Result<File> {
        let open = |saved| {
            let (handle, disk) = match OpenOptions::new().read(true).write(true).open(at) {
                Err(error) if error.kind() == ErrorKind::ReadOnlyFilesystem => {
                    let file = fs::File::open(at)?;
                    (file.try_clone()?, Disk::read_only(FileBackend::new(file)))
                }
                file => {
                    let (file, reserve) = (file?, Reserve::beside(path));
                    (
                        file.try_clone()?,
                        Disk::new(FileBackend::new(file), reserve),
                    )
                }
            };
            let mut file = File::on(disk, saved, memory, status.clone())?;
            file.location = Some((path.clone(), handle));
            Ok(file)
        };
        // Whatever keeps the file from opening quickly, only a full check can say if it is damage.
        // A truncated file needs the full check too, because the quick way would panic.
        let length = fs::metadata(at)?.len();
        let saved = SavedChecksums::read(at).filter(|saved| saved.fit_into(length));
        let quick = saved.and_then(|saved| open(Some(saved)).ok());
        quick.map_or_else(|| open(None), Ok)
    }

    pub(crate) fn in_memory(memory: Memory, status: Status) -> io::Result<File> {
        let disk = Disk::new(InMemoryBackend::new(), Reserve::none());
        File::on(disk, None, memory, status)
    }

    pub(crate) fn on(
        disk: Disk,
        saved: Option<SavedChecksums>,
        memory: Memory,
        status: Status,
    ) -> io::Result<File> {
        let disk = Arc::new(disk);
        Ok(File {
            has_opened_quickly: saved.is_some(),
            database: RwLock::new(Some(open_database(&disk, &memory, saved)?)),
            disk,
            memory,
            counts: Counts::default(),
            location: None,
            bytes_cleaned: AtomicU64::new(0),
            readers: Pins::default(),
            images: Pins::default(),
            status,
        })
    }

    /// Saves the checksums beside the file from now on. The file must have its final name.
    pub(crate) fn keep_checksums(&self) {
        if let Some(Ok(path)) = self.path().map(StorePath::locate) {
            self.disk.keep_checksums(&path);
        }
    }

    /// `None` if the file is only in memory.
    pub(crate) fn path(&self) -> Option<&StorePath> {
        self.location.as_ref().map(|(path, _)| path)
    }

    /// The space that the file occupies, in bytes. Its length can be twice as large, because the
    /// database extends the file with a hole.
    pub(crate) fn size(&self) -> io::Result<u64> {
        let handle = self.location.as_ref().map(|(_, handle)| handle);
        handle.map_or(Ok(0), fs4::FileExt::allocated_size)
    }

    pub(crate) fn adjust_reserve(&self) {
        if let Ok(size) = self.size() {
            self.disk.adjust_reserve(size);
        }
    }

    /// Calls `use_it` with the database, after waiting for a defragmentation to end.
    pub(crate) fn with_database<T>(
        &self,
        use_it: impl FnOnce(&Database) -> io::Result<T>,
    ) -> io::Result<T> {
        use_it(read(&self.database).as_ref().ok_or_else(closed)?)
    }

    pub(crate) fn begin_read(&self) -> io::Result<ReadTransaction> {
        self.with_database(|database| database.begin_read().map_err(failed))
    }

    /// Begins a transaction. On a full disk, its commit succeeds without being durable: see
    /// [`Disk::flush`].
    pub(crate) fn begin_write(&self) -> io::Result<WriteTransaction> {
        let mut txn = self.with_database(|database| database.begin_write().map_err(failed))?;
        // Use a two-phase commit. With a one-phase commit, a damaged file might open without an
        // error and silently lose its last transaction.
        txn.set_two_phase_commit(true);
        // Record which pages are free, so that opening need not read the whole file to find out.
        // That record takes space too.
        txn.set_quick_repair(!self.disk.is_tight());
        Ok(txn)
    }

    /// Keeps new transactions from beginning.
    pub(crate) fn lock(&self) -> RwLockWriteGuard<'_, Option<Database>> {
        write(&self.database)
    }

    /// Shrinks the [locked](File::lock) database. All its transactions must have ended.
    pub(crate) fn compact(&self, database: &mut Option<Database>) -> io::Result<()> {
        let result = self.disk.without_backlog(|| {
            let mut open = database.take().ok_or_else(closed)?;
            let compact = || {
                // Packing the pages needs some space, so first truncate the file without that.
                if !self.has_room_for_a_copy() {
                    open.compact(CompactionMode::Balanced).map_err(failed)?;
                }
                open.compact(CompactionMode::Maximum).map_err(failed)
            };
            // Readers are waiting, so even a panic has to end in an error.
            let result = catch_unwind(AssertUnwindSafe(compact));
            result.unwrap_or_else(|_| Err(io::Error::other("the database has panicked")))?;
            *database = Some(open);
            Ok(())
        });
        if result.is_err() && self.disk.read_error().is_none() {
            // After an I/O error, a database works again only when it is reopened.
            match open_database(&self.disk, &self.memory, None) {
                Ok(reopened) => *database = Some(reopened),
                Err(error) => return Err(self.set_damaged(&error.to_string())),
            }
            self.keep_checksums();
        }
        result
    }

    fn has_room_for_a_copy(&self) -> bool {
        let path = self.path().and_then(|it| it.locate().ok());
        let free = path.and_then(|it| fs4::available_space(it).ok());
        !self.disk.is_tight()
            && free
                .zip(self.size().ok())
                .is_some_and(|(free, size)| free > size)
    }

    /// Fails if the file has been found to be damaged.
    pub(crate) fn check(&self) -> io::Result<()> {
        let damage = self.status.damage.get().map(String::as_str);
        match damage.or(self.disk.read_error()) {
            Some(cause) => Err(self.set_damaged(cause)),
            None => Ok(()),
        }
    }

    /// Turns an error from this file into one for the user, and remembers any damage.
    pub(crate) fn explain(&self, error: &io::Error) -> io::Error {
        // After a failed read, the database reports only that there was an earlier error.
        match self.check() {
            Err(damage) => damage,
            Ok(()) if error.kind() == ErrorKind::InvalidData => {
                self.set_damaged(&error.to_string())
            }
            Ok(()) => self.name(error),
        }
    }

    fn name(&self, error: &io::Error) -> io::Error {
        let path = self.path().map_or(Path::new("the store"), |it| &it.given);
        named(path, error)
    }

    /// Records damage, unless some is known already. Returns the error for the first damage.
    fn set_damaged(&self, cause: &str) -> io::Error {
        let damage = self.status.damage.get_or_init(|| {
            let damage = self.name(&io::Error::new(ErrorKind::InvalidData, cause));
            tracing::error!("{damage}");
            // The next start then checks the whole file.
            self.disk.discard_checksums();
            damage.to_string()
        });
        io::Error::new(ErrorKind::InvalidData, damage.clone())
    }
}
