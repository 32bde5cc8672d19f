//! The reserve: a file that holds disk space back, so that a node on a full disk can still start
//! and apply the commands that shrink its state.
//!
//! A running node takes most of the reserve when a required write finds the disk full. The rest is
//! left for the next start.

use std::io;
use std::path::Path;

use super::{DataFile, Directory, RealDirectory};

pub(crate) const NAME: &str = "reserve";

/// The size of the reserve in bytes.
const SIZE: u64 = 16 << 20;

/// The part of the reserve that only a start may take, in bytes.
const FOR_START: u64 = 4 << 20;

/// A start takes the reserve if fewer bytes than this are free.
const LOW: u64 = 8 << 20;

/// The reserve is created or refilled only while this many bytes are free, so that it never takes
/// space that the node is about to need.
const PLENTY: u64 = 128 << 20;

/// Frees 12 MiB of the disk space that the node in `directory` holds back. Returns `false` if the
/// space was already freed, or if the node has no reserve.
///
/// A node has a reserve if its state machine [keeps its own state](crate::Machine::save). Call this
/// function if work that would shrink that state lacks the space to run. The node refills the
/// reserve once 128 MiB are free.
pub fn release_reserve(directory: &Path) -> bool {
    release(&RealDirectory::existing(directory))
}

/// Frees the part of the reserve that a running node may take. Returns whether it freed anything.
pub(crate) fn release<D: Directory>(directory: &D) -> bool {
    let is_released = directory.open(NAME).is_ok_and(|file| {
        file.length().is_ok_and(|length| length > FOR_START) && file.set_length(FOR_START).is_ok()
    });
    if is_released {
        warn(directory);
    }
    is_released
}

/// Frees the whole reserve if the disk is too full for a start.
pub(crate) fn release_for_start<D: Directory>(directory: &D) {
    let is_low = directory.available_space().is_some_and(|free| free < LOW);
    if is_low && directory.remove(NAME).is_ok() {
        warn(directory);
    }
}

fn warn<D: Directory>(directory: &D) {
    tracing::warn!(
        "the disk is full, so the node now uses the space of {}. Free some space or delete data, \
         or the node will have to stop",
        directory.describe(NAME)
    );
}

/// Creates or refills the reserve if there is plenty of space. The error names the file.
pub(crate) fn refill<D: Directory>(directory: &D) -> io::Result<()> {
    let length = directory.open(NAME).and_then(|file| file.length());
    let has_room = || directory.available_space().is_some_and(|it| it >= PLENTY);
    if length.is_ok_and(|length| length == SIZE) || !has_room() {
        return Ok(());
    }
    // No sync is needed: if a crash loses the file, the next start creates it again.
    directory.create(NAME, SIZE).map(drop).map_err(|error| {
        let _ = directory.remove(NAME);
        super::named(directory, "create", NAME, &error)
    })
}

#[cfg(test)]
mod tests {
    use super::*;
    use crate::testing::SimulatedDirectory;

    #[test]
    fn the_reserve_is_released_in_two_steps_and_returns_when_there_is_room() -> io::Result<()> {
        let directory = SimulatedDirectory::new();
        directory.set_capacity(PLENTY);
        refill(&directory)?;
        release_for_start(&directory);
        assert_eq!(directory.available_space(), Some(PLENTY - SIZE));

        directory.set_capacity(SIZE);
        assert!(release(&directory) && !release(&directory));
        refill(&directory)?;
        assert_eq!(directory.available_space(), Some(SIZE - FOR_START));

        directory.set_capacity(FOR_START);
        release_for_start(&directory);
        assert_eq!(directory.available_space(), Some(FOR_START));

        directory.set_capacity(PLENTY);
        refill(&directory)?;
        assert_eq!(directory.available_space(), Some(PLENTY - SIZE));
        Ok(())
    }
}
