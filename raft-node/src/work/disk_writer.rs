//! Makes data durable: several writes with one `fdatasync`.

use std::time::Instant;

use raft_kernel::{AppendWork, EntryId, HardState, Index};

use crate::alert::alert;
use crate::core::{LogLimit, Unneeded, referred};
use crate::store::{
    LogReader, LogStore, SnapshotInfo, SnapshotStore, Stable, StableStore, StoreError,
};
use crate::work::{SyncTimes, Upkeep};

/// Writes to the stores of a node.
pub(crate) struct DiskWriter<L, S, N> {
    log: L,
    stable: S,
    snapshots: N,
    saved: Stable,
    sync_times: SyncTimes,
    pub(super) upkeep: Upkeep,
    /// The current limit on the size of the log.
    pub(super) log_limit: LogLimit,
}

/// What the stores contain at startup.
pub(crate) struct Found {
    pub(crate) hard_state: HardState,
    pub(crate) source: Source,
}

/// The state from which the log continues.
#[derive(Debug, PartialEq, Eq)]
pub(crate) enum Source {
    /// The state before the first entry.
    Nothing,
    /// The state that the state machine has saved itself.
    Saved,
    Snapshot(SnapshotInfo),
}

impl<L: LogStore, S: StableStore, N: SnapshotStore> DiskWriter<L, S, N> {
    /// Opens the stores of an existing node and makes them consistent with each other. They may
    /// disagree if the node crashed after receiving a snapshot but before replacing its log.
    /// `machine` is the last entry covered by the state machine's own saved state, if any.
    pub(crate) fn open(
        log: L,
        stable: S,
        snapshots: N,
        saved: Stable,
        machine: Option<EntryId>,
    ) -> Result<(Self, Found), StoreError> {
        let mut disk_writer = DiskWriter {
            log,
            stable,
            snapshots,
            saved,
            sync_times: SyncTimes::default(),
            upkeep: Upkeep::default(),
            log_limit: LogLimit::default(),
        };
        let snapshot = disk_writer.snapshots.newest()?;
        let reader = disk_writer.log.reader();
        let before = reader.before_first();
        let is_in_log = |at: EntryId| reader.term(at.index) == Some(at.term);
        let fits = snapshot.as_ref().is_none_or(|it| is_in_log(last_of(it)));
        let snapshot_index = snapshot.as_ref().map_or(0, |snapshot| snapshot.index);
        let source = match (machine, snapshot) {
            // Prefer the state machine's own saved state, even if a snapshot is newer: applying the
            // entries in between is usually faster than restoring the snapshot.
            (Some(at), _) if is_in_log(at) && (fits || snapshot_index <= at.index) => Source::Saved,
            (machine, Some(snapshot)) if machine.is_none_or(|at| at.index < snapshot.index) => {
                if !fits {
                    if snapshot.index < before.index {
                        return Err(missing_state(before.index, Some(snapshot.index)));
                    }
                    disk_writer.log.begin_after(last_of(&snapshot))?;
                }
                Source::Snapshot(snapshot)
            }
            (Some(at), _) if at.index < before.index => {
                return Err(missing_state(before.index, Some(at.index)));
            }
            (Some(at), _) => return Err(missing_entry(at, reader.last_index())),
            (None, _) if before.index > 0 => return Err(missing_state(before.index, None)),
            (None, _) => Source::Nothing,
        };
        if let Source::Snapshot(snapshot) = &source {
            disk_writer.snapshots.remove_before(snapshot.index)?;
        }
        let index = machine.map_or(0, |at| at.index).max(snapshot_index);
        let last = disk_writer.log.reader().last_index();
        let commit = disk_writer.log.commit();
        // A commit index is recorded after its entries, and `Wal` writes it with the last of them.
        if commit > last {
            alert!(
                warn,
                "the log ends at entry {last}, but the stored commit index is {commit}. This node \
                 has lost committed entries, unless a custom `LogStore` wrote that index before \
                 them. If the other members form a majority, replace this node with a new one"
            );
        }
        let hard_state = HardState {
            term: saved.term,
            vote: saved.vote,
            commit: commit.max(index).min(last),
        };
        Ok((disk_writer, Found { hard_state, source }))
    }

