//! A simulated disk, which distinguishes between written data and durable (synced) data.
//!
//! A running node can read everything that it has written. A crash may lose all unsynced writes,
//! only the last write, or a part of the last write. Synced data survives every crash, except one
//! with [`WriteFate::Forgotten`].

use raft_kernel::{
    AppendWork, ConfState, Entries, HardState, Index, MemoryStorage, Snapshot, Storage,
};

use crate::plan::{Moment, WriteFate};

/// The contents of a write.
#[derive(Clone, Debug)]
struct Record {
    snapshot: Option<Snapshot>,
    entries: Entries,
    hard_state: Option<HardState>,
}

impl Record {
    fn of(work: &AppendWork) -> Self {
        Record {
            snapshot: work.snapshot.as_deref().cloned(),
            entries: work.entries.clone(),
            hard_state: work.hard_state,
        }
    }

    fn write_to(&self, storage: &MemoryStorage) -> Result<(), String> {
        let refused = |error| format!("the storage refuses a write: {error}");
        if let Some(snapshot) = self.snapshot.clone() {
            storage.apply_snapshot(snapshot).map_err(refused)?;
        }
        storage.append(&self.entries).map_err(refused)?;
        if let Some(hard_state) = self.hard_state {
            storage.set_hard_state(hard_state);
        }
        Ok(())
    }
}

pub(super) struct Disk {
    /// All data that was written, which is what the node reads.
    pub(super) written: MemoryStorage,
    /// The data that survives a crash.
    synced: MemoryStorage,
    /// The writes since the last sync.
    unsynced: Vec<Record>,
    /// The time until which the disk completes no write that must be synced.
    pub(super) hangs_until: Moment,
}

/// The part of a torn write that is on the disk.
pub(super) struct Left {
    pub(super) snapshot: bool,
    pub(super) entries: usize,
}

impl Disk {
    /// Returns the first and the last index of the log, including unsynced entries.
    pub(super) fn extent(&self) -> (Index, Index) {
        let log = &self.written;
        let (first, last) = (log.first_index(), log.last_index());
        (first.unwrap_or(1), last.unwrap_or(0))
    }

    pub(super) fn empty() -> Self {
        Disk {
            written: MemoryStorage::new(),
            synced: MemoryStorage::new(),
            unsynced: Vec::new(),
            hangs_until: 0,
        }
    }

    /// Creates the disk of a founding member.
    pub(super) fn founded(snapshot: &Snapshot) -> Self {
        let promises = HardState {
            term: snapshot.term,
            vote: None,
            commit: snapshot.index,
        };
        let disk = Disk {
            written: MemoryStorage::from_snapshot(snapshot.clone()),
            synced: MemoryStorage::from_snapshot(snapshot.clone()),
            unsynced: Vec::new(),
            hangs_until: 0,
        };
        disk.written.set_hard_state(promises);
        disk.synced.set_hard_state(promises);
        disk
    }

    pub(super) fn hangs(&self, now: Moment) -> bool {
        now < self.hangs_until
    }

    /// Returns the durable hard state.
    pub(super) fn promises(&self) -> HardState {
        self.synced.hard_state()
    }

    pub(super) fn snapshot(&self) -> Snapshot {
        self.synced.snapshot().unwrap_or_default()
    }

    /// Writes data. If `work.must_sync` is set, this write and all earlier writes become durable.
    pub(super) fn write(&mut self, work: &AppendWork) -> Result<(), String> {
        let record = Record::of(work);
        record.write_to(&self.written)?;
        if !work.must_sync {
            if work.hard_state.is_some() || !work.entries.is_empty() {
                self.unsynced.push(record);
            }
            return Ok(());
        }
        for record in self.unsynced.drain(..) {
            record.write_to(&self.synced)?;
        }
        record.write_to(&self.synced)
    }

    /// Returns the first index of the log.
    pub(super) fn first_index(&self) -> Index {
        self.written.first_index().unwrap_or(1)
    }

    /// Returns the last durable index of the log.
    pub(super) fn last_index(&self) -> Index {
        self.synced.last_index().unwrap_or(0)
    }

