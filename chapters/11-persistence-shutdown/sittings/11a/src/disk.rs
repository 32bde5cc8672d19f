//! Keeps a node's storage in a file, which is rewritten for every change.

use std::path::Path;

use raft_kernel::{MemoryStorage, Ready};

use super::directory::Directory;
use super::protocol::Member;
use super::{Result, contents, record};

/// A node's file, and a copy of its contents in memory.
pub struct Disk {
    /// The node that the file belongs to.
    pub member: Member,
    /// The copy. The engine reads it, and the loop changes it before it calls [`Disk::save`].
    pub storage: MemoryStorage,
    directory: Directory,
}

impl Disk {
    /// Creates the directory of a new node, and stores the node's identity.
    pub fn create(path: &Path, member: Member) -> Result<Self> {
        Disk::new(Directory::create(path)?, member, MemoryStorage::new())
    }

    fn new(directory: Directory, member: Member, storage: MemoryStorage) -> Result<Self> {
        directory.replace(&record::seal(&contents::encode(member, &storage)?)?)?;
        Ok(Disk {
            member,
            storage,
            directory,
        })
    }

    /// Makes `storage` durable if `ready` requires it. After an error, the node must stop.
    pub fn save(&mut self, ready: &Ready) -> Result<()> {
        if !ready.append.must_sync {
            return Ok(());
        }
        let contents = contents::encode(self.member, &self.storage)?;
        self.directory.replace(&record::seal(&contents)?)
    }
}
