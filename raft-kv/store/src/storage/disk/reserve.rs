//! Disk space that is set aside for shrinking the store.
//!
//! A copy-on-write B-tree needs free space even to delete something. Without a reserve, a store on
//! a full disk could never get smaller.

use std::fs::{self, OpenOptions};
use std::io;
use std::path::{Path, PathBuf};

use fs4::FileExt;

use crate::storage::path::StorePath;

/// The reserve grows and shrinks in steps of this many bytes. A smaller store has no reserve.
const STEP: u64 = 1 << 20;

/// The maximum size of the reserve, in bytes.
const MAX: u64 = 32 << 20;

/// A file that only occupies space. The store works without it, so its errors are not reported.
#[derive(Debug)]
pub(crate) struct Reserve(Option<StorePath>);

impl Reserve {
    pub(crate) fn none() -> Self {
        Reserve(None)
    }

    /// The reserve of the store in the file `store`.
    pub(crate) fn beside(store: &StorePath) -> Self {
        Reserve(Some(store.clone()))
    }

    fn path(&self) -> Option<PathBuf> {
        Some(self.0.as_ref()?.locate().ok()?.with_extension("reserve"))
    }

    /// Makes the reserve half of `size`, the size of the store. Returns whether it is complete.
    pub(super) fn adjust(&self, size: u64) -> bool {
        let Some(path) = &self.path() else {
            return true;
        };
        if size < STEP {
            let _ = fs::remove_file(path);
            return true;
        }
        resize(path, (size / 2).next_multiple_of(STEP).min(MAX)).is_ok()
    }

    /// Returns a part of the reserve to the file system. Returns `false` if nothing was left.
    pub(super) fn release_some(&self) -> bool {
        let Some(path) = &self.path() else {
            return false;
        };
        let length = length(path);
        length > 0 && resize(path, length.saturating_sub(STEP)).is_ok()
    }
}

fn length(path: &Path) -> u64 {
    fs::metadata(path).map_or(0, |metadata| metadata.len())
}

fn resize(path: &Path, wanted: u64) -> io::Result<()> {
    let length = length(path);
    if wanted == length {
        return Ok(());
    }
    let mut options = OpenOptions::new();
    options.write(true).create(true).truncate(false);
    if wanted < length {
        return options.open(path)?.set_len(wanted);
    }
    // Never take the last free space: the log needs it more.
    let free = fs4::available_space(crate::storage::file::directory_of(path))?;
    if free < wanted - length + MAX / 2 {
        return Err(io::ErrorKind::StorageFull.into());
    }
    let file = options.open(path)?;
    FileExt::allocate(&file, wanted).inspect_err(|_| _ = file.set_len(length))
}
