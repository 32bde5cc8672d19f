//! Write: replace a file atomically, on a disk that can lose unsynced writes.
//!
//! This task stands alone: its tests use neither your crate nor our copy of it.
//!
//! The file [`FILE`] contains a node's promises. Replace its content so that the next start finds
//! either the complete old content or the complete new content, even after `kill -9` or a power
//! failure at any moment. After `replace` has returned, a restart must find the new content.
//!
//! `disk` has six operations: `create`, `write`, `sync`, `rename`, `remove` and `sync_directory`.
//! The file `src/disk.rs` explains what each of them does, and what survives a power failure.

use crate::disk::{Disk, Failed};

/// The name of the file.
pub const FILE: &str = "node";

/// Replaces the content of [`FILE`] with these bytes.
pub fn replace(disk: &mut Disk, bytes: &[u8]) -> Result<(), Failed> {
    todo!("replace: which operations, and in which order?")
}
