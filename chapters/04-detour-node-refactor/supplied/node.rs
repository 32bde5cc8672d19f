//! A node: the engine, its storage and its state machine.

use raft_kernel::{Config, Entry, MemoryStorage, NodeId, Payload, Proposed, RawNode};

use super::state::State;
use super::{Result, show};

/// One member of the cluster.
pub struct Node {
    raft: RawNode<MemoryStorage>,
    storage: MemoryStorage,
    state: State,
}

impl Node {
    /// Creates a node with an empty log.
    pub fn new(id: NodeId) -> Result<Self> {
        let storage = MemoryStorage::new();
        let config = Config {
            seed: 7,
            pre_vote: false,
            ..Config::new(id)
        };
        Ok(Node {
            raft: RawNode::new(&config, storage.clone())?,
            storage,
            state: State::default(),
        })
    }

    /// Handles one `Ready` after another, until the engine has no more work.
    pub fn settle(&mut self) -> Result<()> {
        while self.raft.has_ready() {
            self.turn()?;
        }
        Ok(())
    }

    fn turn(&mut self) -> Result<()> {
        let ready = self.raft.ready()?;
        show::ready(&ready);

        // Persist.
        self.storage.append(&ready.append.entries)?;
        if let Some(hard_state) = ready.append.hard_state {
            self.storage.set_hard_state(hard_state);
        }

        // Apply.
        for entry in &ready.apply.entries {
            self.apply(entry)?;
        }

        Ok(self.raft.advance(ready)?)
    }

    fn apply(&mut self, entry: &Entry) -> Result<()> {
        match &entry.payload {
            Payload::Command(command) => self.state.add(command)?,
            Payload::ConfChange(change) => {
                self.raft.apply_conf_change(change)?;
            }
            Payload::Empty => {}
        }
        Ok(())
    }
}
