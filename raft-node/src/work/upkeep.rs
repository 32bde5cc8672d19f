//! Work that may fail without stopping the node. Its failures are counted and logged here; each
//! caller cleans up and tries again.

use std::fmt::Display;
use std::sync::atomic::{AtomicU64, Ordering};
use std::sync::{Arc, Mutex, PoisonError};
use std::time::{Duration, Instant};

use raft_kernel::Index;

use super::lock;
use crate::alert::alert;
use crate::disk::{RealDirectory, reserve};
use crate::store::{SnapshotInfo, StoreError};

/// The minimum time between two log lines about the same kind of work.
const LOG_INTERVAL: Duration = Duration::from_secs(10);

/// The first and the longest pause before another attempt.
const FIRST_PAUSE: Duration = Duration::from_millis(250);
const MAX_PAUSE: Duration = Duration::from_secs(4);

/// The bytes that the log and the reserve may take while a snapshot is restored.
const MARGIN: u64 = 32 << 20;

/// When space is freed, reserves may take this many bytes of it before the next snapshot arrives:
/// the node's own, and one of the state machine.
const REFILLS: u64 = 48 << 20;

/// A kind of work that the node can postpone.
#[derive(Clone, Copy, Debug, PartialEq, Eq)]
pub(crate) enum Chore {
    SnapshotWrite,
    SnapshotSend,
    SnapshotReceive,
    Save,
    Cleanup,
    Peers,
    Reserve,
}

/// The name of each [`Chore`], in the order of the variants.
const NAMES: [&str; Chore::Reserve as usize + 1] = [
    "snapshot_write",
    "snapshot_send",
    "snapshot_receive",
    "save",
    "cleanup",
    "peers",
    "reserve",
];

/// Counts the failures of background work that the node survives and retries, usually because a
/// disk is full. Clones share the same counts.
#[derive(Clone, Debug, Default)]
pub struct Failures(Arc<[Counter; NAMES.len()]>);

#[derive(Debug, Default)]
struct Counter {
    count: AtomicU64,
    logged: Mutex<Option<Instant>>,
}

impl Failures {
    /// Each kind of work, with the number of its failures since the node started.
    ///
    /// | name | work |
    /// |---|---|
    /// | `snapshot_write` | taking a snapshot of this node's state |
    /// | `snapshot_send` | sending a snapshot to another node |
    /// | `snapshot_receive` | storing a snapshot from the leader |
    /// | `save` | [saving](crate::Machine::save) the state machine |
    /// | `cleanup` | removing old snapshots and log entries |
    /// | `peers` | saving the addresses of the members |
    /// | `reserve` | creating the [reserve](crate::disk::release_reserve) |
    pub fn counts(&self) -> impl Iterator<Item = (&'static str, u64)> {
        let counts = self.0.iter().map(|it| it.count.load(Ordering::Relaxed));
        NAMES.into_iter().zip(counts)
    }

    /// Counts a failure, and logs it unless the same kind of work was logged recently.
    pub(crate) fn record(&self, chore: Chore, what: impl Display, error: &StoreError) {
        let counter = &self.0[chore as usize];
        counter.count.fetch_add(1, Ordering::Relaxed);
        let mut logged = counter
            .logged
            .lock()
            .unwrap_or_else(PoisonError::into_inner);
        if logged.is_some_and(|at| at.elapsed() < LOG_INTERVAL) {
            return;
        }
        *logged = Some(Instant::now());
        let remedy = if error.is_storage_full() {
            " Free some space on this disk."
        } else {
            ""
        };
        alert!(
            warn,
            "{what}: {error}.{remedy} The node keeps running, and will try again"
        );
    }
}

/// What the threads and tasks of a node share for their background work.
#[derive(Clone, Debug, Default)]
pub(crate) struct Upkeep {
    pub(crate) failures: Failures,
    /// The node's directory, unless the node is simulated.
    pub(super) directory: Option<RealDirectory>,
    /// Whether the state machine keeps its own state in that directory.
    pub(super) keeps_state: bool,
    /// The last entry of the snapshot that was last made or announced, and the disk space that
    /// restoring it takes.
    space_to_restore: Arc<Mutex<Option<(Index, u64)>>>,
}

impl Upkeep {
    /// The node's directory, for messages.
    pub(crate) fn place(&self) -> String {
        let path = self.directory.as_ref().map(|it| it.path().display());
        path.map_or_else(|| "the node's directory".to_owned(), |it| it.to_string())
    }

    /// The directory for the reserve, if the node has one.
    fn own_files(&self) -> Option<&RealDirectory> {
        self.directory.as_ref().filter(|_| self.keeps_state)
    }

    pub(crate) fn set_space_to_restore(&self, index: Index, bytes: u64) {
        *lock(&self.space_to_restore) = Some((index, bytes));
    }

    /// What [`Machine::space_to_restore`](crate::Machine::space_to_restore) has returned for the
    /// snapshot at `index`, here or on the leader.
    pub(crate) fn space_to_restore(&self, index: Index) -> Option<u64> {
        let (measured, bytes) = (*lock(&self.space_to_restore))?;
        (measured == index).then_some(bytes)
    }

    /// Returns the free space that a node needs to receive a snapshot and restore it, and the space
    /// to ask the operator for if it has less.
    pub(crate) fn space_to_install(&self, snapshot: &SnapshotInfo) -> (u64, u64) {
        let length = snapshot.length;
        if !self.keeps_state {
            return (length, length);
        }
        // A machine with files of its own writes the new state before it frees the old one. Running
        // out of space during that step would stop the node.
        let state = match self.space_to_restore(snapshot.index) {
            Some(bytes) => bytes.saturating_add(MARGIN),
            None => length.saturating_mul(2),
        };
        let needed = length.saturating_add(state);
        (needed, needed.saturating_add(REFILLS))
    }

    /// Frees reserved disk space. Returns whether there was any.
    pub(crate) fn release_reserve(&self) -> bool {
        self.own_files().is_some_and(reserve::release)
    }

    /// Creates the reserve if it is missing and there is room for it.
    pub(crate) fn refill_reserve(&self) {
        if let Some(Err(error)) = self.own_files().map(reserve::refill) {
            let (what, error) = ("cannot reserve disk space", StoreError::new(error));
            self.failures.record(Chore::Reserve, what, &error);
        }
    }
}

/// Schedules the next attempt after a failure. Each failure in a row doubles the pause.
#[derive(Clone, Copy, Debug, Default)]
pub(crate) struct Backoff(Option<(Instant, Duration)>);

impl Backoff {
    pub(crate) fn failed(&mut self) {
        let pause = self
            .0
            .map_or(FIRST_PAUSE, |(_, last)| MAX_PAUSE.min(2 * last));
        self.0 = Some((Instant::now() + pause, pause));
    }

    pub(crate) fn reset(&mut self) {
        self.0 = None;
    }

    /// The time until the next attempt, or `None` if the last attempt did not fail.
    pub(crate) fn remaining(self) -> Option<Duration> {
        let (due, _) = self.0?;
        Some(due.saturating_duration_since(Instant::now()))
    }

    /// Whether an attempt may be made now.
    pub(crate) fn is_over(self) -> bool {
        self.remaining().is_none_or(|time| time.is_zero())
    }
}
