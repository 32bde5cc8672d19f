//! A simulated node: the same parts as a real one, without threads.

use std::collections::VecDeque;
use std::path::PathBuf;

use raft_kernel::{AppendWork, ConfState, Error as EngineError, Index, Message, NodeId};

use crate::core::{Apply, Core, ReadyReads, Settings, SnapshotWork, Terms, Unneeded};
use crate::machine::Machine;
use crate::machine::encoding::{Incompatible, label_of};
use crate::replica::Member;
use crate::stop::{StopKind, StopReason};
use crate::store::{
    Identity, SnapshotFiles, SnapshotInfo, SnapshotReader, SnapshotStore, Stable, StableFile,
    StableStore, StoreError,
};
use crate::testing::SimulatedDirectory;
use crate::wal::{Wal, WalReader, WalSettings};
use crate::work::{
    Applying, DiskWriter, Limits, Made, NotSaved, Recovered, SaveRules, SnapshotImage, recover,
};

pub(super) type Log = Wal<SimulatedDirectory>;
pub(super) type Reader = WalReader<SimulatedDirectory>;
pub(super) type Snapshots = SnapshotFiles<SimulatedDirectory>;

/// Small log settings, so that even a short run creates several segments and reads entries from the
/// files.
const LOG: WalSettings = WalSettings {
    segment_bytes: 4096,
    cache_bytes: 1024,
};

/// Low limits, so that a short run has several snapshots.
const RULES: SaveRules = SaveRules {
    snapshots: Limits {
        entries: 25,
        bytes: u64::MAX,
    },
    saves: Limits {
        entries: 15,
        bytes: u64::MAX,
    },
};

/// The number of entries to retain in the log even though a snapshot or saved state covers them.
const KEPT: u64 = 10;

/// A node, running or not.
pub(super) struct Server<M: Machine> {
    pub(super) id: NodeId,
    pub(super) disk: SimulatedDirectory,
    /// The directory for a state machine that keeps its own state, or `None` for other machines.
    pub(super) directory: Option<PathBuf>,
    /// The number of times that the node was started. Events from before its latest start are
    /// ignored.
    pub(super) life: u64,
    /// The terms that the node has saved.
    pub(super) terms: Terms,
    pub(super) running: Option<Running<M>>,
}

/// A job for the state machine.
pub(super) enum Task {
    Apply(Apply),
    Restore(SnapshotInfo, SnapshotReader<SimulatedDirectory>),
    Read(ReadyReads<u64>),
    /// Take a snapshot.
    Snapshot,
}

pub(super) struct Running<M: Machine> {
    pub(super) core: Core<Reader, u64, u64, M::Output>,
    pub(super) disk_writer: DiskWriter<Log, StableFile<SimulatedDirectory>, Snapshots>,
    pub(super) snapshots: Snapshots,
    pub(super) applying: Applying<M, u64>,
    /// The writes that wait for the disk.
    pub(super) to_store: Vec<AppendWork>,
    /// The writes in progress, the commit index, and whether that index must be synced.
    pub(super) storing_now: (Vec<AppendWork>, Index, bool),
    /// The commit index to store with the next writes.
    pub(super) commit: Index,
    pub(super) sync_commit: bool,
    pub(super) disk_is_busy: bool,
    pub(super) to_apply: VecDeque<Task>,
    pub(super) is_applying: bool,
    pub(super) image: Option<SnapshotImage>,
    /// What can be removed from the disk.
    pub(super) unneeded: Vec<Unneeded>,
    /// How many of this node's applied commands were already checked against the other nodes.
    pub(super) compared: usize,
}

/// Why a simulated node stopped.
#[derive(Debug)]
pub(super) enum Stopped {
    /// A store failed, which is expected if the simulation made the disk fail.
    Disk(StoreError),
    /// The engine failed, which must never happen.
    Engine(EngineError),
}

impl From<StoreError> for Stopped {
    fn from(error: StoreError) -> Self {
        Stopped::Disk(error)
    }
}

