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

    /// Reads the file of an existing node. A damaged file is reported, and left as it is.
    pub fn open(path: &Path) -> Result<Self> {
        let directory = Directory::open(path)?;
        let bytes = directory.read()?;
        let Some((payload, [])) = record::unseal(&bytes) else {
            return Err(format!("{} is damaged", directory.file().display()).into());
        };
        let (member, storage) = contents::decode(payload)?;
        Disk::new(directory, member, storage)
    }

    fn new(directory: Directory, member: Member, storage: MemoryStorage) -> Result<Self> {
        // After a kill, the file that was just read may not be durable yet. So always write it.
        directory.replace(&record::seal(&contents::encode(member, &storage)?)?)?;
        Ok(Disk {
            member,
            storage,
            directory,
        })
    }

    /// Makes `storage` durable if `ready` requires it. After an error, the node must stop.
    pub fn save(&mut self, ready: &Ready) -> Result<()> {
        let mut committed = ready.apply.entries.iter();
        let changes_members = committed.any(|entry| entry.conf_change().is_some());
        if !ready.append.must_sync && !changes_members {
            return Ok(());
        }
        let contents = contents::encode(self.member, &self.storage)?;
        self.directory.replace(&record::seal(&contents)?)
    }
}
