//! Frees the space of compacted changes, a little at a time and in the background.

use std::collections::BTreeMap;
use std::io;
use std::sync::Arc;
use std::sync::atomic::Ordering::{Relaxed, SeqCst};

use redb::{ReadableTable, ReadableTableMetadata};

use crate::api::Revision;
use crate::background::{Step, prune};
use crate::changes::layer::Place;
use crate::changes::record;
use crate::reader::Shared;
use crate::storage::file::{File, failed};
use crate::storage::garbage::{horizon, is_garbage};
use crate::storage::summary::{self, SUMMARIES};
use crate::storage::tables::{
    CHANGES, META, PAST, PIECES, Saved, number, pieces, put_cleaned, put_number,
};

/// The maximum number of changes that one database transaction examines. The limit keeps the
/// transaction short, because a save has to wait for it to end.
const MAX_STEP: usize = 2_000;

/// A transaction also ends once it has examined this many bytes.
const MAX_STEP_BYTES: usize = 32 << 20;

/// The number of changes that a transaction may always delete.
const MIN_STEP: usize = 32;

/// Deleting a change from a random page of the index costs as much as examining this many entries.
const ENTRIES_PER_DELETION: u64 = 16;

/// A cleanup in progress. It covers the changes up to revision `to`, and resumes at `next`.
#[derive(Clone)]
pub(crate) struct Cleaning {
    to: Revision,
    next: Place,
    /// The number of changes that the next step may delete.
    count: usize,
    pruning: Pruning,
}

/// How far a cleanup has got with [`prune`].
#[derive(Clone)]
enum Pruning {
    /// So far, it has deleted this many changes, which is too few to pay for a pass over the index.
    After(u64),
    At(prune::Entry),
    Done,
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
    let cleaning = progress.clone().unwrap_or(Cleaning {
        to: horizon(&file)?.min(wanted),
        next: (cleaned, 0),
        count: MIN_STEP,
        pruning: Pruning::After(0),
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
    let to = cleaning.to;
    let may_prune = shared.may_omit_compacted.load(SeqCst) && !file.disk.is_tight();
    *progress = match &cleaning.pruning {
        Pruning::At(from) if may_prune => {
            let next = prune::step(&Saved::read(&file)?, cleaning.next.0 + 1..to, from)?;
            let pruning = next.map_or(Pruning::Done, Pruning::At);
            Some(Cleaning {
                pruning,
                ..cleaning
            })
        }
        _ => delete_next(&file, cleaning, allowance)?,
    };
    let written = file.disk.bytes_written() - before;
    file.bytes_cleaned.fetch_add(written, Relaxed);
    shared.refresh()?;
    if progress.is_none() {
        shared.set_freed(to);
    }
    Ok(Step::Worked)
}

/// Deletes the next changes. Returns what is left to do, unless the cleanup is complete.
fn delete_next(
    file: &Arc<File>,
    cleaning: Cleaning,
    allowance: u64,
) -> io::Result<Option<Cleaning>> {
    let (saved, before) = (Saved::read(file)?, file.disk.bytes_written());
    let (garbage, next) = find_garbage(&saved, &cleaning)?;
    let entries = saved.tables()?.past.len().map_err(failed)?;
    drop(saved);
    if garbage.is_empty()
        && let Some(next) = next
    {
        return Ok(Some(Cleaning { next, ..cleaning }));
    }
    delete(file, &garbage, next.is_none().then_some(cleaning.to))?;
    // Aim for the allowance, but speed up gradually.
    let (deleted, written) = (garbage.len() as u64, file.disk.bytes_written() - before);
    let count = usize::try_from(deleted * allowance / written.max(allowance / 2));
    let pruning = match cleaning.pruning {
        Pruning::After(earlier) if (earlier + deleted) * ENTRIES_PER_DELETION < entries => {
            Pruning::After(earlier + deleted)
        }
        Pruning::After(_) => Pruning::At(prune::Entry::default()),
        begun => begun,
    };
    Ok(next.map(|next| Cleaning {
        to: cleaning.to,
        next,
        count: count.unwrap_or(MAX_STEP).clamp(MIN_STEP, MAX_STEP),
        pruning,
    }))
}

/// Changes to delete, each with its key.
type Garbage = BTreeMap<Place, Vec<u8>>;

/// Examines the next changes. Also returns where to resume, unless the cleanup is complete.
fn find_garbage(saved: &Saved, cleaning: &Cleaning) -> io::Result<(Garbage, Option<Place>)> {
    let (to, next, count) = (cleaning.to, cleaning.next, cleaning.count);
    let (tables, max_step) = (saved.tables()?, saved.file.memory.step(MAX_STEP));
    let (mut garbage, mut bytes_read) = (Garbage::new(), 0);
    let rest = tables.changes.range(next..=(to, u32::MAX));
    for (examined, change) in rest.map_err(failed)?.enumerate() {
        let (place, bytes) = change.map_err(failed)?;
        let (place, bytes) = (place.value(), bytes.value());
        if examined == max_step || bytes_read >= MAX_STEP_BYTES || garbage.len() >= count {
            return Ok((garbage, Some(place)));
        }
        bytes_read += tables.stored_size(place, bytes)?;
        let (key, is_put) = record::peek(bytes)?;
        let is_in_effect = || Ok(is_put && tables.find(key, to)? == Some(place));
        if is_garbage(place, to, is_in_effect)? {
            garbage.insert(place, key.to_vec());
        }
        // This change ends the effect of the put that an earlier cleanup has kept.
        let older = (key, Revision::MIN)..(key, place.0);
        for version in tables.past.range(older).map_err(failed)?.rev() {
            let (version, position) = version.map_err(failed)?;
            let older = (version.value().1, position.value());
            if garbage.insert(older, key.to_vec()).is_some() {
                break;
            }
        }
    }
    Ok((garbage, None))
}

/// Deletes changes. If they are the last ones of a cleanup, `completed` is its revision.
fn delete(file: &File, garbage: &Garbage, completed: Option<Revision>) -> io::Result<()> {
    let txn = file.begin_write()?;
    let mut meta = txn.open_table(META).map_err(failed)?;
    let mut changes = txn.open_table(CHANGES).map_err(failed)?;
    let mut past = txn.open_table(PAST).map_err(failed)?;
    let mut summaries = txn.open_table(SUMMARIES).map_err(failed)?;
    let mut pieces = txn.open_table(PIECES).map_err(failed)?;
    let mut freed = 0;
    for (place, key) in garbage {
        // The entry may belong to another change in the same revision.
        let entry = (&key[..], place.0);
        if past.get(entry).map_err(failed)?.map(|it| it.value()) == Some(place.1) {
            past.remove(entry).map_err(failed)?;
        }
        if let Some(row) = changes.remove(place).map_err(failed)? {
            freed += record::size(row.value()) + pieces::remove(&mut pieces, *place, row.value())?;
        }
    }
    summary::remove(&mut summaries, garbage.keys().copied())?;
    drop((changes, pieces, past, summaries));
    let bytes = number(&meta, "bytes")?.unwrap_or(0);
    let freed = Revision::try_from(freed).unwrap_or(Revision::MAX);
    put_number(&mut meta, "bytes", bytes.saturating_sub(freed))?;
    if let Some(revision) = completed {
        put_cleaned(&mut meta, revision)?;
    }
    drop(meta);
    txn.commit().map_err(failed)
}