    /// Returns the written entries that a crash may remove.
    pub(super) fn unsynced_entries(&self) -> impl Iterator<Item = &Entries> {
        self.unsynced.iter().map(|record| &record.entries)
    }

    /// Removes the data that does not survive a crash. `under_way` is the write in progress. A part
    /// of that write may survive.
    pub(super) fn crash(
        &mut self,
        under_way: Option<&AppendWork>,
        fate: WriteFate,
    ) -> Result<Left, String> {
        let mut left = Left {
            snapshot: false,
            entries: 0,
        };
        let record = under_way.and_then(|work| match fate {
            WriteFate::Lost | WriteFate::Forgotten(_) => None,
            WriteFate::Whole => Some(Record::of(work)),
            WriteFate::WithoutHardState => Some(Record {
                hard_state: None,
                ..Record::of(work)
            }),
            WriteFate::Torn(records) => Some(torn(work, usize::from(records))),
        });
        if let Some(record) = record {
            // The write in progress has reached the disk, at least in part. A log is written in
            // order, so all earlier writes are complete.
            for before in self.unsynced.drain(..) {
                before.write_to(&self.synced)?;
            }
            record.write_to(&self.synced)?;
            left.snapshot = record.snapshot.is_some();
            left.entries = record.entries.len();
        }
        self.unsynced.clear();
        if let WriteFate::Forgotten(entries) = fate {
            self.synced = copy_without_last(&self.synced, Index::from(entries))?;
        }
        self.written = copy_without_last(&self.synced, 0)?;
        Ok(left)
    }

    /// Creates a snapshot of a state machine at `index`, and removes the entries up to `index` from
    /// the log, except for the last `keep` of them. Returns `false` if no new snapshot was created.
    pub(super) fn compact(
        &mut self,
        index: Index,
        conf_state: &ConfState,
        data: &raft_kernel::Bytes,
        keep: u64,
    ) -> bool {
        let made = |storage: &MemoryStorage| {
            let made = storage.create_snapshot(index, conf_state.clone(), data.clone());
            if made.is_ok() {
                // This fails if the log is already short enough.
                let _ = storage.compact(index.saturating_sub(keep));
            }
            made.is_ok()
        };
        made(&self.synced) && made(&self.written)
    }
}

/// Returns the first `records` parts of a write. The snapshot, each entry and the hard state count
/// as one part each.
fn torn(work: &AppendWork, records: usize) -> Record {
    let whole = Record::of(work);
    let snapshots = usize::from(whole.snapshot.is_some());
    let entries = records.saturating_sub(snapshots).min(whole.entries.len());
    let all = snapshots + whole.entries.len();
    Record {
        snapshot: whole
            .snapshot
            .filter(|_| records >= snapshots && records > 0),
        entries: whole.entries.slice(0..entries),
        hard_state: whole.hard_state.filter(|_| records > all),
    }
}

/// Copies a storage, but omits the last `forgotten` entries of its log. Entries in the snapshot are
/// not removed.
fn copy_without_last(from: &MemoryStorage, forgotten: Index) -> Result<MemoryStorage, String> {
    let failed = |error| format!("the disk cannot be read: {error}");
    let first = from.first_index().map_err(failed)?;
    let last = from.last_index().map_err(failed)?;
    let snapshot = from.snapshot().map_err(failed)?;
    let last = last.saturating_sub(forgotten).max(snapshot.index).min(last);
    let begins_after = Snapshot {
        index: first - 1,
        term: from.term(first - 1).map_err(failed)?,
        ..Snapshot::default()
    };
    let copy = if snapshot.index < first {
        MemoryStorage::from_snapshot(snapshot.clone())
    } else {
        MemoryStorage::from_snapshot(begins_after)
    };
    let entries = from.entries(first..last + 1, u64::MAX).map_err(failed)?;
    copy.append(&entries).map_err(failed)?;
    if snapshot.index >= first {
        copy.create_snapshot(snapshot.index, snapshot.conf_state, snapshot.data)
            .map_err(failed)?;
    }
    copy.set_hard_state(from.hard_state());
    Ok(copy)
}
