//! The operating system's file system.

use std::fs::{self, DirBuilder, File, OpenOptions};
use std::io;
use std::ops::Range;
use std::path::{Path, PathBuf};
use std::sync::Arc;
use std::time::Duration;

use super::location::Location;
use super::{DataFile, Directory};

/// How often [`RealDirectory::lost`] checks the path.
const CHECK_INTERVAL: Duration = Duration::from_millis(250);

/// A directory in the operating system's file system. Its operations fail once it has been
/// [moved or replaced](RealDirectory::locate). It stays open until all clones are dropped.
#[derive(Clone, Debug)]
pub struct RealDirectory {
    path: PathBuf,
    location: Arc<Location>,
}

impl RealDirectory {
    /// Opens the directory at `path`. Creates it and its parents if they are missing, and makes
    /// them durable. On Unix, only its owner can enter the new directory.
    pub fn open(path: &Path) -> io::Result<Self> {
        let builder = &mut DirBuilder::new();
        #[cfg(unix)]
        std::os::unix::fs::DirBuilderExt::mode(builder, 0o700);
        create_durably(path, builder)?;
        Ok(RealDirectory::existing(path))
    }

    /// Uses the directory at `path`, which must exist.
    pub fn existing(path: &Path) -> Self {
        RealDirectory {
            path: path.to_owned(),
            location: Arc::new(Location::of(path)),
        }
    }

    /// The path of the directory.
    pub fn path(&self) -> &Path {
        &self.path
    }

    /// Returns a path that leads to the directory now, even after a change of the working
    /// directory. Call this right before you create, replace or delete a file there.
    ///
    /// # Errors
    /// Fails if the directory has been deleted, moved or replaced, or if that has happened to the
    /// node's lock file in it. On Windows, only a missing lock file is noticed.
    pub fn locate(&self) -> io::Result<&Path> {
        // The kind is not `NotFound`, which callers take for a file that was never written.
        self.location.find().ok_or_else(|| {
            io::Error::other(format!(
                "{} or its files were deleted, moved or replaced while in use",
                self.path.display()
            ))
        })
    }

    /// Waits until [`locate`](RealDirectory::locate) has failed twice in a row, which takes up to
    /// half a second, and returns its error.
    pub async fn lost(&self) -> io::Error {
        // A symbolic link is missing for a moment while a script recreates it.
        let mut has_failed = false;
        loop {
            tokio::time::sleep(CHECK_INTERVAL).await;
            let directory = self.clone();
            let check = tokio::task::spawn_blocking(move || directory.locate().err());
            match check.await.unwrap_or_default() {
                Some(error) if has_failed => return error,
                error => has_failed = error.is_some(),
            }
        }
    }
}

/// Options that open a file, or create one that only its owner can read.
pub(crate) fn private_file() -> OpenOptions {
    let mut options = OpenOptions::new();
    #[cfg(unix)]
    std::os::unix::fs::OpenOptionsExt::mode(&mut options, 0o600);
    options.read(true).write(true).create(true);
    options
}

pub(crate) fn create_durably(path: &Path, builder: &DirBuilder) -> io::Result<()> {
    let above = path.parent().filter(|above| !above.as_os_str().is_empty());
    let above = above.unwrap_or(Path::new("."));
    if path.is_dir() {
        // An earlier start may have crashed before the directory entry was durable. Ignore errors,
        // because we may not have permission to read the parent.
        let _ = sync_directory(above);
        return Ok(());
    }
    if let Ok(target) = fs::read_link(path) {
        return Err(io::Error::other(format!(
            "{} is a symbolic link to {}, which is missing or not a directory. Mount or create \
             that directory, or correct the link",
            path.display(),
            target.display()
        )));
    }
    create_durably(above, &DirBuilder::new())?;
    match builder.create(path) {
        Err(error) if error.kind() != io::ErrorKind::AlreadyExists || !path.is_dir() => Err(error),
        _ => sync_directory(above),
    }
}

impl Directory for RealDirectory {
    type File = File;

    fn create(&self, name: &str, length: u64) -> io::Result<File> {
        let path = self.locate()?.join(name);
        let file = private_file().truncate(true).open(path)?;
        if length > 0 {
            match fs4::FileExt::allocate(&file, length) {
                Err(error) if super::is_full(&error) => return Err(error),
                // Always set the length: some file systems cannot reserve space, and others reserve
                // it without extending the file.
                _ => file.set_len(length)?,
            }
        }
        Ok(file)
    }

    fn open(&self, name: &str) -> io::Result<File> {
        let path = self.locate()?.join(name);
        OpenOptions::new().read(true).write(true).open(path)
    }

