//! Frees the space of compacted changes, a little at a time and in the background.

use std::collections::BTreeMap;
use std::io;
use std::sync::atomic::Ordering::Relaxed;

use redb::ReadableTable;

use crate::api::Revision;
use crate::background::Step;
use crate::file::{File, failed};
use crate::layer::Place;
use crate::reader::Shared;
use crate::tables::{CHANGES, CURRENT, META, PAST, SUMMARIES, number, put_number};
use crate::{record, summary};

/// The maximum number of changes that one database transaction examines. The limit keeps the
/// transaction short, because a save has to wait for it to end.
const MAX_STEP: usize = 2_000;

/// A transaction also ends once it has examined this many bytes.
const MAX_STEP_BYTES: usize = 32 << 20;

/// The number of changes that a transaction may always delete.
const MIN_STEP: usize = 32;

/// A cleanup in progress. It covers the changes up to revision `to`, and resumes at `next`.
#[derive(Clone, Copy)]
pub(crate) struct Cleaning {
    to: Revision,
    next: Place,
    /// The number of changes that the next step may delete.
    count: usize,
}

/// How many bytes a step should write. A step writes copies of the pages that it changes, and the
/// originals become free only later. So this decides how much cleaning can grow the file.
fn allowance(file: &File) -> io::Result<u64> {
    let share = if file.disk.is_tight() {
        0
    } else {
        file.size()? / 32
    };
    Ok(share.clamp(256 << 10, 16 << 20))
}

/// Deletes some more of the changes that compactions have discarded.
pub(crate) fn step(progress: &mut Option<Cleaning>, shared: &Shared) -> io::Result<Step> {
    let file = shared.file();
    let compacted = file.number("compacted")?.unwrap_or(0);
    let wanted = compacted.min(file.number("indexed")?.unwrap_or(1));
    let cleaned = file.number("cleaned")?.unwrap_or(0);
    let cleaning = progress.unwrap_or(Cleaning {
        to: file.images.lowest().map_or(wanted, |kept| kept.min(wanted)),
        next: (cleaned, 0),
        count: MIN_STEP,
    });
    if cleaning.to <= cleaned {
        // Nobody has to wait for an image, which may take hours.
        shared.set_freed(wanted);
        return Ok(if wanted > cleaned {
            Step::Postponed
        } else {
            Step::Idle
        });
    }
    // The database reuses no page that was freed after its oldest reader began. While that reader
    // lasts, every step would take new space.
    let (allowance, total) = (allowance(&file)?, file.bytes_cleaned.load(Relaxed));
    if total - file.readers.lowest().unwrap_or(total) > allowance {
        return Ok(Step::Postponed);
    }
    let before = file.disk.bytes_written();
    let (deleted, next) = delete_outdated(&file, cleaning)?;
    let written = file.disk.bytes_written() - before;
    file.bytes_cleaned.fetch_add(written, Relaxed);
    shared.refresh()?;
    // Aim for the allowance, but speed up gradually.
    let count = deleted as u64 * allowance / written.max(allowance / 2);
    let count = usize::try_from(count).unwrap_or(MAX_STEP);
    *progress = next.map(|next| Cleaning {
        next,
        count: count.clamp(MIN_STEP, MAX_STEP),
        ..cleaning
    });
    if next.is_none() {
        shared.set_freed(cleaning.to);
    }
    Ok(Step::Worked)
}

/// Examines the next changes at or before the compaction revision, and deletes earlier changes to
/// the same keys. Returns how many it has deleted, and where to resume unless the cleanup is
/// complete.
fn delete_outdated(file: &File, cleaning: Cleaning) -> io::Result<(usize, Option<Place>)> {
    let Cleaning { to, next, count } = cleaning;
    let txn = file.begin_write()?;
    let mut meta = txn.open_table(META).map_err(failed)?;
    let mut changes = txn.open_table(CHANGES).map_err(failed)?;
    let mut past = txn.open_table(PAST).map_err(failed)?;
    let current = txn.open_table(CURRENT).map_err(failed)?;
    let mut summaries = txn.open_table(SUMMARIES).map_err(failed)?;
    let (mut unneeded, mut bytes_read, mut resume) = (BTreeMap::new(), 0, None);
    let rest = changes.range(next..=(to, u32::MAX)).map_err(failed)?;
    for (examined, change) in rest.enumerate() {
        let (place, bytes) = change.map_err(failed)?;
        let (place, bytes) = (place.value(), bytes.value());
        if examined == MAX_STEP || bytes_read >= MAX_STEP_BYTES || unneeded.len() >= count {
            resume = Some(place);
            break;
        }
        bytes_read += bytes.len();
        let (key, kv) = record::decode(bytes, place.0)?;
        // The index omits a change that was already compacted when its layer was indexed.
        let newest = current.get(&key[..]).map_err(failed)?;
        if newest.is_none_or(|newest| newest.value() != place)
            && past.get((&key[..], place.0)).map_err(failed)?.is_none()
        {
            unneeded.insert(place, key);
            continue;
        }
        // Once compaction has reached a change, no read can see the earlier changes to the same key.
        let older = (&key[..], Revision::MIN)..(&key[..], place.0);
        for version in past.range(older).map_err(failed)?.rev() {
            let (version, position) = version.map_err(failed)?;
            let older = (version.value().1, position.value());
            if unneeded.insert(older, key.clone()).is_some() {
                break;
            }
        }
        // If the change is a deletion, remove it too, unless it is in the revision `to` itself:
        // watchers may still ask for the changes of that revision.
        if kv.is_none() && place.0 < to {
            unneeded.insert(place, key);
        }
    }
    let mut freed = 0;
    for (place, key) in &unneeded {
        past.remove((&key[..], place.0)).map_err(failed)?;
        let removed = changes.remove(place).map_err(failed)?;
        freed += removed.map_or(0, |bytes| record::size(bytes.value()));
        summary::remove(&mut summaries, *place)?;
    }
    drop((changes, current, past, summaries));
    let bytes = number(&meta, "bytes")?.unwrap_or(0);
    let freed = Revision::try_from(freed).unwrap_or(Revision::MAX);
    put_number(&mut meta, "bytes", bytes.saturating_sub(freed))?;
    if resume.is_none() {
        put_number(&mut meta, "cleaned", to)?;
    }
    drop(meta);
    txn.commit().map_err(failed)?;
    Ok((unneeded.len(), resume))
}