    pub(crate) fn reader(&self) -> L::Reader {
        self.log.reader()
    }

    pub(crate) fn sync_times(&self) -> SyncTimes {
        self.sync_times.clone()
    }

    pub(crate) fn upkeep(&self) -> Upkeep {
        self.upkeep.clone()
    }

    /// Makes all `works` durable, in order. If `sync_commit` is set, also makes the commit index
    /// durable. Otherwise, a crash may lose the commit index.
    ///
    /// Returns the received snapshots among the `works`. Each snapshot's file is opened here,
    /// because a newer snapshot may replace the file before the state machine reads it.
    pub(crate) fn store(
        &mut self,
        works: &[AppendWork],
        commit: Index,
        sync_commit: bool,
    ) -> Result<Vec<(SnapshotInfo, N::Reader)>, StoreError> {
        let mut arrived = Vec::new();
        let mut must_sync = sync_commit;
        let mut stable = self.saved;
        for work in works {
            if let Some(snapshot) = work.snapshot.as_deref() {
                // The snapshot's file is already durable.
                self.log.sync()?;
                self.log.begin_after(EntryId {
                    index: snapshot.index,
                    term: snapshot.term,
                })?;
                if let Some(info) = referred(snapshot) {
                    let reader = self.snapshots.open(&info)?;
                    arrived.push((info, reader));
                }
                // If only a file operation fails, the next cleanup removes the old snapshots.
                match self.snapshots.remove_before(snapshot.index) {
                    Err(error) if !error.is_retryable() => return Err(error),
                    _ => {}
                }
            }
            self.log.append(&work.entries)?;
            if let Some(hard_state) = work.hard_state {
                debug_assert!(
                    hard_state.term != stable.term
                        || stable.vote.is_none_or(|it| hard_state.vote == Some(it)),
                    "a node votes at most once in a term"
                );
                (stable.term, stable.vote) = (hard_state.term, hard_state.vote);
            }
            must_sync |= work.must_sync;
        }
        self.log.set_commit(commit);
        if must_sync {
            let began = Instant::now();
            self.log.sync()?;
            self.sync_times.add(began.elapsed());
        }
        // Save the log first and the vote second. The node may have based its vote on a comparison
        // of the candidate's log with these new entries. So if the vote survives a crash, the
        // entries must survive too.
        if stable != self.saved {
            self.stable.save(&stable)?;
            self.saved = stable;
        }
        Ok(arrived)
    }

    /// Removes all snapshots. They are no longer needed once the log continues from the state
    /// machine's own saved state.
    pub(super) fn remove_snapshots(&self) -> Result<(), StoreError> {
        self.snapshots.remove_before(Index::MAX)
    }

    /// Removes the snapshots and log entries that are no longer needed.
    pub(crate) fn compact(&mut self, unneeded: Unneeded) -> Result<(), StoreError> {
        self.log_limit = unneeded.log_limit;
        self.log.compact(unneeded.entries_to)?;
        self.shrink_log()?;
        self.snapshots.remove_before(unneeded.snapshots_before)
    }

    /// Removes the oldest entries if the log exceeds its limit, or if the disk is filling up.
    pub(crate) fn shrink_log(&mut self) -> Result<(), StoreError> {
        self.log
            .shrink(self.log_limit.covered, self.log_limit.bytes)
    }
}

/// The last entry that a snapshot includes.
pub(crate) fn last_of(snapshot: &SnapshotInfo) -> EntryId {
    EntryId {
        index: snapshot.index,
        term: snapshot.term,
    }
}

fn missing_state(before: Index, newest: Option<Index>) -> StoreError {
    let newest = newest.map_or("there is no snapshot".to_owned(), |index| {
        format!("the newest state is as of entry {index}")
    });
    StoreError::new(format!(
        "the log begins after entry {before}, but {newest}. A file was removed or restored: \
         replace this node with a new one"
    ))
}

fn missing_entry(at: EntryId, last: Index) -> StoreError {
    StoreError::new(format!(
        "the state machine has saved its state after entry {} of term {}, but the log, which ends \
         with entry {last}, does not contain it. A file was removed or restored: replace this node \
         with a new one",
        at.index, at.term
    ))
}
