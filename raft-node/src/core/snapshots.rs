//! Decides which snapshots and log entries a node retains for its followers.
//!
//! If the state machine saves its state in files of its own, the node writes a snapshot only when a
//! follower needs one. Until that follower has caught up, the node keeps the snapshot and all
//! entries after it. Without those entries, the follower might need a second snapshot as soon as it
//! has received the first.

use std::collections::BTreeSet;

use raft_kernel::{
    Error as EngineError, Index, NodeId, Progress, ProgressState, Role, SnapshotOutcome,
};

use super::view::reference;
use super::{Core, ELECTION_TICKS};
use crate::stop::{StopKind, StopReason};
use crate::store::{LogReader, SnapshotInfo, StoreError};

/// How long a snapshot is kept once no follower needs it, in ticks.
const KEPT_TICKS: u32 = 2 * ELECTION_TICKS;

/// If a follower has not caught up after the state has been saved this many times, the log is
/// compacted anyway. This limits the size of the log.
const MAX_SAVES: u32 = 256;

/// The size beyond which the log drops entries that a durable state covers, in bytes.
const KEPT_BYTES: u64 = 128 << 20;

/// The same limit while a snapshot for a follower is being written, whose size is still unknown.
const KEPT_BYTES_WHILE_WRITING: u64 = 4 << 30;

/// The pause after a failed snapshot starts at one election timeout, and doubles this many times.
const MAX_DOUBLINGS: u32 = 4;

/// A leader hands over its role after this many failures in a row to take a snapshot for a follower.
const FAILURES_TO_RESIGN: u32 = 4;

/// The limit on the size of the log.
#[derive(Clone, Copy, Debug, Default, PartialEq, Eq)]
pub(crate) struct LogLimit {
    /// Only the entries up to this index may be removed to meet the limit.
    pub(crate) covered: Index,
    pub(crate) bytes: u64,
}

impl LogLimit {
    /// The limit while no follower is catching up from a snapshot.
    pub(crate) fn usual(covered: Index) -> Self {
        LogLimit {
            covered,
            bytes: KEPT_BYTES,
        }
    }
}

/// The snapshots and entries that a newer durable state has made obsolete.
#[derive(Clone, Copy, Debug, Default, PartialEq, Eq)]
pub(crate) struct Unneeded {
    /// All snapshots whose last entry is before this index.
    pub(crate) snapshots_before: Index,
    /// All entries up to this index.
    pub(crate) entries_to: Index,
    /// Further entries, if the log would still exceed this limit.
    pub(crate) log_limit: LogLimit,
}

impl Unneeded {
    /// Combines two removals into one.
    pub(crate) fn followed_by(self, later: Unneeded) -> Unneeded {
        Unneeded {
            snapshots_before: self.snapshots_before.max(later.snapshots_before),
            entries_to: self.entries_to.max(later.entries_to),
            log_limit: later.log_limit,
        }
    }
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
    /// The last entry in the snapshot, once the snapshot is ready.
    written: Option<Index>,
    /// The length of the snapshot in bytes, once it is ready.
    length: u64,
    /// Whether the snapshot can be sent only once.
    is_streamed: bool,
    unneeded_ticks: u32,
    saves: u32,
}

/// What has gone wrong with recent snapshots.
#[derive(Default)]
pub(super) struct Retries {
    /// The number of snapshots in a row that could not be taken.
    not_taken: u32,
    /// Whether the last attempt has left the node without a way to send its state.
    is_unsendable: bool,
    /// The number of streamed snapshots in a row that did not arrive.
    not_sent: u32,
    /// No snapshot is requested before this tick.
    not_before: u64,
    /// The followers whose last transfer of the current snapshot failed.
    failing: BTreeSet<NodeId>,
}

impl Retries {
    fn pause(&mut self, now: u64, failures: u32) {
        let doublings = failures.saturating_sub(1).min(MAX_DOUBLINGS);
        self.not_before = now + u64::from(ELECTION_TICKS << doublings);
    }
}

impl<L: LogReader, W, R, O: Clone> Core<L, W, R, O> {
    /// Reports that a snapshot of this node's own state is durable. Returns what can now be
    /// removed.
    pub(crate) fn made_snapshot(&mut self, snapshot: &SnapshotInfo) -> Unneeded {
        self.publish(snapshot);
        if self.keeps_state {
            return self.remove(snapshot.index, 0);
        }
        self.requested = None;
        self.covered = snapshot.index;
        self.remove(snapshot.index, self.compactable())
    }

