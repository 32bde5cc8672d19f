//! Removes compacted changes from the index, ahead of [cleaning](super::clean).
//!
//! Cleaning goes through the changes in the order of revisions, so it rewrites a page of the index
//! for almost every one. This pass goes through the index in its own order, and rewrites each page
//! once. It removes only what [indexing](super::index::write_index) may omit too, so it can stop
//! at any point.

use std::io;
use std::ops::Range;

use redb::ReadableTable;

use crate::api::Revision;
use crate::storage::file::failed;
use crate::storage::garbage::is_garbage;
use crate::storage::tables::{PAST, Saved};

/// The number of entries that one database transaction examines.
const STEP: usize = 5_000;

/// The key of an entry in [`PAST`].
pub(super) type Entry = (Vec<u8>, Revision);

/// Examines the entries that begin at `from`. Returns where to resume, unless they were the last.
///
/// A cleanup must have yet to visit all of `revisions`, whose end is its horizon. It finds earlier
/// changes only through the index, so their entries stay.
pub(super) fn step(
    saved: &Saved,
    revisions: Range<Revision>,
    from: &Entry,
) -> io::Result<Option<Entry>> {
    let (tables, horizon) = (saved.tables()?, revisions.end);
    let (mut garbage, mut next) = (Vec::new(), None);
    let entries = tables.past.range((&from.0[..], from.1)..);
    for (examined, entry) in entries.map_err(failed)?.enumerate() {
        let (entry, position) = entry.map_err(failed)?;
        let (key, revision) = entry.value();
        if examined == saved.file.memory.step(STEP) {
            next = Some((key.to_vec(), revision));
            break;
        }
        // A deletion is in effect too, because it hides the earlier puts.
        let is_in_effect = || {
            let later = tables.first_revision_from(key, revision + 1)?;
            Ok(later.is_none_or(|later| later > horizon))
        };
        if revisions.contains(&revision)
            && is_garbage((revision, position.value()), horizon, is_in_effect)?
        {
            garbage.push((key.to_vec(), revision));
        }
    }
    if !garbage.is_empty() {
        let txn = saved.file.begin_write()?;
        let mut past = txn.open_table(PAST).map_err(failed)?;
        for (key, revision) in &garbage {
            past.remove((&key[..], *revision)).map_err(failed)?;
        }
        drop(past);
        txn.commit().map_err(failed)?;
    }
    Ok(next)
}