    fn names(&self) -> io::Result<Vec<String>> {
        let mut names = Vec::new();
        for entry in fs::read_dir(self.locate()?)? {
            let entry = entry?;
            // Skip names that are not valid Unicode: the node never creates such files.
            if let Ok(name) = entry.file_name().into_string()
                && entry.file_type()?.is_file()
            {
                names.push(name);
            }
        }
        Ok(names)
    }

    fn rename(&self, from: &str, to: &str) -> io::Result<()> {
        let path = self.locate()?;
        fs::rename(path.join(from), path.join(to))
    }

    fn remove(&self, name: &str) -> io::Result<()> {
        fs::remove_file(self.locate()?.join(name))
    }

    fn sync_names(&self) -> io::Result<()> {
        sync_directory(self.locate()?)
    }

    fn describe(&self, name: &str) -> String {
        self.path.join(name).display().to_string()
    }

    fn available_space(&self) -> Option<u64> {
        let space = fs4::statvfs(self.locate().ok()?).ok()?;
        // Some file systems do not know their size, and report zeros.
        (space.total_space() > 0).then(|| space.available_space())
    }
}

#[cfg(unix)]
pub(crate) fn sync_directory(path: &Path) -> io::Result<()> {
    File::open(path)?.sync_all()
}

/// Does nothing, because only Unix systems can sync directories. NTFS journals its directory
/// entries: after a power failure a file has its old or its new name, and the last rename may be
/// lost.
#[cfg(not(unix))]
#[allow(clippy::unnecessary_wraps)] // On Unix it can fail.
pub(crate) fn sync_directory(_: &Path) -> io::Result<()> {
    Ok(())
}

impl DataFile for File {
    fn length(&self) -> io::Result<u64> {
        Ok(self.metadata()?.len())
    }

    fn read_at(&self, buffer: &mut [u8], offset: u64) -> io::Result<usize> {
        let mut read = 0;
        while read < buffer.len() {
            match read_some(self, &mut buffer[read..], offset + read as u64) {
                Ok(0) => break,
                Ok(more) => read += more,
                Err(error) if error.kind() == io::ErrorKind::Interrupted => {}
                Err(error) => return Err(error),
            }
        }
        Ok(read)
    }

    fn write_at(&self, bytes: &[u8], offset: u64) -> io::Result<()> {
        let mut written = 0;
        while written < bytes.len() {
            match write_some(self, &bytes[written..], offset + written as u64) {
                Ok(0) => return Err(io::ErrorKind::WriteZero.into()),
                Ok(more) => written += more,
                Err(error) if error.kind() == io::ErrorKind::Interrupted => {}
                Err(error) => return Err(error),
            }
        }
        Ok(())
    }

    /// Writes zeros in advance, to make later syncs faster. A file system marks reserved blocks as
    /// unwritten. The first write to a block clears this mark, so the next sync needs an extra disk
    /// write. Writing zeros clears the marks of many blocks at once.
    fn prepare(&self, unused: Range<u64>) -> io::Result<()> {
        // Write one page at a time. After larger writes, Linux caches the file in larger units,
        // which makes syncs slower.
        const PAGE: usize = 4096;
        for offset in unused.clone().step_by(PAGE) {
            let length = usize::try_from(unused.end - offset).map_or(PAGE, |rest| rest.min(PAGE));
            DataFile::write_at(self, &[0; PAGE][..length], offset)?;
        }
        Ok(())
    }

    fn set_length(&self, length: u64) -> io::Result<()> {
        self.set_len(length)
    }

    fn sync(&self) -> io::Result<()> {
        self.sync_data()
    }
}

#[cfg(unix)]
use std::os::unix::fs::FileExt;
#[cfg(windows)]
use std::os::windows::fs::FileExt;

#[cfg(unix)]
fn read_some(file: &File, buffer: &mut [u8], offset: u64) -> io::Result<usize> {
    FileExt::read_at(file, buffer, offset)
}

#[cfg(windows)]
fn read_some(file: &File, buffer: &mut [u8], offset: u64) -> io::Result<usize> {
    FileExt::seek_read(file, buffer, offset)
}

#[cfg(unix)]
fn write_some(file: &File, bytes: &[u8], offset: u64) -> io::Result<usize> {
    FileExt::write_at(file, bytes, offset)
}

#[cfg(windows)]
fn write_some(file: &File, bytes: &[u8], offset: u64) -> io::Result<usize> {
    FileExt::seek_write(file, bytes, offset)
}
