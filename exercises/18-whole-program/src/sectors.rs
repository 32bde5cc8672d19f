//! Extend: a drive that can lose the middle of a write.
//!
//! This task stands alone: its tests use neither your crate nor our copy of it.
//!
//! The chapter's drive keeps a prefix of the unsynced bytes. A real one writes sectors in any order
//! (chapter 12). Model a power failure after one append, with these rules:
//!
//! - A file is divided into sectors of [`SECTOR`] bytes, counted from its start.
//! - Each sector gets all of its new bytes or none of them, independently of the others.
//! - The file has either its old or its new length, whichever sectors were written.
//! - A new byte that was not written reads as zero. Synced bytes never change.

use std::collections::BTreeSet;

/// The size of a sector in bytes. It is tiny, so that you can read the tests' messages.
pub const SECTOR: usize = 4;

/// Returns everything that a file can contain if it held `synced`, and the power fails after
/// `appended` was written to its end.
pub fn after_power_failure(synced: &[u8], appended: &[u8]) -> BTreeSet<Vec<u8>> {
    todo!("after_power_failure: which sectors does the write touch?")
}
