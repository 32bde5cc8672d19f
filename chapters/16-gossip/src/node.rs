//! A Raft node: the loop of chapter 08, without snapshots and restarts.

use std::collections::BTreeSet;
use std::error::Error;

use raft_kernel::{
    ConfState, Config, MemoryStorage, Message, NodeId, Payload, RawNode, Role, Snapshot, Storage,
};

use crate::detector::Detector;
use crate::repair;

/// A value, or any error.
pub type Result<T> = std::result::Result<T, Box<dyn Error + Send + Sync>>;

/// A voter or a learner. A write is a number that no other write has.
pub struct Node {
    /// The engine.
    pub raft: RawNode<MemoryStorage>,
    /// The writes that this node has proposed, and not yet applied.
    waiting: BTreeSet<u64>,
    /// The senders of Raft's messages in this period.
    heard: BTreeSet<NodeId>,
}

impl Node {
    /// Creates a node of a new cluster, from a snapshot that holds only the members.
    pub fn new(id: NodeId, members: ConfState, seed: u64) -> Result<Self> {
        let storage = MemoryStorage::from_snapshot(Snapshot {
            index: 1,
            term: 1,
            conf_state: members,
            ..Snapshot::default()
        });
        let config = Config {
            seed,
            forward_proposals: false,
            ..Config::new(id)
        };
        Ok(Node {
            raft: RawNode::new(&config, storage)?,
            waiting: BTreeSet::new(),
            heard: BTreeSet::new(),
        })
    }

    /// Whether this node believes that it leads.
    pub fn is_leader(&self) -> bool {
        self.raft.role() == Role::Leader
    }

    /// Passes a message from another node to the engine.
    pub fn step(&mut self, message: Message) -> Result<()> {
        self.heard.insert(message.from);
        match self.raft.step(message) {
            Err(error) if error.is_fatal() => Err(error.into()),
            _ => Ok(()),
        }
    }

    /// On a leader, proposes to replace a voter that is away. Call this once per period.
    pub fn repair(&mut self, detector: &Detector) -> Result<()> {
        let heard = std::mem::take(&mut self.heard);
        if self.is_leader()
            && let Some(swap) = repair::plan(&self.raft.status(), detector, &heard)
        {
            self.raft.propose_conf_change(swap)?;
        }
        Ok(())
    }

    /// Proposes a write.
    pub fn propose(&mut self, write: u64) -> Result<()> {
        self.raft.propose(write.to_be_bytes().to_vec())?;
        self.waiting.insert(write);
        Ok(())
    }

    /// Persists, sends and applies. Returns the writes that this node can now acknowledge.
    pub fn settle(&mut self, outbox: &mut Vec<Message>) -> Result<Vec<u64>> {
        let mut acknowledged = Vec::new();
        while self.raft.has_ready() {
            let mut ready = self.raft.ready()?;
            self.raft.storage().append(&ready.append.entries)?;
            if let Some(hard_state) = ready.append.hard_state {
                self.raft.storage().set_hard_state(hard_state);
            }
            outbox.extend(ready.take_messages());
            for entry in &ready.apply.entries {
                if let Some(change) = entry.conf_change() {
                    self.raft.apply_conf_change(change)?;
                } else if let Some(write) = decode(&entry.payload) {
                    acknowledged.extend(self.waiting.take(&write));
                }
            }
            self.raft.advance(ready)?;
        }
        Ok(acknowledged)
    }

    /// The writes in this node's log.
    pub fn writes(&self) -> Result<BTreeSet<u64>> {
        let storage = self.raft.storage();
        let log = storage.entries(storage.first_index()?..storage.last_index()? + 1, u64::MAX)?;
        Ok(log.iter().filter_map(|it| decode(&it.payload)).collect())
    }
}

fn decode(payload: &Payload) -> Option<u64> {
    match payload {
        Payload::Command(bytes) => Some(u64::from_be_bytes(*bytes.first_chunk()?)),
        _ => None,
    }
}
