//! The path of a store's file, which may stop leading to it.

use std::io;
use std::path::{Path, PathBuf};

use raft_node::disk::RealDirectory;

use crate::storage::file::directory_of;

/// Keeps a store from changing files in a directory that has replaced its own.
#[derive(Clone, Debug)]
pub(crate) struct StorePath {
    /// The path for messages.
    pub(crate) given: PathBuf,
    directory: RealDirectory,
}

impl StorePath {
    pub(crate) fn new(path: &Path) -> Self {
        StorePath {
            given: path.to_owned(),
            directory: RealDirectory::existing(directory_of(path)),
        }
    }

    /// The path for an operation that follows at once. Fails if the directory is gone.
    pub(crate) fn locate(&self) -> io::Result<PathBuf> {
        let name = self.given.file_name().unwrap_or_default();
        Ok(self.directory.locate()?.join(name))
    }
}