    /// Reports a snapshot that is not stored, and can be sent once.
    pub(crate) fn offered_snapshot(&mut self, snapshot: &SnapshotInfo) {
        self.publish(snapshot);
        if let Some(requested) = &mut self.requested {
            requested.is_streamed = true;
        }
        self.remove_soon(snapshot.index, 0);
    }

    fn publish(&mut self, snapshot: &SnapshotInfo) {
        // A newer snapshot from the leader may have arrived meanwhile.
        self.view.set_newer_snapshot(reference(snapshot));
        (self.retries.not_taken, self.retries.is_unsendable) = (0, false);
        if let Some(requested) = &mut self.requested {
            (requested.written, requested.length) = (Some(snapshot.index), snapshot.length);
        }
    }

    /// Reports that a snapshot could not be taken. It is requested again after a pause.
    pub(crate) fn snapshot_failed(&mut self) -> Result<(), EngineError> {
        let failures = self.retries.not_taken.saturating_add(1);
        self.retries.not_taken = failures;
        self.retries.pause(self.now, failures);
        if self.requested.take().is_none() || !self.keeps_state {
            return Ok(());
        }
        self.release_snapshots(0);
        // The cause may be this node's own, such as damaged data. Another leader may do better.
        if failures.is_multiple_of(FAILURES_TO_RESIGN)
            && let Some(successor) = self.successor()
        {
            self.transfer(successor)?;
        }
        Ok(())
    }

    /// Fails if, after this error of a snapshot, no other node can get the state. Usually, the last
    /// snapshot and the log still lead to it, but not across a rise of the version.
    pub(crate) fn require_sendable_state(&mut self, error: &StoreError) -> Result<(), StopReason> {
        let is_unsendable = error.is_unstorable() && !self.view.snapshot_covers_floor();
        // The first attempt may have begun before the rise.
        if std::mem::replace(&mut self.retries.is_unsendable, is_unsendable) && is_unsendable {
            let why = format!(
                "since the version has risen, the state cannot be sent to other nodes: {error}. \
                 Nothing is lost: a corrected program applies the log again"
            );
            return Err(StopReason::new(StopKind::StateMachine, why));
        }
        Ok(())
    }

    /// Another voter that has all committed entries, if this node is the leader.
    fn successor(&self) -> Option<NodeId> {
        let status = self.raft.status();
        let voters = status.config.conf_state().voters;
        let is_fit = |id: &NodeId| {
            let peer = status.progress.get(id);
            *id != status.id && peer.is_some_and(|it| it.match_index >= status.hard_state.commit)
        };
        let successor = voters.into_iter().find(is_fit);
        successor.filter(|_| status.soft_state.role == Role::Leader)
    }

    /// Reports the end of a transfer to `peer`.
    pub(crate) fn report_snapshot(&mut self, peer: NodeId, outcome: SnapshotOutcome) {
        let streamed = self.requested.as_ref().filter(|it| it.is_streamed);
        let streamed = streamed.and_then(|it| it.written);
        if let Some(index) = streamed {
            self.view.forget_snapshot(index);
        }
        if outcome == SnapshotOutcome::Arrived {
            self.retries.failing.remove(&peer);
            self.retries.not_sent = 0;
        } else {
            self.retries.failing.insert(peer);
            if streamed.is_some() {
                self.retries.not_sent = self.retries.not_sent.saturating_add(1);
                self.retries.pause(self.now, self.retries.not_sent);
            }
        }
        self.raft.report_snapshot(peer, outcome);
    }

    /// The index up to which the log is compacted if no follower needs the entries.
    fn compactable(&self) -> Index {
        self.covered.saturating_sub(self.kept_entries)
    }

    /// While a follower catches up from a snapshot, the log may exceed its usual limit. Once it is
    /// much larger than the snapshot, sending a new snapshot is cheaper than keeping the entries.
    fn log_limit(&self) -> LogLimit {
        let bytes = match &self.requested {
            None => KEPT_BYTES,
            Some(_) if self.are_all_transfers_failing() => KEPT_BYTES,
            Some(Requested { written: None, .. }) => KEPT_BYTES_WHILE_WRITING,
            Some(requested) => requested.length.max(KEPT_BYTES).saturating_mul(2),
        };
        LogLimit {
            covered: self.covered,
            bytes,
        }
    }

