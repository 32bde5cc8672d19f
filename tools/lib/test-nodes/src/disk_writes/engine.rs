//! The parts that the synchronous and the asynchronous loop share: the engine and the node's own
//! bookkeeping. Nothing here waits for a disk or a state machine.

use std::fmt;

use raft_kernel::{
    Bytes, ConfState, Config, Entries, Index, MemoryStorage, Message, NodeId, Payload, RawNode,
    Snapshot, Status, Storage, StorageError, StorageWrites,
};

use crate::Result;
use crate::cluster::{Promise, Proposal, Proposals, config, step, write_status};

/// The engine, with the node's configuration and its unanswered proposals.
pub(crate) struct Engine {
    pub(crate) raft: RawNode<MemoryStorage>,
    pub(crate) storage: MemoryStorage,
    /// The configuration as of the last applied entry. If a snapshot from the leader is newer than
    /// that entry, this field holds the snapshot's configuration instead.
    conf_state: ConfState,
    /// The index at which the latest snapshot from a leader ends. Set once that snapshot is stored.
    received: Index,
    proposals: Proposals,
}

impl Engine {
    /// Starts an engine from its storage.
    pub(crate) fn start(
        id: NodeId,
        seed: u64,
        storage: MemoryStorage,
        storage_writes: StorageWrites,
    ) -> Result<Self> {
        let config = Config {
            storage_writes,
            ..config(id, seed)
        };
        let snapshot = storage.snapshot()?;
        Ok(Engine {
            raft: RawNode::new(&config, storage.clone())?,
            storage,
            conf_state: snapshot.conf_state,
            received: 0,
            proposals: Proposals::default(),
        })
    }

    pub(crate) fn found(&mut self, voters: &[NodeId]) -> Result<()> {
        Ok(self.raft.bootstrap(voters.iter().map(|id| (*id, "")))?)
    }

    pub(crate) fn tick(&mut self) -> Result<()> {
        Ok(self.raft.tick()?)
    }

    pub(crate) fn step(&mut self, message: Message) -> Result<()> {
        step(&mut self.raft, message)
    }

    /// Proposes a serialized command or a configuration change.
    pub(crate) fn propose(&mut self, proposal: Proposal<Vec<u8>>, promise: Promise) -> Result<()> {
        Ok(self.proposals.propose(&mut self.raft, proposal, promise)?)
    }

    /// Handles entries that the state machine has applied. Configuration changes take effect, and
    /// the proposers get their answers.
    pub(crate) fn applied(&mut self, entries: &Entries) -> Result<()> {
        for entry in entries {
            if let Payload::ConfChange(change) = &entry.payload {
                if entry.index <= self.received {
                    // A snapshot that arrived in the meantime already includes this change.
                    self.proposals.covered(entry.index);
                    continue;
                }
                let answer = self.raft.apply_conf_change(change);
                if let Some(conf_state) = self.proposals.changed(entry, answer)? {
                    self.conf_state = conf_state;
                }
            }
            self.proposals.applied(entry);
        }
        Ok(())
    }

    /// Records that a snapshot from the leader is stored. The snapshot's configuration is now in
    /// effect.
    pub(crate) fn received(&mut self, snapshot: &Snapshot) {
        self.received = snapshot.index;
        self.conf_state = snapshot.conf_state.clone();
    }

    /// Records that the state machine was restored from a received snapshot that ends at `index`.
    pub(crate) fn restored(&mut self, index: Index) {
        self.proposals.covered(index);
    }

    /// Creates a snapshot from `data`, the serialized state after the entry at `index`. Returns
    /// `None` if the leader has sent a newer snapshot in the meantime.
    pub(crate) fn own_snapshot(&self, index: Index, data: Bytes) -> Option<Snapshot> {
        (index > self.received).then(|| Snapshot {
            index,
            conf_state: self.conf_state.clone(),
            data,
            ..Snapshot::default()
        })
    }

    /// Discards the entries that a stored snapshot covers. Call this only in the loop's thread: the
    /// engine reads the log in several steps, and the log must not be compacted between them.
    pub(crate) fn forget(&mut self, index: Index) -> Result<()> {
        match self.storage.compact(index) {
            // A snapshot from the leader has already replaced these entries.
            Ok(()) | Err(StorageError::Compacted) => Ok(()),
            Err(error) => Err(error.into()),
        }
    }

    pub(crate) fn status(&self) -> Status {
        self.raft.status()
    }
}

/// Writes the node's state in one line.
impl fmt::Display for Engine {
    fn fmt(&self, f: &mut fmt::Formatter<'_>) -> fmt::Result {
        write_status(&self.status(), &self.storage, f)?;
        write!(f, ", {} waiting for an answer", self.proposals.len())
    }
}
