//! The file system operations that a node needs.
//!
//! All files of a node are accessed through [`Directory`] and [`DataFile`]. So the same code runs
//! on a real directory ([`RealDirectory`]) and on a simulated one that loses power
//! ([`crate::testing::SimulatedDirectory`]).

mod location;
mod lock;
mod real;
pub(crate) mod reserve;
mod stopped;

use std::io;
use std::ops::Range;

pub(crate) use lock::Lock;
pub use real::RealDirectory;
pub(crate) use real::private_file;
#[cfg(feature = "tls")]
pub(crate) use real::{create_durably, sync_directory};
pub use reserve::release_reserve;
pub use stopped::StoppedDirectory;

/// A directory of files. Clones refer to the same directory.
///
/// Creating, renaming and removing files changes directory entries. A crash may undo such a change
/// until [`sync_names`](Directory::sync_names) has returned.
pub trait Directory: Clone + Send + Sync + 'static {
    /// An open file.
    type File: DataFile;

    /// Creates a file that is `length` bytes long and filled with zeros, replacing any existing
    /// file of that name. Reserves the space if the file system supports it, so that later writes
    /// cannot fail because the disk is full.
    fn create(&self, name: &str, length: u64) -> io::Result<Self::File>;

    /// Opens an existing file for reading and writing.
    fn open(&self, name: &str) -> io::Result<Self::File>;

    /// The names of all files, in no particular order.
    fn names(&self) -> io::Result<Vec<String>>;

    /// Renames a file. If a file named `to` already exists, it is replaced.
    fn rename(&self, from: &str, to: &str) -> io::Result<()>;

    /// Removes a file.
    fn remove(&self, name: &str) -> io::Result<()>;

    /// Makes directory entries durable.
    fn sync_names(&self) -> io::Result<()>;

    /// The path of a file, for error messages.
    fn describe(&self, name: &str) -> String;

    /// The number of bytes that are free for new files, or `None` if that is unknown.
    fn available_space(&self) -> Option<u64> {
        None
    }
}

/// An open file. Reads and writes take an offset, so that readers do not disturb a writer.
pub trait DataFile: Send + Sync + 'static {
    /// The file's length in bytes.
    fn length(&self) -> io::Result<u64>;

    /// Reads into `buffer`, starting at `offset`. Returns the number of bytes read, which is
    /// smaller than the buffer only at the end of the file.
    fn read_at(&self, buffer: &mut [u8], offset: u64) -> io::Result<usize>;

    /// Writes all of `bytes` at `offset`, extending the file if necessary.
    fn write_at(&self, bytes: &[u8], offset: u64) -> io::Result<()>;

    /// Hints that the range `unused` will soon be filled by small writes, each followed by a sync.
    /// The range must be inside the file and contain only zero bytes. The contents do not change.
    fn prepare(&self, unused: Range<u64>) -> io::Result<()> {
        let _ = unused;
        Ok(())
    }

    /// Truncates the file, or extends it with zero bytes.
    fn set_length(&self, length: u64) -> io::Result<()>;

    /// Returns once all previous writes would survive a power failure.
    ///
    /// Do not retry after an error: the system may have dropped the data that it could not write,
    /// and report success the next time.
    fn sync(&self) -> io::Result<()>;
}

/// Removes a file if it exists, and makes the removal durable. The error names the file.
pub(crate) fn remove_if_there<D: Directory>(directory: &D, name: &str) -> io::Result<()> {
    let removed = match directory.remove(name) {
        Err(error) if error.kind() == io::ErrorKind::NotFound => Ok(()),
        removed => removed,
    };
    removed
        .and_then(|()| directory.sync_names())
        .map_err(|error| named(directory, "remove", name, &error))
}

/// Removes a temporary file if it exists. If that fails, the next use of the name replaces the file.
pub(crate) fn discard<D: Directory>(directory: &D, name: &str) {
    if directory.open(name).is_ok() {
        let _ = directory.remove(name);
    }
}

/// Adds the operation and the path of its file to an error, and keeps the error's kind.
pub(crate) fn named<D: Directory>(
    directory: &D,
    doing: &str,
    name: &str,
    error: &io::Error,
) -> io::Error {
    let file = directory.describe(name);
    io::Error::new(error.kind(), format!("cannot {doing} {file}: {error}"))
}

/// Whether an operation failed because the disk is full, or the user's quota is used up.
pub(crate) fn is_full(error: &io::Error) -> bool {
    matches!(
        error.kind(),
        io::ErrorKind::StorageFull | io::ErrorKind::QuotaExceeded
    )
}
