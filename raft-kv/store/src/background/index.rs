//! Writes the index, which consists of the tables that find changes by key. This happens in the
//! background. Layers that are in the file are collected in a [run](crate::changes::run), and the run is
//! indexed when it is full.
//!
//! Readers keep using a run until it is completely indexed. If a crash interrupts the indexing, the
//! store builds the run again, and indexes it from the beginning. So it must be harmless to write
//! part of the index twice.

use std::io;
use std::ops::Bound;
use std::sync::Arc;
use std::sync::atomic::Ordering;

use redb::{ReadableTable, WriteTransaction};

use crate::api::Revision;
use crate::changes::run::{Entry, Run, Versions};
use crate::locks::read;
use crate::reader::Shared;
use crate::state::{SharedLayer, State};
use crate::storage::file::failed;
use crate::storage::garbage::{horizon, is_garbage};
use crate::storage::summary;
use crate::storage::tables::{ATTACHED, CURRENT, LEASES, META, PAST, number, put_number};

/// The maximum number of keys that one database transaction indexes. The limit keeps the
/// transaction short, because a save has to wait for it to end.
const STEP: usize = 5_000;

/// The number of keys in a step when the disk is almost full. A step needs room for a copy of each
/// page that it changes.
const SMALL_STEP: usize = 100;

/// The oldest run is being indexed, and this is the last key written so far.
pub(crate) struct Indexing(Vec<u8>);

/// Moves the oldest layer to a run, if it is complete and its changes are among those `written` to
/// the file. Returns that layer.
pub(crate) fn retire_layer(
    progress: Option<&Indexing>,
    written: Revision,
    shared: &Shared,
) -> Option<SharedLayer> {
    let view = shared.view();
    let state = view.state;
    let [layer, _, ..] = &state.layers[..] else {
        return None;
    };
    if read(layer).end() > Some(written) {
        return None;
    }
    let (mut runs, run) = (state.runs.to_vec(), Run::of(&read(layer)));
    let is_last_begun = progress.is_some() && runs.len() == 1;
    // A run is indexed only once it is saved. If the one that a compaction needs took later changes,
    // it would wait for another save, which an idle store never makes.
    let is_needed = |run: &Run| view.compacted.is_some_and(|at| run.has_revision(at));
    let has_room = |last: &Run| !last.is_full(state.memory()) && !run.is_full(state.memory());
    match runs.last_mut() {
        Some(last) if !is_last_begun && !is_needed(last) && has_room(last) => {
            *last = Arc::new(last.merge(&run));
        }
        _ => runs.push(Arc::new(run)),
    }
    // Commands may have begun new layers meanwhile.
    shared.change_state(|state| State {
        saved: state.saved.clone(),
        runs: runs.into(),
        layers: state.layers[1..].to_vec(),
    });
    Some(layer.clone())
}

/// Writes the next part of the index. Returns whether it wrote anything.
pub(crate) fn step(progress: &mut Option<Indexing>, shared: &Shared) -> io::Result<bool> {
    let view = shared.view();
    let state = view.state;
    let Some((run, end)) = state.runs.first().and_then(|it| Some((it, it.end()?))) else {
        return Ok(false);
    };
    // Compacted changes can be deleted only after they are indexed.
    let is_compacted = view.compacted > Some(state.saved.indexed);
    if !is_compacted && state.runs.len() == 1 && !run.is_full(state.memory()) {
        return Ok(false);
    }
    let file = &state.saved.file;
    if file.number("revision")?.unwrap_or(1) < end {
        // The changes themselves must be saved first.
        return Ok(false);
    }
    let saved_compaction = file.number("compacted")?;
    if view.compacted > saved_compaction && saved_compaction <= Some(state.saved.indexed) {
        // Only a saved compaction lets the index omit changes, so wait for the save. An earlier
        // compaction that needs this run does not wait.
        return Ok(false);
    }
    let may_omit = shared.may_omit_compacted.load(Ordering::SeqCst);
    let horizon = if may_omit { horizon(file)? } else { 0 };
    let txn = file.begin_write()?;
    let mut meta = txn.open_table(META).map_err(failed)?;
    let from = progress.as_ref().map(|Indexing(key)| &key[..]);
    let rest = run.versions_from(from.map_or(Bound::Unbounded, Bound::Excluded));
    let count = if file.disk.is_tight() {
        SMALL_STEP
    } else {
        file.memory.step(STEP)
    };
    let keys = rest.clone().take(count);
    write_attached(&txn, keys.clone())?;
    write_index(&txn, keys, horizon)?;
    let last = rest.skip(count - 1).map(|(key, _)| key.to_vec()).next();
    // `reached` is an upper bound for the revisions in the index, so it must not decrease.
    let reached = number(&meta, "reached")?.unwrap_or(1).max(end);
    put_number(&mut meta, "reached", reached)?;
    if last.is_none() {
        summary::write(&txn, run)?;
        let bytes = number(&meta, "bytes")?.unwrap_or(0);
        let added = Revision::try_from(run.bytes).unwrap_or(Revision::MAX);
        put_number(&mut meta, "bytes", bytes.saturating_add(added))?;
        put_number(&mut meta, "indexed", end)?;
    }
    drop(meta);
    txn.commit().map_err(failed)?;
    shared.refresh()?;
    *progress = last.map(Indexing);
    Ok(true)
}

