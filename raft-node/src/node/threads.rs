//! The threads of a node: for the disk, for the state machine, and for writing snapshots.

use std::collections::BTreeMap;
use std::sync::Arc;
use std::sync::atomic::{AtomicBool, Ordering};
use std::sync::mpsc::{Receiver, RecvTimeoutError};
use std::time::{Duration, Instant};

use raft_kernel::{AppendWork, ApplyWork, Entry, Index, NodeId};
use tokio::sync::mpsc::UnboundedSender;
use tokio::sync::{oneshot, watch};

use super::reading::Read;
use super::state_machine::{Shared, ToApply, apply_entries};
use crate::core::{Terms, Unneeded};
use crate::divergence::Findings;
use crate::machine::Machine;
use crate::replica::{Effect, Members};
use crate::stop::{StopKind, StopReason};
use crate::store::{LogStore, PeerStore, SnapshotInfo, SnapshotStore, StableStore, StoreError};
use crate::work::{
    Applying, Backoff, Chore, Chores, DiskWriter, Made, NotSaved, SnapshotImage, Upkeep,
};

/// Once a batch reaches this many bytes, further writes wait for the next sync.
const BATCH_BYTES: u64 = 8 << 20;

/// A job for the disk thread.
pub(super) enum ToStore {
    Write {
        work: Option<Box<AppendWork>>,
        commit: Index,
        sync_commit: bool,
    },
    Remove(Unneeded),
    Peers(BTreeMap<NodeId, String>),
    Terms(Terms),
    /// Answer once all earlier writes are finished.
    Synced(oneshot::Sender<()>),
}

/// What the threads report to the node.
pub(super) enum Done<O, R> {
    Stored {
        works: Vec<AppendWork>,
        arrived: Vec<(SnapshotInfo, R)>,
        /// How long the write took.
        seconds: f64,
    },
    Applied {
        work: ApplyWork,
        effects: Vec<Effect<O>>,
        members: Option<Members>,
    },
    Restored {
        outputs: Option<BTreeMap<u64, O>>,
        members: Members,
    },
    SnapshotMade(SnapshotInfo),
    /// A snapshot is ready to be streamed to one follower.
    SnapshotOffered(SnapshotInfo),
    /// A snapshot could not be taken.
    NoSnapshot(StoreError),
    /// The state machine has saved its state, which includes all entries up to this index.
    Saved(Index),
    /// One removal job has finished: the snapshots and entries in its [`Unneeded`] are gone.
    Removed,
    /// The node must stop.
    Failed(StopReason),
}

type Reports<O, R> = UnboundedSender<Done<O, R>>;

/// Stops the node if the thread that holds this guard panics, for example in the user's state
/// machine. Otherwise, the node would remain leader without ever answering.
struct PanicGuard<'t, O, R>(&'t str, StopKind, &'t Reports<O, R>);

impl<O, R> Drop for PanicGuard<'_, O, R> {
    fn drop(&mut self) {
        if std::thread::panicking() {
            let why = format!("the thread {} has panicked", self.0);
            let _ = self.2.send(Done::Failed(StopReason::new(self.1, why)));
        }
    }
}

/// The writes that share a sync.
#[derive(Default)]
struct Batch {
    works: Vec<AppendWork>,
    /// The commit index as of the last write.
    commit: Index,
    sync_commit: bool,
    /// The first job that was not a write, if any. Such a job ends the batch.
    next: Option<ToStore>,
}

impl Batch {
    // ANCHOR: batch
    /// Collects the writes that arrived while the disk was busy.
    fn collect(first: ToStore, jobs: &Receiver<ToStore>) -> Batch {
        let mut batch = Batch::default();
        let mut bytes = 0;
        let mut next = Some(first);
        while let Some(job) = next {
            let ToStore::Write {
                work,
                commit,
                sync_commit,
            } = job
            else {
                batch.next = Some(job);
                break;
            };
            let entries = work.iter().flat_map(|work| &work.entries);
            bytes += entries.map(Entry::size).sum::<u64>();
            batch.works.extend(work.map(|work| *work));
            batch.commit = commit;
            batch.sync_commit |= sync_commit;
            let has_room = bytes < BATCH_BYTES;
            next = has_room.then(|| jobs.try_recv().ok()).flatten();
        }
        batch
    }
    // ANCHOR_END: batch
}

