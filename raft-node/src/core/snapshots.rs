//! Decides which snapshots and log entries a node retains for its followers.
//!
//! If the state machine saves its state in files of its own, the node writes a snapshot only when a
//! follower needs one. Until that follower has caught up, the node keeps the snapshot and all
//! entries after it. Without those entries, the follower might need a second snapshot as soon as it
//! has received the first.

use raft_kernel::{Index, NodeId, Progress, ProgressState, Role};

use super::view::reference;
use super::{Core, ELECTION_TICKS};
use crate::store::{LogReader, SnapshotInfo};

/// How long a snapshot is kept once no follower needs it, in ticks.
const KEPT_TICKS: u32 = 2 * ELECTION_TICKS;

/// If a follower has not caught up after the state has been saved this many times, the log is
/// compacted anyway. This limits the size of the log.
const MAX_SAVES: u32 = 256;

/// The snapshots and entries that a newer durable state has made obsolete.
#[derive(Clone, Copy, Debug, Default, PartialEq, Eq)]
pub(crate) struct Unneeded {
    /// All snapshots whose last entry is before this index.
    pub(crate) snapshots_before: Index,
    /// All entries up to this index.
    pub(crate) entries_to: Index,
}

/// What to do about snapshots for followers.
#[derive(Clone, Copy, Debug, PartialEq, Eq)]
pub(crate) enum SnapshotWork {
    /// Write a snapshot of the current state, and pass it to [`Core::made_snapshot`].
    Write,
    Remove(Unneeded),
}

/// A snapshot that was requested for a follower.
pub(super) struct Requested {
    /// The log keeps all entries after this index.
    after: Index,
    /// The index up to which the log would be compacted if no follower needed the entries.
    deferred: Index,
    /// The last entry in the snapshot, once the snapshot is durable.
    written: Option<Index>,
    unneeded_ticks: u32,
    saves: u32,
}

impl<L: LogReader, W, R, O: Clone> Core<L, W, R, O> {
    /// Reports that a snapshot of this node's own state is durable. Returns what can now be
    /// removed.
    pub(crate) fn made_snapshot(&mut self, snapshot: &SnapshotInfo) -> Unneeded {
        // A newer snapshot from the leader may have arrived meanwhile.
        self.view.set_newer_snapshot(reference(snapshot));
        if let Some(requested) = &mut self.requested {
            requested.written = Some(snapshot.index);
        }
        let entries_to = if self.keeps_state {
            0
        } else {
            snapshot.index.saturating_sub(self.kept_entries)
        };
        self.remove(snapshot.index, entries_to)
    }

    fn remove(&mut self, snapshots_before: Index, entries_to: Index) -> Unneeded {
        self.removals += 1;
        Unneeded {
            snapshots_before,
            entries_to,
        }
    }

    /// Reports that the snapshots and entries of one [`Unneeded`] were removed.
    pub(crate) fn removed(&mut self) {
        self.removals -= 1;
    }

    /// Reports that the state machine has saved its state, including all entries up to `index`.
    /// Returns what can now be removed.
    pub(crate) fn saved(&mut self, index: Index) -> Unneeded {
        let entries_to = index.saturating_sub(self.kept_entries);
        if let Some(requested) = &mut self.requested
            && (requested.saves < MAX_SAVES || requested.written.is_none())
        {
            requested.saves += 1;
            requested.deferred = entries_to;
            let entries_to = entries_to.min(requested.after);
            return self.remove(0, entries_to);
        }
        self.requested = None;
        self.view.forget_snapshot(index);
        self.remove(index + 1, entries_to)
    }

    /// Returns what to do about snapshots for followers, if anything.
    pub(crate) fn snapshot_work(&mut self) -> Option<SnapshotWork> {
        if self.view.take_request() {
            let requested = self.requested.as_ref();
            let is_being_written = requested.is_some_and(|it| it.written.is_none());
            // Do not start a snapshot while old ones are being removed: the new one could be
            // removed with them. The engine repeats its request later.
            if !is_being_written && self.removals == 0 {
                self.requested = Some(Requested {
                    after: self.raft.status().applied,
                    deferred: 0,
                    written: None,
                    unneeded_ticks: 0,
                    saves: 0,
                });
                return Some(SnapshotWork::Write);
            }
        }
        self.unneeded.take().map(SnapshotWork::Remove)
    }

    /// Detects when no follower needs the requested snapshot any more.
    pub(super) fn tick_snapshots(&mut self) {
        let requested = self.requested.as_ref();
        let Some((written, deferred)) = requested.and_then(|it| Some((it.written?, it.deferred)))
        else {
            return;
        };
        let is_needed = self.is_behind(deferred);
        if let Some(requested) = &mut self.requested {
            requested.unneeded_ticks += 1;
            if is_needed {
                requested.unneeded_ticks = 0;
            }
            if requested.unneeded_ticks <= KEPT_TICKS {
                return;
            }
        }
        self.requested = None;
        self.view.forget_snapshot(written);
        self.unneeded = Some(self.remove(written + 1, deferred));
    }

    /// Whether any follower needs a snapshot, or still needs an entry at or before `index`.
    fn is_behind(&self, index: Index) -> bool {
        let status = self.raft.status();
        let first = self.view.log().start;
        let needs = |(id, peer): (&NodeId, &Progress)| {
            let is_behind = peer.match_index < index || peer.match_index + 1 < first;
            *id != status.id
                && (peer.state == ProgressState::Snapshot || peer.recently_active && is_behind)
        };
        status.soft_state.role == Role::Leader && status.progress.iter().any(needs)
    }
}
