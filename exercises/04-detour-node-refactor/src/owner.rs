//! Write: a node that owns its three parts.
//!
//! The tests use the nodes in `tools/lib/test-nodes`, not your crate.
//!
//! The chapter's `Node` supports only one kind of state machine, and has no peers to send messages
//! to. Yours works with any state machine, and sends messages. Write `start` and `turn`. Everything
//! else is given.
//!
//! `turn` has four steps, and their order matters: *persist, send, apply, advance*. The tests
//! inspect the storage whenever the node sends a message or applies a command.
//!
//! Create and bootstrap the engine of node 1 as on the page, with the given seed. A `Ready` has
//! `ready.append.entries`, `ready.append.hard_state`, `ready.take_messages()` and
//! `ready.apply.entries`. The payload of an entry is `Payload::Command(command)`,
//! `Payload::ConfChange(change)` or `Payload::Empty`. A configuration change goes to the engine:
//! `self.raft.apply_conf_change(change)?`.

use raft_kernel::{ConfChange, Config, MemoryStorage, Message, Payload, RawNode, Status};
use test_nodes::Result;

/// What a node needs from its state machine.
pub trait Machine {
    /// Applies the next committed command. After an error, the node must stop.
    fn apply(&mut self, command: &[u8]) -> Result<()>;
}

/// A node with its three parts.
pub struct Node<M> {
    raft: RawNode<MemoryStorage>,
    storage: MemoryStorage,
    machine: M,
}

impl<M: Machine> Node<M> {
    /// Bootstraps a cluster of one with this state machine.
    pub fn start(seed: u64, machine: M) -> Result<Self> {
        todo!("start: make an engine and its storage, and combine the three parts")
    }

    /// Runs one turn of the loop, if there is any work, and passes each message to `send`. Returns
    /// whether there was any work.
    pub fn turn(&mut self, send: &mut dyn FnMut(Message)) -> Result<bool> {
        todo!("turn: persist, send, apply, advance")
    }

    /// Advances the node's clock by one tick.
    pub fn tick(&mut self) -> Result<()> {
        Ok(self.raft.tick()?)
    }

    /// Receives a message from another node.
    pub fn step(&mut self, message: Message) -> Result<()> {
        Ok(self.raft.step(message)?)
    }

    /// Proposes a command.
    pub fn propose(&mut self, command: &[u8]) -> Result<()> {
        self.raft.propose(command.to_vec())?;
        Ok(())
    }

    /// Proposes a configuration change.
    pub fn propose_conf_change(&mut self, change: ConfChange) -> Result<()> {
        self.raft.propose_conf_change(change)?;
        Ok(())
    }

    /// The status of the engine.
    pub fn status(&self) -> Status {
        self.raft.status()
    }

    /// The storage of the node.
    pub fn storage(&self) -> &MemoryStorage {
        &self.storage
    }

    /// The state machine.
    pub fn machine(&self) -> &M {
        &self.machine
    }
}