/// Runs jobs until the channel closes. The writes that arrive during one sync are all made durable
/// by the next sync, up to [`BATCH_BYTES`].
pub(super) fn store<L, S, N, P, O>(
    mut disk_writer: DiskWriter<L, S, N>,
    mut chores: Chores<P>,
    jobs: &Receiver<ToStore>,
    reports: &Reports<O, N::Reader>,
) where
    L: LogStore,
    S: StableStore,
    N: SnapshotStore,
    P: PeerStore,
{
    let _guard = PanicGuard("raft-disk", StopKind::Storage, reports);
    // Ignore errors of `reports`: the node may have stopped.
    let mut run = || loop {
        for _ in 0..chores.run(&mut disk_writer)? {
            let _ = reports.send(Done::Removed);
        }
        let first = match jobs.recv_timeout(chores.pause()) {
            Ok(first) => first,
            Err(RecvTimeoutError::Timeout) => continue,
            Err(RecvTimeoutError::Disconnected) => return Ok::<(), StoreError>(()),
        };
        let Batch {
            works,
            commit,
            sync_commit,
            next,
        } = Batch::collect(first, jobs);
        if !works.is_empty() || sync_commit {
            let began = Instant::now();
            let arrived = disk_writer.store(&works, commit, sync_commit)?;
            let _ = reports.send(Done::Stored {
                works,
                arrived,
                seconds: began.elapsed().as_secs_f64(),
            });
        }
        match next {
            Some(ToStore::Remove(unneeded)) => chores.add_removal(unneeded),
            Some(ToStore::Peers(addresses)) => chores.set_addresses(addresses),
            Some(ToStore::Terms(terms)) => chores.set_terms(terms),
            Some(ToStore::Synced(answer)) => _ = answer.send(()),
            Some(ToStore::Write { .. }) | None => {}
        }
    };
    if let Err(error) = run() {
        let why = if error.is_storage_full() {
            let remedy = "No acknowledged data is lost: free some space on this disk, and start \
                          the node again";
            StopReason::new(StopKind::StorageFull, format!("{error}. {remedy}"))
        } else {
            StopReason::new(StopKind::Storage, error.to_string())
        };
        let _ = reports.send(Done::Failed(why));
    }
}

/// Runs jobs until the channel closes.
pub(super) fn apply<M, N>(
    shared: &Shared<M>,
    (snapshots, upkeep): &(N, Upkeep),
    jobs: &Receiver<ToApply<M, N::Reader>>,
    reports: &Reports<M::Output, N::Reader>,
    findings: &watch::Receiver<Findings>,
) where
    M: Machine,
    N: SnapshotStore,
{
    let _guard = PanicGuard("raft-apply", StopKind::StateMachine, reports);
    let (images, to_write) = std::sync::mpsc::channel();
    let is_writing = Arc::new(AtomicBool::new(false));
    let (writer, written, busy) = (snapshots.clone(), reports.clone(), Arc::clone(&is_writing));
    let handle = upkeep.clone();
    let write = move || write_snapshots(&writer, &to_write, &busy, &handle, &written);
    let writing = std::thread::Builder::new().name("raft-snapshot".to_owned());
    let writing = match writing.spawn(write) {
        Ok(writing) => writing,
        Err(error) => {
            let why = format!("cannot start a thread: {error}");
            let _ = reports.send(Done::Failed(StopReason::new(StopKind::Other, why)));
            return;
        }
    };
    let mut applied = Ok(());
    let mut backoff = Backoff::default();
    while applied.is_ok()
        && let Some(job) = next_job(jobs, backoff.remaining())
    {
        applied = shared.run(|applying| {
            let due = apply_one(applying, job, reports)?;
            shared.answers(due.len());
            for read in due {
                read.end(Ok(applying));
            }
            if let Some(index) = save_if_due(applying, &mut backoff, upkeep)? {
                let _ = reports.send(Done::Saved(index));
            }
            // Write one snapshot at a time, because each may be as large as the state.
            if !is_writing.load(Ordering::Acquire)
                && let Some(image) = applying.image_if_due().transpose()
            {
                is_writing.store(true, Ordering::Release);
                // Ignore errors: the snapshot thread ends early only if the node has stopped.
                let _ = images.send(image);
            }
            Ok(())
        });
    }
    let saved = applied.and_then(|()| shared.run(Applying::save_at_end));
    if let Err(why) = saved {
        tracing::error!("{why}");
        let _ = reports.send(Done::Failed(why));
    }
    // A snapshot would make a wrong state outlast a rollback. The majority may be the wrong side.
    let has_diverged = {
        let findings = findings.borrow();
        findings.divergence.is_some() || findings.differing().is_some()
    };
    if !has_diverged
        && let Ok(Some(image)) = shared.run(|applying| Ok(applying.image_at_end().transpose()))
    {
        let _ = images.send(image);
    }
    // Wait for the snapshot thread, which may still be writing to the node's directory.
    drop(images);
    let _ = writing.join();
    snapshots.end_streams();
}

