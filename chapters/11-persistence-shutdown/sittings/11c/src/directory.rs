//! A node's directory, with one file that is replaced atomically.

use std::fs::{self, File};
use std::io::Write;
use std::path::{Path, PathBuf};

use super::Result;

/// A directory that no other process can open while this value exists.
pub struct Directory {
    path: PathBuf,
    _lock: File,
}

impl Directory {
    /// Creates a directory. Fails if it exists, so that no node's data is overwritten.
    pub fn create(path: &Path) -> Result<Self> {
        let name = path.display();
        fs::create_dir(path).map_err(|error| format!("cannot create {name}: {error}"))?;
        sync_directory(&path.join(".."))?;
        Directory::open(path)
    }

    /// Locks an existing directory.
    pub fn open(path: &Path) -> Result<Self> {
        let name = path.display();
        let lock = File::create(path.join("lock"));
        let lock = lock.map_err(|error| format!("cannot open {name}: {error}"))?;
        lock.try_lock()
            .map_err(|error| format!("cannot lock {name}; is its node running? ({error})"))?;
        Ok(Directory {
            path: path.to_owned(),
            _lock: lock,
        })
    }

    /// The path of the node's file.
    pub fn file(&self) -> PathBuf {
        self.path.join("node")
    }

    /// Reads the whole file.
    pub fn read(&self) -> Result<Vec<u8>> {
        let file = self.file();
        fs::read(&file).map_err(|error| format!("cannot read {}: {error}", file.display()).into())
    }

    /// Replaces the file. After a crash, it has either the old contents or the new ones.
    pub fn replace(&self, bytes: &[u8]) -> Result<()> {
        let temporary = self.path.join("node.new");
        let mut file = File::create(&temporary)?;
        file.write_all(bytes)?;
        file.sync_all()?;
        fs::rename(&temporary, self.file())?;
        sync_directory(&self.path)
    }
}

/// Makes the names in a directory durable. Windows cannot open a directory like a file.
fn sync_directory(path: &Path) -> Result<()> {
    if cfg!(unix) {
        File::open(path)?.sync_all()?;
    }
    Ok(())
}
