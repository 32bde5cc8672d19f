//! Repairs a file in which an older program has cleaned up after a compaction.
//!
//! In a history from etcd, one revision can change a key twice. Programs up to cluster version 3
//! confuse the two changes, and leave a put in the file that the index does not know. That put is
//! either garbage, or the value of its key at the compacted revision.

use std::io;

use redb::ReadableTable;

use crate::api::Revision;
use crate::changes::record;
use crate::storage::file::failed;
use crate::storage::tables::{META, PAST, Saved, Tables, put_cleaned};

/// Indexes the lost puts that reads still need, and makes cleaning return to the others. Reads only
/// the changes that an older program has cleaned since the last repair.
pub(crate) fn repair(saved: &Saved) -> io::Result<()> {
    let (file, tables) = (&saved.file, saved.tables()?);
    let verified = file.number("verified")?;
    if verified == Some(saved.cleaned) {
        return Ok(());
    }
    let compacted = file.number("compacted")?.unwrap_or(0);
    let txn = file.begin_write()?;
    let mut past = txn.open_table(PAST).map_err(failed)?;
    let mut cleaned = saved.cleaned;
    let suspect = (verified.unwrap_or(0), 0)..=(compacted.min(saved.indexed), u32::MAX);
    for entry in tables.changes.range(suspect).map_err(failed)? {
        let (place, record) = entry.map_err(failed)?;
        let (place, (key, is_put)) = (place.value(), record::peek(record.value())?);
        if tables.find(key, place.0)? == Some(place) {
            continue;
        }
        cleaned = cleaned.min(place.0);
        if let Some(next) = tables.first_revision_from(key, place.0)?
            && is_put
            && next > compacted
            && existed_before(tables, key, next)?
        {
            past.insert((key, place.0), place.1).map_err(failed)?;
        }
    }
    drop(past);
    put_cleaned(&mut txn.open_table(META).map_err(failed)?, cleaned)?;
    txn.commit().map_err(failed)
}

/// Whether the first change to `key` in `revision` has overwritten or deleted a value.
fn existed_before(tables: &Tables, key: &[u8], revision: Revision) -> io::Result<bool> {
    let changes = tables.changes.range((revision, 0)..=(revision, u32::MAX));
    for entry in changes.map_err(failed)? {
        let (place, record) = entry.map_err(failed)?;
        if record::peek(record.value())?.0 == key {
            let change = tables.decode(place.value(), record.value())?;
            return Ok(change.is_delete || change.kv.version > 1);
        }
    }
    Ok(false)
}
