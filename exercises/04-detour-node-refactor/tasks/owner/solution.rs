//! A node that owns its three parts and works in this order: persist, send, apply, advance.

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
        let storage = MemoryStorage::new();
        let config = Config {
            seed,
            pre_vote: false,
            ..Config::new(1)
        };
        let mut raft = RawNode::new(&config, storage.clone())?;
        raft.bootstrap([(1, "")])?;
        Ok(Node {
            raft,
            storage,
            machine,
        })
    }

    /// Runs one turn of the loop, if there is any work, and passes each message to `send`. Returns
    /// whether there was any work.
    pub fn turn(&mut self, send: &mut dyn FnMut(Message)) -> Result<bool> {
        if !self.raft.has_ready() {
            return Ok(false);
        }
        let mut ready = self.raft.ready()?;
        self.storage.append(&ready.append.entries)?;
        if let Some(hard_state) = ready.append.hard_state {
            self.storage.set_hard_state(hard_state);
        }
        ready.take_messages().for_each(send);
        for entry in &ready.apply.entries {
            match &entry.payload {
                Payload::Command(command) => self.machine.apply(command)?,
                Payload::ConfChange(change) => drop(self.raft.apply_conf_change(change)?),
                Payload::Empty => {}
            }
        }
        self.raft.advance(ready)?;
        Ok(true)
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
