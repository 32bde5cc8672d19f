//! Bounds the disk space that a store takes once it is restored from a snapshot.
//!
//! The length of the snapshot says little about that. A value is stored once, but a key up to three
//! times, and the database rounds large rows up.

use std::io;

use raft_node::Image;

use crate::api::KeyValue;
use crate::changes::record::PUT_HEADER;
use crate::storage::tables::pieces;
use crate::stream;

/// The size of the database's smallest page, in bytes.
const PAGE: u64 = 4096;

/// What a row takes besides its key and value, in bytes: in the table of changes, and in an index.
const CHANGE_HEADER: u64 = 56;
const INDEX_HEADER: u64 = 20;

/// The size of a typical [summary](crate::storage::summary) with a lease, in bytes.
const SUMMARY: u64 = 16;

/// Covers the empty tables, and the database's own data.
const EMPTY: u64 = 2 << 20;

/// Returns the disk space that restoring `image` takes, in bytes. It errs on the high side.
pub(crate) fn of(image: Image) -> io::Result<u64> {
    let (mut total, mut plain, mut dense) = (0, Changes::default(), Changes::default());
    let head = stream::split(image, |change| {
        let key = change.kv.key.len() as u64;
        let indexes = if change.kv.lease == 0 { 1 } else { 2 };
        total += in_leaf(SUMMARY) + indexes * in_index(INDEX_HEADER + key);
        plain.add(&change.kv, 0);
        dense.add_in_pieces(&change.kv);
        Ok(())
    })?;
    // An image does not say which format the follower will use.
    total += plain.bytes.max(dense.bytes);
    total += head.leases.len() as u64 * in_leaf(INDEX_HEADER);
    for (name, value) in &head.extras {
        // The first save writes the records again.
        total += 2 * in_leaf(INDEX_HEADER + (name.len() + value.len()) as u64);
    }
    // Add the branches above the changes, and the checksums.
    Ok(EMPTY + total + total / 32)
}

/// The space that the changes take in one of the file's formats.
#[derive(Default)]
struct Changes {
    bytes: u64,
    follows_large: bool,
}

impl Changes {
    /// Adds a row that lacks `moved` bytes of its value.
    fn add(&mut self, kv: &KeyValue, moved: usize) {
        let row = CHANGE_HEADER + (kv.key.len() + kv.value.len() - moved) as u64;
        self.bytes += in_leaf(row);
        // A small row between two large ones may have a page to itself.
        if self.follows_large && !is_large(row) {
            self.bytes += PAGE;
        }
        self.follows_large = is_large(row);
    }

    fn add_in_pieces(&mut self, kv: &KeyValue) {
        let (value_start, mut moved) = (PUT_HEADER + kv.key.len(), 0);
        for piece in pieces::lengths(value_start + kv.value.len(), value_start) {
            self.bytes += in_leaf(piece as u64);
            moved += piece;
        }
        self.add(kv, moved);
    }
}

fn is_large(row: u64) -> bool {
    row > PAGE / 2
}

/// A leaf may be half empty. A large row may have its own, whose size is a power of two.
fn in_leaf(row: u64) -> u64 {
    if is_large(row) {
        row.next_power_of_two().max(PAGE)
    } else {
        2 * row
    }
}

/// Branches repeat the keys, and the longer those are, the more branches it takes.
fn in_index(row: u64) -> u64 {
    // Keys arrive in any order, so a split can leave even a medium row alone in its leaf.
    let leaf = in_leaf(row).max(if row > PAGE / 4 { PAGE } else { 0 });
    leaf + leaf * row.min(PAGE / 2) / (PAGE / 4)
}
