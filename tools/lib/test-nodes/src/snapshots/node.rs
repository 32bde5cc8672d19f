//! A node with snapshots (section 7 of the paper).
//!
//! Four rules keep snapshots safe. A snapshot covers applied entries only. It includes the
//! configuration as of its last entry. Only entries that a snapshot covers are discarded. And a
//! node that sends a snapshot reports to its engine whether the snapshot was delivered; without
//! that report, a lost snapshot is never sent again.

use std::fmt;

use raft_kernel::{
    ConfState, Index, MemoryStorage, Message, MessageBody, NodeId, Payload, RawNode, Snapshot,
    SnapshotOutcome, Status, Storage,
};

use super::StateMachine;
use crate::cluster::{Post, Promise, Proposal, Proposals, Replica, config, step, write_status};
use crate::{Result, Turn};

/// A node: the engine, its storage and a state machine.
pub struct Node<M> {
    raft: RawNode<MemoryStorage>,
    storage: MemoryStorage,
    machine: M,
    /// The configuration as of the last applied entry.
    conf_state: ConfState,
    proposals: Proposals,
}

impl<M: StateMachine> Node<M> {
    /// Creates a founding member of a new cluster. Every founder must be given the same
    /// `voters`, including its own id.
    pub fn found(id: NodeId, voters: &[NodeId], seed: u64) -> Result<Self> {
        let mut node = Node::start(id, seed, MemoryStorage::new())?;
        node.raft.bootstrap(voters.iter().map(|id| (*id, "")))?;
        Ok(node)
    }

    /// Creates a node with an empty log. It waits for a leader to contact it.
    pub fn join(id: NodeId, seed: u64) -> Result<Self> {
        Node::start(id, seed, MemoryStorage::new())
    }

    /// Starts a node from its storage. The state machine begins with the stored snapshot;
    /// the entries after it are applied again once the node knows that they are committed.
    ///
    /// # Errors
    /// Fails if the state machine cannot read the snapshot.
    pub fn start(id: NodeId, seed: u64, storage: MemoryStorage) -> Result<Self> {
        let snapshot = storage.snapshot()?;
        let machine = if snapshot.is_empty() {
            M::default()
        } else {
            M::restore(&snapshot.data)?
        };
        Ok(Node {
            raft: RawNode::new(&config(id, seed), storage.clone())?,
            storage,
            machine,
            conf_state: snapshot.conf_state,
            proposals: Proposals::default(),
        })
    }

    /// Takes a snapshot up to the last applied entry, and discards the entries that the snapshot
    /// covers. Does nothing if the latest snapshot is still up to date. Returns the index of the
    /// last applied entry.
    pub fn compact(&mut self) -> Result<Index> {
        let applied = self.raft.status().applied;
        if applied > self.storage.snapshot()?.index {
            let (conf_state, data) = (self.conf_state.clone(), self.machine.snapshot());
            self.storage.create_snapshot(applied, conf_state, data)?;
            self.storage.compact(applied)?;
        }
        Ok(applied)
    }

    /// Replaces the log and the state machine with a snapshot from the leader.
    fn install(&mut self, snapshot: &Snapshot) -> Result<()> {
        // Restore before storing: invalid bytes must not replace a valid log.
        let machine = M::restore(&snapshot.data)?;
        self.storage.apply_snapshot(snapshot.clone())?;
        self.machine = machine;
        self.conf_state = snapshot.conf_state.clone();
        self.proposals.covered(snapshot.index);
        Ok(())
    }

    /// The node's storage, which survives a restart.
    pub fn storage(&self) -> &MemoryStorage {
        &self.storage
    }

    /// The state machine, which reflects all commands applied so far.
    pub fn machine(&self) -> &M {
        &self.machine
    }

    /// Stops the node as a crash would: only its storage is left.
    pub fn into_storage(self) -> MemoryStorage {
        self.storage
    }
}

impl<M: StateMachine> Replica for Node<M> {
    type Command = M::Command;

    fn tick(&mut self) -> Result<()> {
        Ok(self.raft.tick()?)
    }

    fn step(&mut self, message: Message) -> Result<()> {
        step(&mut self.raft, message)
    }

    fn propose(&mut self, proposal: Proposal<M::Command>, promise: Promise) -> Result<()> {
        let proposal = proposal.encoded(M::encode);
        Ok(self.proposals.propose(&mut self.raft, proposal, promise)?)
    }

    fn turn(&mut self, post: &mut dyn Post) -> Result<Option<Turn>> {
        if !self.raft.has_ready() {
            return Ok(None);
        }
        let mut ready = self.raft.ready()?;
        let turn = Turn::of(&ready);

        // Persist: the snapshot, then the entries after it, then the hard state.
        if let Some(snapshot) = &ready.append.snapshot {
            self.install(snapshot)?;
        }
        self.storage.append(&ready.append.entries)?;
        if let Some(hard_state) = ready.append.hard_state {
            self.storage.set_hard_state(hard_state);
        }

        // Send: drop what cannot be delivered, and tell the engine.
        for message in ready.take_messages() {
            send(&mut self.raft, post, message);
        }

        // Apply each entry, and then answer its proposer.
        for entry in &ready.apply.entries {
            match &entry.payload {
                Payload::Command(command) => self.machine.apply(command)?,
                Payload::ConfChange(change) => {
                    let result = self.raft.apply_conf_change(change);
                    if let Some(conf_state) = self.proposals.changed(entry, result)? {
                        self.conf_state = conf_state;
                    }
                }
                Payload::Empty => {}
            }
            self.proposals.applied(entry);
        }

        self.raft.advance(ready)?;
        Ok(Some(turn))
    }

    fn status(&self) -> Status {
        self.raft.status()
    }
}

/// Sends a message and reports to the engine whether it was delivered.
///
/// A snapshot counts as delivered once it is in the receiver's inbox. If the snapshot is lost after
/// that, the receiver rejects the entries that come next, and the engine sends another snapshot.
pub(crate) fn send(raft: &mut RawNode<MemoryStorage>, post: &mut dyn Post, message: Message) {
    let to = message.to;
    let is_snapshot = matches!(message.body, MessageBody::InstallSnapshot { .. });
    let sent = post.send(message);
    if sent.is_err() {
        raft.report_unreachable(to);
    }
    if is_snapshot {
        raft.report_snapshot(
            to,
            match sent {
                Ok(()) => SnapshotOutcome::Arrived,
                Err(_) => SnapshotOutcome::Failed,
            },
        );
    }
}

/// Writes the node's status in one line.
impl<M: StateMachine> fmt::Display for Node<M> {
    fn fmt(&self, f: &mut fmt::Formatter<'_>) -> fmt::Result {
        write_status(&self.status(), &self.storage, f)?;
        write!(f, ", {}", self.machine)
    }
}