/// Indexes the changes to each key. The keys are sorted, so many of them share a B-tree page,
/// which is then written only once.
///
/// Omits the overwritten changes that are garbage at `horizon`. Indexing them would grow the file
/// just before cleaning deletes them.
pub(crate) fn write_index<'a>(
    txn: &WriteTransaction,
    keys: impl Iterator<Item = Versions<'a>>,
    horizon: Revision,
) -> io::Result<()> {
    let mut current = txn.open_table(CURRENT).map_err(failed)?;
    let mut past = txn.open_table(PAST).map_err(failed)?;
    for (key, versions) in keys {
        let Some(last) = versions.last() else {
            continue;
        };
        let replaced = if last.is_delete {
            current.remove(key)
        } else {
            current.insert(key, last.place())
        };
        let replaced = replaced.map_err(failed)?.map(|place| place.value());
        let mut add = |(revision, position)| {
            let inserted = past.insert((key, revision), position);
            inserted.map(drop).map_err(failed)
        };
        if let Some(place) = replaced.filter(|place| *place != last.place()) {
            add(place)?;
        }
        for pair in versions.windows(2) {
            // Until cleaning has deleted the earlier puts, a deletion is in effect too: it hides them.
            if !is_garbage(pair[0].place(), horizon, || Ok(pair[1].revision > horizon))? {
                add(pair[0].place())?;
            }
        }
        if last.is_delete {
            add(last.place())?;
        }
    }
    Ok(())
}

/// Records which keys are attached to the leases that still exist.
pub(crate) fn write_attached<'a>(
    txn: &WriteTransaction,
    keys: impl Iterator<Item = Versions<'a>>,
) -> io::Result<()> {
    let mut attached = txn.open_table(ATTACHED).map_err(failed)?;
    let leases = txn.open_table(LEASES).map_err(failed)?;
    for (key, versions) in keys {
        let lease = versions.last().map_or(0, |last| last.lease);
        for Entry { old_lease, .. } in versions {
            if *old_lease != 0 && *old_lease != lease {
                attached.remove((*old_lease, key)).map_err(failed)?;
            }
        }
        if lease != 0 && leases.get(lease).map_err(failed)?.is_some() {
            attached.insert((lease, key), ()).map_err(failed)?;
        }
    }
    Ok(())
}

#[cfg(test)]
mod tests {
    use redb::ReadableTableMetadata;

    use super::*;
    use crate::Store;
    use crate::api::{Command, Delete, Keys, Put};

    /// The number of attachments in the file.
    fn attached(store: &Store) -> u64 {
        let txn = store.file.begin_read();
        let table = txn.expect("the store is in memory").open_table(ATTACHED);
        let length = table.expect("every store has this table").len();
        length.expect("the store is in memory")
    }

    fn apply(store: &mut Store, command: Command) {
        let outcome = store.apply(command);
        assert!(outcome.result.is_ok(), "{outcome:?}");
    }