/// Waits for a job, but returns an empty one after `limit`. Returns `None` if the channel is closed.
fn next_job<M: Machine, R>(
    jobs: &Receiver<ToApply<M, R>>,
    limit: Option<Duration>,
) -> Option<ToApply<M, R>> {
    match limit.map(|limit| jobs.recv_timeout(limit)) {
        None => jobs.recv().ok(),
        Some(Err(RecvTimeoutError::Timeout)) => Some(ToApply::Nothing),
        Some(received) => received.ok(),
    }
}

/// Saves the state if that is due and the disk has room. Returns the last entry that was saved.
fn save_if_due<M: Machine>(
    applying: &mut Applying<M, Read<M>>,
    backoff: &mut Backoff,
    upkeep: &Upkeep,
) -> Result<Option<Index>, StopReason> {
    if !backoff.is_over() {
        return Ok(None);
    }
    let mut saved = applying.save_if_due();
    if matches!(saved, Err(NotSaved::NoSpace(_))) && upkeep.release_reserve() {
        saved = applying.save_if_due();
    }
    match saved {
        Ok(index) => {
            backoff.reset();
            Ok(index)
        }
        Err(NotSaved::NoSpace(error)) => {
            let what = "cannot save the state machine";
            upkeep.failures.record(Chore::Save, what, &error);
            backoff.failed();
            Ok(None)
        }
        Err(NotSaved::Fatal(why)) => Err(why),
    }
}

/// Does a job, and returns the reads that can be answered now.
fn apply_one<M: Machine, R: std::io::Read>(
    applying: &mut Applying<M, Read<M>>,
    job: ToApply<M, R>,
    reports: &Reports<M::Output, R>,
) -> Result<Vec<Read<M>>, StopReason> {
    Ok(match job {
        ToApply::Entries(apply) => {
            let applied = apply_entries(applying, apply)?;
            let _ = reports.send(Done::Applied {
                work: applied.work,
                effects: applied.effects,
                members: applied.members,
            });
            applying.due_reads()
        }
        ToApply::Restore(info, reader, session) => {
            let outputs = applying.restore(&info, reader, session)?;
            let members = applying.members();
            let _ = reports.send(Done::Restored { outputs, members });
            applying.due_reads()
        }
        ToApply::Reads(reads) => applying.take_reads(reads),
        ToApply::Nothing => applying.due_reads(),
        ToApply::Sample(index, answer) => {
            let _ = answer.send(applying.sample(index));
            Vec::new()
        }
        ToApply::Snapshot => {
            applying.want_snapshot();
            Vec::new()
        }
    })
}

fn write_snapshots<N: SnapshotStore, O>(
    snapshots: &N,
    images: &Receiver<Result<SnapshotImage, StoreError>>,
    is_writing: &AtomicBool,
    upkeep: &Upkeep,
    reports: &Reports<O, N::Reader>,
) {
    let _guard = PanicGuard("raft-snapshot", StopKind::StateMachine, reports);
    while let Ok(image) = images.recv() {
        let report = match image.and_then(|image| image.make(snapshots, upkeep)) {
            Ok(Made::Stored(info)) => Done::SnapshotMade(info),
            Ok(Made::Streamed(info)) => Done::SnapshotOffered(info),
            Err(error) => {
                let failures = &upkeep.failures;
                failures.record(Chore::SnapshotWrite, "cannot take a snapshot", &error);
                Done::NoSnapshot(error)
            }
        };
        is_writing.store(false, Ordering::Release);
        if reports.send(report).is_err() {
            return;
        }
    }
}

#[cfg(test)]
mod tests;
