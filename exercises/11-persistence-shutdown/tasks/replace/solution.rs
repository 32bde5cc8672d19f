//! Replaces a file atomically: first makes its content durable, then its name.

use crate::disk::{Disk, Failed};

/// The name of the file.
pub const FILE: &str = "node";

/// The name of the file while it is being written.
const TEMPORARY: &str = "node.new";

/// Replaces the content of [`FILE`] with these bytes.
pub fn replace(disk: &mut Disk, bytes: &[u8]) -> Result<(), Failed> {
    // This truncates any temporary file left by an earlier crash.
    disk.create(TEMPORARY)?;
    disk.write(TEMPORARY, bytes)?;
    disk.sync(TEMPORARY)?;
    disk.rename(TEMPORARY, FILE)?;
    disk.sync_directory()
}
