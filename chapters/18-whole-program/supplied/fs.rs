//! A drive in memory, with the part of `std::fs` that the program uses.

use std::cell::RefCell;
use std::collections::BTreeMap;
use std::io::{ErrorKind::NotFound, Result, Write};
use std::path::{Path, PathBuf};
use std::rc::Rc;

thread_local! {
    static DIRECTORIES: RefCell<BTreeMap<PathBuf, File>> = RefCell::default();
}

/// A handle to a file or a directory. Its clones refer to the same one.
#[derive(Clone, Default)]
pub struct File {
    cached: Rc<RefCell<Contents>>,
}

/// A file contains bytes, and a directory contains the names of files.
#[derive(Clone, Default)]
struct Contents {
    bytes: Vec<u8>,
    names: BTreeMap<PathBuf, File>,
}

impl Write for File {
    fn write(&mut self, bytes: &[u8]) -> Result<usize> {
        self.cached.borrow_mut().bytes.write(bytes)
    }

    fn flush(&mut self) -> Result<()> {
        Ok(())
    }
}

impl File {
    /// Creates an empty file, which takes over the name from any earlier one.
    pub fn create(path: impl AsRef<Path>) -> Result<File> {
        let (path, file) = (path.as_ref(), File::default());
        with_names(path, |names| names.insert(path.into(), file.clone()))?;
        Ok(file)
    }

    /// Opens a directory. On this drive, every directory exists.
    pub fn open(path: &Path) -> Result<File> {
        Ok(DIRECTORIES.with_borrow_mut(|all| all.entry(path.into()).or_default().clone()))
    }

    /// Always succeeds, because a host runs only one process.
    pub fn try_lock(&self) -> Result<()> {
        Ok(())
    }

    /// Like `sync_all`, because these files have no metadata.
    pub fn sync_data(&self) -> Result<()> {
        self.sync_all()
    }

    /// Makes the contents durable.
    pub fn sync_all(&self) -> Result<()> {
        Ok(())
    }
}

/// Calls `f` with the names in the directory that contains `path`.
fn with_names<T>(path: &Path, f: impl FnOnce(&mut BTreeMap<PathBuf, File>) -> T) -> Result<T> {
    let directory = File::open(path.parent().ok_or(NotFound)?)?;
    Ok(f(&mut directory.cached.borrow_mut().names))
}

/// Opens a file for writing at its end.
pub fn append(path: &Path) -> Result<File> {
    Ok(with_names(path, |names| names.get(path).cloned())?.ok_or(NotFound)?)
}

/// Reads a whole file.
pub fn read(path: &Path) -> Result<Vec<u8>> {
    Ok(append(path)?.cached.borrow().bytes.clone())
}

/// Renames a file within its directory.
pub fn rename(from: &Path, to: PathBuf) -> Result<()> {
    let file = with_names(from, |names| names.remove(from))?.ok_or(NotFound)?;
    with_names(from, |names| drop(names.insert(to, file)))
}

/// Creates a directory, if necessary.
pub fn create_dir(path: &Path) -> Result<()> {
    File::open(path).map(drop)
}

/// Prepares the drive for another run.
pub fn erase() {
    DIRECTORIES.take();
}
