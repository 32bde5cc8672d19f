//! The files with what a node has learned about forks and diverging states.
//!
//! A node runs without them, so a file that is damaged, or that belongs to an earlier node in the
//! same directory, counts as none.

use std::path::Path;

use serde::Serialize;
use serde::de::DeserializeOwned;

use super::value_file::ValueFile;
use super::{Identity, StoreError};
use crate::disk::{Directory, RealDirectory};
use crate::divergence::Differing;

const TERMS: ValueFile = ValueFile {
    name: "terms",
    unfinished: "terms.tmp",
    magic: *b"RSRTERM1",
    remedy: "It is ignored",
};

const DIVERGED: ValueFile = ValueFile {
    name: "diverged",
    unfinished: "diverged.tmp",
    magic: *b"RSRDIVG1",
    remedy: "It is ignored",
};

/// These files of one node.
#[derive(Clone)]
pub(crate) struct Evidence {
    directory: RealDirectory,
    owner: [u64; 3],
}

impl Evidence {
    pub(crate) fn new(directory: &Path, owner: Identity) -> Self {
        Evidence {
            directory: RealDirectory::existing(directory),
            owner: [owner.cluster, owner.node, owner.incarnation],
        }
    }

    pub(crate) fn terms<T: DeserializeOwned + Default>(&self) -> T {
        self.load(&TERMS).unwrap_or_default()
    }

    pub(crate) fn save_terms(&self, terms: &impl Serialize) -> Result<(), StoreError> {
        self.save(&TERMS, terms)
    }

    pub(crate) fn differing(&self) -> Option<Differing> {
        self.load(&DIVERGED)
    }

    /// Replaces the file, or removes it if no member differs.
    pub(crate) fn save_differing(&self, differing: Option<&Differing>) -> Result<(), StoreError> {
        match differing {
            Some(differing) => self.save(&DIVERGED, differing),
            None => DIVERGED.remove(&self.directory),
        }
    }

    fn load<T: DeserializeOwned>(&self, file: &ValueFile) -> Option<T> {
        let loaded = file.load(&self.directory);
        let loaded = loaded.inspect_err(|error| tracing::warn!("{error}"));
        let (owner, value): ([u64; 3], T) = loaded.ok()??;
        (owner == self.owner).then_some(value)
    }

    fn save(&self, file: &ValueFile, value: &impl Serialize) -> Result<(), StoreError> {
        file.save(&self.directory, &(self.owner, value))
    }
}

/// Removes these files.
pub(crate) fn remove(directory: &impl Directory) -> Result<(), StoreError> {
    TERMS.remove(directory)?;
    DIVERGED.remove(directory)
}

/// Whether `name` is that of one of these files.
pub(super) fn has_name(name: &str) -> bool {
    TERMS.has_name(name) || DIVERGED.has_name(name)
}
