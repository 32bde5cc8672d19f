//! A node: the engine, its storage and the state machine.
//!
//! These three parts are private to `Node`. So this file is the only place where you need to check
//! that the loop keeps the order *persist, then send, then apply*.

use raft_kernel::{ConfChange, Error, MemoryStorage, Payload, Proposed, RawNode, Status};

use crate::command_list::CommandList;
use crate::single_node::start;
use crate::{Result, Turn};

/// A node with its storage and its state machine.
pub struct Node {
    raft: RawNode<MemoryStorage>,
    storage: MemoryStorage,
    machine: CommandList,
}

impl Node {
    /// Creates a node and bootstraps a cluster with this node as its only member.
    pub fn start(seed: u64) -> Result<Self> {
        let (raft, storage) = start(seed)?;
        Ok(Node {
            raft,
            storage,
            machine: CommandList::default(),
        })
    }

    /// Tells the node that one tick has passed.
    pub fn tick(&mut self) -> Result<()> {
        Ok(self.raft.tick()?)
    }

    /// Proposes a one-byte command.
    ///
    /// # Errors
    /// [`Error::ProposalDropped`], for example while there is no leader.
    pub fn propose(&mut self, command: u8) -> std::result::Result<Proposed, Error> {
        self.raft.propose(vec![command])
    }

    /// Proposes a configuration change.
    ///
    /// # Errors
    /// [`Error::ProposalDropped`], for example while there is no leader.
    pub fn propose_conf_change(
        &mut self,
        change: ConfChange,
    ) -> std::result::Result<Proposed, Error> {
        self.raft.propose_conf_change(change)
    }

    /// Runs one turn of the loop. Returns `None` if there is nothing to do.
    ///
    /// # Errors
    /// If the storage, the engine or the state machine fails. The node must then stop.
    pub fn turn(&mut self) -> Result<Option<Turn>> {
        if !self.raft.has_ready() {
            return Ok(None);
        }
        let ready = self.raft.ready()?;
        let turn = Turn::of(&ready);

        // Persist: the entries, then the hard state.
        self.storage.append(&ready.append.entries)?;
        if let Some(hard_state) = ready.append.hard_state {
            self.storage.set_hard_state(hard_state);
        }

        // Send: skipped. There is no other node.

        // Apply: commands to the state machine, configuration changes to the engine.
        for entry in &ready.apply.entries {
            match &entry.payload {
                Payload::Command(command) => self.machine.apply(command)?,
                Payload::ConfChange(change) => drop(self.raft.apply_conf_change(change)?),
                Payload::Empty => {}
            }
        }

        self.raft.advance(ready)?;
        Ok(Some(turn))
    }

    /// The state of the engine: role, term, commit index and so on.
    pub fn status(&self) -> Status {
        self.raft.status()
    }

    /// The node's storage. Use it only for reading: a write would bypass the loop.
    pub fn storage(&self) -> &MemoryStorage {
        &self.storage
    }

    /// The node's state machine.
    pub fn machine(&self) -> &CommandList {
        &self.machine
    }
}