    /// Writes the index of all changes so far.
    async fn write_index(store: &mut Store) {
        let revision = store.revision();
        apply(store, Command::Compact(revision));
        store.save(b"").expect("the store is in memory");
        let mut freed = store.reader().freed();
        let freed = freed.wait_for(|freed| *freed >= revision).await;
        freed.expect("the store is open");
    }

    fn put(key: &str, lease: i64) -> Command {
        Command::Put(Put {
            key: key.to_owned().into(),
            lease,
            ..Put::default()
        })
    }

    #[tokio::test]
    async fn indexing_waits_until_a_compaction_is_saved() {
        let mut store = Store::in_memory();
        for _ in 0..10 {
            apply(&mut store, put("a", 0));
        }
        store.save(b"").expect("the store is in memory");
        let revision = store.revision();
        apply(&mut store, Command::Compact(revision));
        store.commit().expect("the store is in memory");
        // The background thread may run at this point, between the commit and the save.
        {
            let written = store.shared.written();
            while retire_layer(None, *written, &store.shared).is_some() {}
            while step(&mut None, &store.shared).expect("the store is in memory") {}
        }
        assert_eq!(store.shared.state().saved.indexed, 1);
        store.save(b"").expect("the store is in memory");
        let mut freed = store.reader().freed();
        let freed = freed.wait_for(|freed| *freed >= revision).await;
        freed.expect("the store is open");
    }

    #[test]
    fn a_saved_compaction_does_not_wait_for_later_changes_to_be_saved() -> io::Result<()> {
        let mut store = Store::in_memory();
        // The background thread gets its turn only after another layer has filled up.
        store.worker.pause();
        apply(&mut store, put("a", 0));
        apply(&mut store, Command::Compact(2));
        store.commit()?;
        store.write_durably(b"")?;
        let large = Put {
            key: "b".into(),
            value: vec![0; store.file.memory.layer_bytes].into(),
            ..Put::default()
        };
        apply(&mut store, Command::Put(large));
        store.commit()?;
        let mut written = store.shared.written();
        crate::background::flush::flush_early(&mut written, &store.shared)?;
        while retire_layer(None, *written, &store.shared).is_some() {}
        while step(&mut None, &store.shared)? {}
        assert_eq!(store.shared.state().saved.indexed, 2);
        Ok(())
    }

    #[tokio::test]
    async fn keys_that_lose_their_lease_leave_nothing_behind() {
        let mut store = Store::in_memory();
        apply(&mut store, Command::Grant(1, 60));
        apply(&mut store, Command::Grant(2, 60));
        for key in ["kept", "overwritten", "moved", "deleted"] {
            apply(&mut store, put(key, 1));
        }
        write_index(&mut store).await;
        assert_eq!(attached(&store), 4);
        apply(&mut store, put("overwritten", 0));
        apply(&mut store, put("moved", 2));
        let keys = Keys::one("deleted");
        let delete = Delete {
            keys,
            prev_kv: false,
        };
        apply(&mut store, Command::Delete(delete));
        write_index(&mut store).await;
        // Only `kept` and `moved` are still attached.
        assert_eq!(attached(&store), 2);
    }

    #[tokio::test]
    async fn a_snapshot_with_old_attachments_leaves_nothing_behind() {
        let mut store = Store::in_memory();
        apply(&mut store, Command::Grant(1, 60));
        apply(&mut store, put("a", 1));
        store.commit().expect("the store is in memory");
        // Make so many changes that restoring the snapshot takes more than one chunk.
        for _ in 0..crate::store::snapshot::CHUNK {
            apply(&mut store, put("b", 0));
        }
        apply(&mut store, put("a", 0));
        store.commit().expect("the store is in memory");
        let mut snapshot = Vec::new();
        let image = raft_node::Machine::image(&store).expect("the store is in memory");
        image(&mut snapshot).expect("the store is in memory");
        let restored = Store::in_memory().restore_over(&mut &snapshot[..]);
        assert_eq!(attached(&restored.expect("the snapshot is complete")), 0);
    }
}