    fn are_all_transfers_failing(&self) -> bool {
        let (status, failing) = (self.raft.status(), &self.retries.failing);
        let first = self.view.log().start;
        let after = self.requested.as_ref().map_or(0, |it| it.after);
        let is_hopeful = |(id, peer): (&NodeId, &Progress)| {
            let is_behind = peer.match_index < after.max(self.compactable()).max(first - 1);
            *id != status.id && is_behind && !failing.contains(id)
        };
        !failing.is_empty() && !status.progress.iter().any(is_hopeful)
    }

    fn remove(&mut self, snapshots_before: Index, entries_to: Index) -> Unneeded {
        debug_assert!(
            entries_to <= self.covered,
            "only entries that a durable state covers are removed"
        );
        self.removals += 1;
        Unneeded {
            snapshots_before,
            entries_to,
            log_limit: self.log_limit(),
        }
    }

    /// Schedules a removal, which [`snapshot_work`](Core::snapshot_work) returns.
    fn remove_soon(&mut self, snapshots_before: Index, entries_to: Index) {
        let mut unneeded = self.remove(snapshots_before, entries_to);
        if let Some(earlier) = self.unneeded {
            unneeded = earlier.followed_by(unneeded);
            self.removals -= 1;
        }
        self.unneeded = Some(unneeded);
    }

    /// Removes the snapshots up to the entry `written` or the saved state, and the entries that
    /// were kept for them.
    fn release_snapshots(&mut self, written: Index) {
        let last = written.max(self.covered);
        self.view.forget_snapshot(last);
        self.remove_soon(last + 1, self.compactable());
    }

    /// Reports that the snapshots and entries of one [`Unneeded`] were removed.
    pub(crate) fn removed(&mut self) {
        self.removals -= 1;
    }

    /// Reports that the state machine has saved its state, including all entries up to `index`.
    /// Returns what can now be removed.
    pub(crate) fn saved(&mut self, index: Index) -> Unneeded {
        self.covered = index;
        let entries_to = self.compactable();
        if let Some(requested) = &mut self.requested
            && (requested.saves < MAX_SAVES || requested.written.is_none())
        {
            requested.saves += 1;
            let entries_to = entries_to.min(requested.after);
            return self.remove(0, entries_to);
        }
        self.requested = None;
        self.view.forget_snapshot(index);
        self.remove(index + 1, entries_to)
    }

    /// Returns what to do about snapshots, if anything.
    pub(crate) fn snapshot_work(&mut self) -> Option<SnapshotWork> {
        // A follower repeats its request, but nobody asks again for a periodic snapshot.
        let is_wanted = if self.keeps_state {
            self.view.take_request()
        } else {
            self.retries.not_taken > 0
        };
        let requested = self.requested.as_ref();
        let is_being_written = requested.is_some_and(|it| it.written.is_none());
        // Do not start a snapshot while old ones are being removed: the new one could be removed
        // with them.
        if is_wanted
            && !is_being_written
            && self.removals == 0
            && self.now >= self.retries.not_before
        {
            // Another follower may still need the entries after the previous snapshot.
            let previous = requested.map(|it| it.after);
            let previous = previous.filter(|after| after + 1 >= self.view.log().start);
            // Every follower gets another chance, or the log could outrun each new snapshot.
            self.retries.failing.clear();
            self.requested = Some(Requested {
                after: previous.unwrap_or_else(|| self.raft.status().applied),
                written: None,
                length: 0,
                is_streamed: false,
                unneeded_ticks: 0,
                saves: 0,
            });
            return Some(SnapshotWork::Write);
        }
        self.unneeded.take().map(SnapshotWork::Remove)
    }

    /// Detects when no follower needs the requested snapshot any more.
    pub(super) fn tick_snapshots(&mut self) {
        let Some(written) = self.requested.as_ref().and_then(|it| it.written) else {
            return;
        };
        let is_needed = self.is_behind(self.compactable());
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
        self.release_snapshots(written);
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