impl From<StopReason> for Stopped {
    fn from(reason: StopReason) -> Self {
        Stopped::Disk(match reason.kind {
            StopKind::Incompatible => StoreError::new(Incompatible(reason.message)),
            _ => StoreError::new(reason),
        })
    }
}

impl From<EngineError> for Stopped {
    fn from(error: EngineError) -> Self {
        Stopped::Engine(error)
    }
}

impl<M: Machine> Server<M> {
    pub(super) fn new(id: NodeId, directory: Option<PathBuf>) -> Self {
        Server {
            id,
            disk: SimulatedDirectory::new(),
            directory,
            life: 0,
            terms: Terms::default(),
            running: None,
        }
    }

    /// The same machine with another program, which is not running yet.
    pub(super) fn with_program<N: Machine>(&self) -> Server<N> {
        Server {
            id: self.id,
            disk: self.disk.clone(),
            directory: self.directory.clone(),
            life: self.life,
            terms: self.terms.clone(),
            running: None,
        }
    }

    pub(super) fn member(&self) -> Member {
        Member {
            address: format!("node-{}:1", self.id),
            incarnation: self.id,
        }
    }

    /// Starts the node from the contents of its disk. The first node bootstraps the cluster.
    pub(super) fn start(&mut self, seed: u64) -> Result<(), Stopped> {
        self.life += 1;
        let log = Wal::open(self.disk.clone(), LOG).map_err(StoreError::from)?;
        let mut stable = StableFile::open(self.disk.clone())?;
        let saved = match stable.load()? {
            Some(saved) => saved,
            None => {
                let saved = Stable {
                    identity: Identity {
                        cluster: 1,
                        node: self.id,
                        incarnation: self.id,
                    },
                    term: 0,
                    vote: None,
                };
                stable.save(&saved)?;
                saved
            }
        };
        let snapshots = SnapshotFiles::new(self.disk.clone());
        let recovered = recover(
            (log, stable, snapshots.clone()),
            saved,
            self.directory.as_deref(),
            &M::open,
        );
        let Recovered {
            disk_writer,
            mut replica,
            start,
        } = recovered?;
        replica.label = Some(label_of::<M>(0));
        let applying = Applying::new(replica, saved.identity, start.keeps_state, RULES);
        let settings = Settings {
            seed,
            kept_entries: KEPT,
        };
        let mut core = Core::new(start, settings, |_| {})?;
        core.set_program::<M>(0, *M::CLUSTER_VERSIONS.end(), &applying.members());
        core.resume_terms(self.terms.clone());
        if self.id == 1 {
            // Try to bootstrap at each start, because a crash may have torn the write of the first
            // entry.
            match core.bootstrap(vec![(core.status().id, self.member().context().into())]) {
                Ok(()) | Err(EngineError::AlreadyBootstrapped) => {}
                Err(error) => return Err(error.into()),
            }
        }
        self.running = Some(Running {
            core,
            disk_writer,
            snapshots,
            applying,
            to_store: Vec::new(),
            storing_now: Default::default(),
            commit: 0,
            sync_commit: false,
            disk_is_busy: false,
            to_apply: VecDeque::new(),
            is_applying: false,
            image: None,
            unneeded: Vec::new(),
            compared: 0,
        });
        Ok(())
    }
}

impl<M: Machine> Running<M> {
    /// Starts all queued writes, unless the disk is busy. Returns whether it started any.
    pub(super) fn begin_storing(&mut self) -> bool {
        if self.disk_is_busy || (self.to_store.is_empty() && !self.sync_commit) {
            return false;
        }
        self.storing_now = (
            std::mem::take(&mut self.to_store),
            self.commit,
            std::mem::take(&mut self.sync_commit),
        );
        self.disk_is_busy = true;
        true
    }

    /// Completes the write. Returns the messages that were waiting for it.
    pub(super) fn end_storing(&mut self) -> Result<Vec<Message>, Stopped> {
        let (works, commit, sync_commit) = std::mem::take(&mut self.storing_now);
        let arrived = self.disk_writer.store(&works, commit, sync_commit)?;
        self.disk_is_busy = false;
        let restores = arrived
            .into_iter()
            .map(|(info, reader)| Task::Restore(info, reader));
        self.to_apply.extend(restores);
        let mut messages = Vec::new();
        for work in works {
            messages.extend(self.core.stored(work)?);
        }
        Ok(messages)
    }

