//! Summaries: compact copies of what a put has to know about the key that it overwrites.
//!
//! A put needs the `create_revision`, the `version` and the `lease` of the key that it overwrites,
//! but not the old value. In a large store, reading these numbers from the table of changes means
//! waiting for the disk. A summary consists of five numbers and takes as little as 5 bytes, so
//! the summaries of millions of keys fit in the cache.
//!
//! A row of the table [`SUMMARIES`] is a block of up to [`BLOCK`] summaries, in the order of their
//! changes. The row's key is the [`Place`] of the block's last change, and stays the same if that
//! change's summary is removed. Each [`Summary`] is encoded with `postcard`, which needs one byte
//! for a small number.
//!
//! The table only repeats data from the changes, which are immutable. So a summary cannot be out of
//! date, and it is harmless if one is missing. This keeps the file compatible, in both directions,
//! with versions of the store that do not know this table. If such a version deletes a change, the
//! summary stays behind, unused, until a snapshot is restored.

use std::io;
use std::ops::Range;

use bytes::Bytes;
use redb::{AccessGuard, ReadableTable, Table, TableDefinition, WriteTransaction};

use crate::api::{KeyValue, LeaseId, Revision};
use crate::changes::layer::Place;
use crate::changes::record::damaged;
use crate::changes::run::{Entry, Run};
use crate::storage::file::failed;

/// Copies of the create revisions, versions and leases in `CHANGES`, packed to fit in the cache.
pub(crate) const SUMMARIES: TableDefinition<Place, &[u8]> = TableDefinition::new("summaries");

/// The maximum number of summaries in a row. Larger blocks take less space, but a search reads half
/// a block on average.
const BLOCK: usize = 64;

/// A block that is borrowed from the table.
type Block<'t> = AccessGuard<'t, &'static [u8]>;

/// The metadata of a key after a put. Revisions are stored as differences, which are usually small.
#[derive(serde::Serialize, serde::Deserialize)]
struct Summary {
    /// The revision in the row's key, minus the revision of this change.
    distance: Revision,
    position: u32,
    /// The key's `mod_revision`, minus its `create_revision`.
    age: Revision,
    version: i64,
    lease: LeaseId,
}

impl Summary {
    /// Removes the first summary from `block`, whose row has the key `last`. Returns the summary,
    /// and the place of its change.
    fn take(block: &mut &[u8], last: Place) -> io::Result<(Place, Summary)> {
        let summary: Summary;
        (summary, *block) = postcard::take_from_bytes(block).map_err(|_| damaged())?;
        let revision = last.0.wrapping_sub(summary.distance);
        Ok(((revision, summary.position), summary))
    }
}

/// Summarizes the last version of each key, unless it is a deletion. These changes must be newer
/// than all that were summarized before.
pub(crate) fn write(txn: &WriteTransaction, run: &Run) -> io::Result<()> {
    let last = run.versions().filter_map(|(_, versions)| versions.last());
    let mut puts: Vec<&Entry> = last.filter(|entry| !entry.is_delete).collect();
    puts.sort_unstable_by_key(|put| put.place());
    let mut table = txn.open_table(SUMMARIES).map_err(failed)?;
    for puts in puts.chunks(BLOCK) {
        let last = puts[puts.len() - 1].place();
        let mut block = Vec::new();
        for put in puts {
            let summary = Summary {
                distance: last.0.wrapping_sub(put.revision),
                position: put.position,
                age: put.revision.wrapping_sub(put.create_revision),
                version: put.version,
                lease: put.lease,
            };
            block = postcard::to_extend(&summary, block).map_err(io::Error::other)?;
        }
        table.insert(last, &block[..]).map_err(failed)?;
    }
    Ok(())
}

/// Returns the state of `key` after the change at `place`, with an empty value. Returns `None` if
/// that change has no summary.
pub(crate) fn find(
    table: &impl ReadableTable<Place, &'static [u8]>,
    key: &Bytes,
    place: Place,
) -> io::Result<Option<KeyValue>> {
    let Some((last, block)) = row(table, place)? else {
        return Ok(None);
    };
    let found = search(block.value(), last, place)?;
    Ok(found.map(|(summary, _)| KeyValue {
        key: key.clone(),
        create_revision: place.0.wrapping_sub(summary.age),
        mod_revision: place.0,
        version: summary.version,
        value: Bytes::new(),
        lease: summary.lease,
    }))
}

/// Deletes the summaries of the changes at `places`, which must be in ascending order.
pub(crate) fn remove(
    table: &mut Table<Place, &'static [u8]>,
    places: impl IntoIterator<Item = Place>,
) -> io::Result<()> {
    let mut places = places.into_iter().peekable();
    while let Some(&first) = places.peek() {
        let Some((last, block)) = row(table, first)? else {
            break;
        };
        let (mut kept, length) = (block.value().to_vec(), block.value().len());
        drop(block);
        while let Some(place) = places.next_if(|place| *place <= last) {
            if let Some((_, bytes)) = search(&kept, last, place)? {
                kept.drain(bytes);
            }
        }
        if kept.is_empty() {
            table.remove(last).map_err(failed)?;
        } else if kept.len() < length {
            table.insert(last, &kept[..]).map_err(failed)?;
        }
    }
    Ok(())
}

/// The only row that can contain the summary of the change at `place`: its key and its block.
fn row(
    table: &impl ReadableTable<Place, &'static [u8]>,
    place: Place,
) -> io::Result<Option<(Place, Block<'_>)>> {
    let row = table.range(place..).map_err(failed)?.next();
    let row = row.transpose().map_err(failed)?;
    Ok(row.map(|(last, block)| (last.value(), block)))
}

/// Searches `block`, whose row has the key `last`. Returns the summary of the change at `place`,
/// and the bytes of the block that encode it.
fn search(block: &[u8], last: Place, place: Place) -> io::Result<Option<(Summary, Range<usize>)>> {
    let mut rest = block;
    while !rest.is_empty() {
        let start = block.len() - rest.len();
        let (at, summary) = Summary::take(&mut rest, last)?;
        if at >= place {
            return Ok((at == place).then_some((summary, start..block.len() - rest.len())));
        }
    }
    Ok(None)
}

#[cfg(test)]
mod tests;
