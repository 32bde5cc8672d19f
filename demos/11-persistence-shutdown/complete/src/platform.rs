//! Differences between operating systems in the handling of files.
//!
//! On Windows, a file can be blocked for a moment by another program, such as a virus scanner, an
//! indexer, or a process that is exiting. Operations that fail for this reason are repeated for up
//! to a second. An `fsync` is never repeated, because the second one may succeed although the data
//! is lost.

use std::fs::{self, File, OpenOptions};
use std::io;
use std::path::Path;
use std::thread;
use std::time::{Duration, Instant};

use fs4::TryLockError;

/// The time after which a blocked file counts as an error.
const BUSY_TIMEOUT: Duration = Duration::from_secs(1);

/// The time between two attempts.
const RETRY_INTERVAL: Duration = Duration::from_millis(10);

/// Renames a file, replacing the destination if it exists.
pub(crate) fn rename(from: &Path, to: &Path) -> io::Result<()> {
    while_busy(|| fs::rename(from, to), is_busy)
}

/// Locks a file, unless another process has locked it.
pub(crate) fn try_lock(file: &File) -> Result<(), TryLockError> {
    // On Windows, a process that has just exited may still hold its lock. Unix releases the lock
    // before other processes can see the exit.
    let is_ending = |error: &_| cfg!(windows) && matches!(error, TryLockError::WouldBlock);
    while_busy(|| fs4::FileExt::try_lock(file), is_ending)
}

/// Repeats `attempt` for a limited time while it fails with a temporary error.
fn while_busy<E>(
    mut attempt: impl FnMut() -> Result<(), E>,
    may_pass: impl Fn(&E) -> bool,
) -> Result<(), E> {
    let began = Instant::now();
    loop {
        match attempt() {
            Err(error) if may_pass(&error) && began.elapsed() < BUSY_TIMEOUT => {
                thread::sleep(RETRY_INTERVAL);
            }
            done => return done,
        }
    }
}

/// Returns `true` if the error means that a file cannot be replaced because another program has it
/// open.
fn is_busy(error: &io::Error) -> bool {
    const ACCESS_DENIED: i32 = 5;
    const SHARING_VIOLATION: i32 = 32;
    cfg!(windows)
        && matches!(
            error.raw_os_error(),
            Some(ACCESS_DENIED | SHARING_VIOLATION)
        )
}

/// Returns `true` if this open file is the one at `path`.
#[cfg(unix)]
pub(crate) fn is_at(file: &File, path: &Path) -> io::Result<bool> {
    use std::os::unix::fs::MetadataExt;
    let (own, there) = (file.metadata()?, fs::metadata(path)?);
    Ok((own.dev(), own.ino()) == (there.dev(), there.ino()))
}

/// Checks only that there is a file at `path`. That is enough, because [`forbid_removal`] prevents
/// other programs from replacing the open file.
#[cfg(not(unix))]
pub(crate) fn is_at(_: &File, path: &Path) -> io::Result<bool> {
    path.try_exists()
}

/// Prevents other programs from removing or renaming the file while it is open. By default, Rust
/// allows both.
#[cfg(windows)]
pub(crate) fn forbid_removal(options: &mut OpenOptions) {
    use std::os::windows::fs::OpenOptionsExt;
    const SHARE_READ: u32 = 1;
    const SHARE_WRITE: u32 = 2;
    options.share_mode(SHARE_READ | SHARE_WRITE);
}

/// Does nothing: systems other than Windows cannot prevent a removal. Instead, [`is_at`] detects a
/// removal afterwards.
#[cfg(not(windows))]
pub(crate) fn forbid_removal(_: &mut OpenOptions) {}

/// Makes a directory's entries durable.
#[cfg(unix)]
pub(crate) fn sync_directory(path: &Path) -> io::Result<()> {
    File::open(path)?.sync_all()
}

/// Does nothing, because Windows cannot open a directory like a file. NTFS journals its metadata,
/// so after a crash, a renamed file has either its old or its new name. However, the crash may undo
/// the last rename.
#[cfg(not(unix))]
#[allow(clippy::unnecessary_wraps)] // The function has the same signature on all systems.
pub(crate) fn sync_directory(_: &Path) -> io::Result<()> {
    Ok(())
}