    /// Runs the next job of the state machine. Returns the reads that can be answered.
    pub(super) fn apply_next(&mut self) -> Result<Vec<u64>, Stopped> {
        let reads = match self.to_apply.pop_front() {
            None => Vec::new(),
            Some(Task::Read(reads)) => self.applying.take_reads(reads),
            Some(Task::Restore(info, reader)) => {
                let session = self.core.session();
                let restored = self.applying.restore(&info, reader, session);
                let outputs = restored?;
                self.core
                    .restored(outputs.as_ref(), &self.applying.members());
                self.compared = 0;
                self.applying.due_reads()
            }
            Some(Task::Apply(apply)) => {
                let applied = self.applying.apply(apply)?;
                let members = applied.members.as_ref();
                self.core.applied(applied.work, applied.effects, members)?;
                self.applying.due_reads()
            }
            Some(Task::Snapshot) => {
                self.applying.want_snapshot();
                Vec::new()
            }
        };
        match self.applying.save_if_due() {
            Ok(Some(index)) => self.unneeded.push(self.core.saved(index)),
            Ok(None) | Err(NotSaved::NoSpace(_)) => {}
            Err(NotSaved::Fatal(why)) => return Err(why.into()),
        }
        if self.image.is_none() {
            self.image = self.applying.image_if_due()?;
        }
        Ok(reads)
    }

    /// Queues the snapshot work that the core requests: writing a snapshot for another node, or
    /// removing data that is no longer needed.
    pub(super) fn take_snapshot_work(&mut self) {
        match self.core.snapshot_work() {
            Some(SnapshotWork::Write) => self.to_apply.push_back(Task::Snapshot),
            Some(SnapshotWork::Remove(unneeded)) => self.unneeded.push(unneeded),
            None => {}
        }
    }

    /// Whether there is work for [`maintain`](Running::maintain).
    pub(super) fn needs_maintenance(&self) -> bool {
        self.image.is_some() || !self.unneeded.is_empty()
    }

    /// Writes the pending snapshot, if any, and removes what is no longer needed. Returns whether
    /// there was a snapshot.
    pub(super) fn maintain(&mut self) -> Result<bool, Stopped> {
        let image = self.image.take();
        let has_image = image.is_some();
        if let Some(image) = image {
            match image.make(&self.snapshots, &self.disk_writer.upkeep()) {
                Ok(Made::Stored(info)) => self.unneeded.push(self.core.made_snapshot(&info)),
                Ok(Made::Streamed(info)) => self.core.offered_snapshot(&info),
                Err(error) if error.is_storage_full() => self.core.snapshot_failed()?,
                // A real node would carry on, but a test should learn of the failure.
                Err(error) => return Err(error.into()),
            }
        }
        for unneeded in std::mem::take(&mut self.unneeded) {
            self.disk_writer.compact(unneeded)?;
            self.core.removed();
        }
        Ok(has_image)
    }

    pub(super) fn conf_state(&self) -> ConfState {
        self.applying.members().conf_state
    }
}

/// Copies at most `limit` bytes of a snapshot to another node's disk. Returns whether the transfer
/// is complete.
pub(super) fn transfer(
    from: &Snapshots,
    to: &SimulatedDirectory,
    info: &SnapshotInfo,
    limit: u64,
) -> Result<bool, StoreError> {
    let to = SnapshotFiles::new(to.clone());
    let sent = from.send(info)?;
    let (mut received, mut at) = to.receive(info)?;
    let end = info.length.min(at.saturating_add(limit));
    let mut piece = [0; 512];
    while at < end {
        let length = usize::try_from(end - at)
            .unwrap_or(usize::MAX)
            .min(piece.len());
        let read = from.read_sent(&sent, &mut piece[..length], at)?;
        to.write_received(&mut received, &piece[..read])?;
        at += read as u64;
    }
    if at < info.length {
        return Ok(false);
    }
    to.finish_received(received)?;
    Ok(true)
}
