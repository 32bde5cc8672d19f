//! A small file with one value: eight bytes that name the format, `bincode`, and a CRC-32.

use std::io;

use serde::Serialize;
use serde::de::DeserializeOwned;

use super::StoreError;
use crate::codec;
use crate::disk::{self, DataFile, Directory};

/// The name and the format of such a file.
pub(super) struct ValueFile {
    pub(super) name: &'static str,
    /// The name while it is being written.
    pub(super) unfinished: &'static str,
    /// Begins the file, and includes its version.
    pub(super) magic: [u8; 8],
    /// What the operator should do if the file is damaged.
    pub(super) remedy: &'static str,
}

impl ValueFile {
    /// Returns `None` if the file does not exist.
    pub(super) fn load<T: DeserializeOwned>(
        &self,
        directory: &impl Directory,
    ) -> Result<Option<T>, StoreError> {
        let read = || {
            let file = match directory.open(self.name) {
                Err(error) if error.kind() == io::ErrorKind::NotFound => return Ok(None),
                file => file?,
            };
            let length = usize::try_from(file.length()?).unwrap_or(usize::MAX);
            let mut bytes = vec![0; length.min(2 * codec::MAX_VALUE)];
            file.read_at(&mut bytes, 0)?;
            let damaged = || io::Error::other(format!("the file is damaged. {}", self.remedy));
            self.decode(&bytes).map(Some).ok_or_else(damaged)
        };
        read().map_err(|error| StoreError::file(directory, "read", self.name, &error))
    }

    fn decode<T: DeserializeOwned>(&self, bytes: &[u8]) -> Option<T> {
        let (content, checksum) = bytes.split_last_chunk()?;
        if crc32fast::hash(content) != u32::from_le_bytes(*checksum) {
            return None;
        }
        codec::decode(content.strip_prefix(&self.magic)?).ok()
    }

    /// Replaces the file, and returns once the new one would survive a power failure.
    pub(super) fn save(
        &self,
        directory: &impl Directory,
        value: &impl Serialize,
    ) -> Result<(), StoreError> {
        disk::discard(directory, self.unfinished);
        let write = || {
            let mut bytes = self.magic.to_vec();
            let encoded = codec::encode_into(value, &mut bytes);
            encoded.map_err(|_| io::Error::other("the contents are too large"))?;
            bytes.extend(crc32fast::hash(&bytes).to_le_bytes());
            let file = directory.create(self.unfinished, 0)?;
            file.write_at(&bytes, 0)?;
            file.sync()?;
            directory.rename(self.unfinished, self.name)?;
            directory.sync_names()
        };
        write().map_err(|error| {
            disk::discard(directory, self.unfinished);
            StoreError::file(directory, "write", self.name, &error)
        })
    }

    /// Removes the file, if there is one.
    pub(super) fn remove(&self, directory: &impl Directory) -> Result<(), StoreError> {
        disk::discard(directory, self.unfinished);
        disk::remove_if_there(directory, self.name).map_err(StoreError::new)
    }

    /// Whether `name` is that of the file, finished or not.
    pub(super) fn has_name(&self, name: &str) -> bool {
        name == self.name || name == self.unfinished
    }
}
