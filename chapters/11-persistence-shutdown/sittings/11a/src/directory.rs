//! A node's directory, with one file that is replaced atomically.

use std::fs::{self, File};
use std::io::Write;
use std::path::{Path, PathBuf};

use super::Result;

/// The directory of one node.
pub struct Directory {
    path: PathBuf,
}

impl Directory {
    /// Creates a directory. Fails if it exists, so that no node's data is overwritten.
    pub fn create(path: &Path) -> Result<Self> {
        let name = path.display();
        fs::create_dir(path).map_err(|error| format!("cannot create {name}: {error}"))?;
        sync_directory(&path.join(".."))?;
        Ok(Directory { path: path.into() })
    }

    /// The path of the node's file.
    pub fn file(&self) -> PathBuf {
        self.path.join("node")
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
