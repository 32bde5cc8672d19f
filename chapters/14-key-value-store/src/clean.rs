//! Frees the space of compacted changes, a little at a time and in the background.

use std::io;
use std::sync::Arc;

use redb::ReadableTable;

use crate::api::Revision;
use crate::file::{CHANGES, META, PAST, SUMMARIES, Saved, failed, number, put_number};
use crate::layer::Place;
use crate::reader::Shared;
use crate::{record, summary};

/// The maximum number of changes that one database transaction examines. The limit keeps the
/// transaction short, because a save has to wait for it to end.
const STEP: usize = 2_000;

/// A cleanup in progress. It covers the changes up to revision `to`, and resumes at `next`.
pub(crate) struct Cleaning {
    to: Revision,
    next: Place,
}

/// Examines up to [`STEP`] more changes at or before the compaction revision, and deletes earlier
/// changes to the same keys. Returns whether there was anything to do.
pub(crate) fn step(progress: &mut Option<Cleaning>, shared: &Shared) -> io::Result<bool> {
    let saved = shared.view().state.saved;
    let compacted = saved.file.number("compacted")?.unwrap_or(0);
    let end = compacted.min(saved.file.number("indexed")?.unwrap_or(1));
    let cleaned = saved.file.number("cleaned")?.unwrap_or(0);
    let Cleaning { to, next } = progress.take().unwrap_or(Cleaning {
        to: end,
        next: (cleaned, 0),
    });
    if to <= cleaned {
        shared.set_freed(cleaned);
        return Ok(false);
    }
    let txn = saved.file.begin_write()?;
    let mut meta = txn.open_table(META).map_err(failed)?;
    let mut changes = txn.open_table(CHANGES).map_err(failed)?;
    let mut past = txn.open_table(PAST).map_err(failed)?;
    let mut summaries = txn.open_table(SUMMARIES).map_err(failed)?;
    let (mut found, mut unneeded, mut freed) = (Vec::new(), Vec::new(), 0);
    for change in changes
        .range(next..=(to, u32::MAX))
        .map_err(failed)?
        .take(STEP)
    {
        let (place, bytes) = change.map_err(failed)?;
        let (key, kv) = record::decode(bytes.value(), place.value().0)?;
        found.push((place.value(), key, kv.is_none()));
    }
    // ANCHOR: clean
    // Once compaction has reached a change, no read can see the earlier changes to the same key.
    for (place, key, is_delete) in &found {
        let older = (&key[..], Revision::MIN)..(&key[..], place.0);
        for version in past.range(older).map_err(failed)? {
            let (version, position) = version.map_err(failed)?;
            unneeded.push((key, (version.value().1, position.value())));
        }
        // If the change is a deletion, remove it too, unless it is in the revision `to` itself:
        // watchers may still ask for the changes of that revision.
        if *is_delete && place.0 < to {
            unneeded.push((key, *place));
        }
        for (key, place) in unneeded.drain(..) {
            past.remove((&key[..], place.0)).map_err(failed)?;
            let removed = changes.remove(place).map_err(failed)?;
            freed += removed.map_or(0, |bytes| record::size(bytes.value()));
            summary::remove(&mut summaries, place)?;
        }
    }
    // ANCHOR_END: clean
    drop((changes, past, summaries));
    let bytes = number(&meta, "bytes")?.unwrap_or(0);
    let freed = Revision::try_from(freed).unwrap_or(Revision::MAX);
    put_number(&mut meta, "bytes", bytes.saturating_sub(freed))?;
    let is_done = found.len() < STEP;
    if is_done {
        put_number(&mut meta, "cleaned", to)?;
    }
    drop(meta);
    txn.commit().map_err(failed)?;
    // The database reuses freed pages only when nobody is reading an older state. So switch the
    // readers to the new state.
    let saved = Arc::new(Saved::read(&saved.file)?);
    shared.change_state(|state| state.with_saved(saved, 0));
    if is_done {
        shared.set_freed(to);
    } else if let Some(((revision, position), ..)) = found.last() {
        let next = (*revision, position.saturating_add(1));
        *progress = Some(Cleaning { to, next });
    }
    Ok(true)
}
