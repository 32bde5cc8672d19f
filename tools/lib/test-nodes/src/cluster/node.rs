//! A node that exchanges messages with other nodes.
//!
//! The order of the loop is *persist, then send, then apply*. A node does not depend on
//! threads or channels: a [`Post`] delivers its messages.

use std::fmt;

use raft_kernel::{Config, MemoryStorage, Message, NodeId, Payload, RawNode, Status};

use super::write_status;
use super::{Post, Promise, Proposal, Proposals, Replica};
use crate::command_list::CommandList;
use crate::{Result, Turn};

/// A node with its storage, its state machine and its pending proposals.
pub struct Node {
    raft: RawNode<MemoryStorage>,
    storage: MemoryStorage,
    machine: CommandList,
    proposals: Proposals,
}

impl Node {
    /// Creates a node and bootstraps a cluster with this node as its only member. `seed`
    /// determines its election timeouts.
    pub fn found(id: NodeId, seed: u64) -> Result<Self> {
        let mut node = Node::join(id, seed)?;
        node.raft.bootstrap([(id, "")])?;
        Ok(node)
    }

    /// Creates a node with an empty log. It waits for a leader to contact it.
    pub fn join(id: NodeId, seed: u64) -> Result<Self> {
        let storage = MemoryStorage::new();
        Ok(Node {
            raft: RawNode::new(&config(id, seed), storage.clone())?,
            storage,
            machine: CommandList::default(),
            proposals: Proposals::default(),
        })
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

/// The settings of a node in a cluster of several nodes.
pub(crate) fn config(id: NodeId, seed: u64) -> Config {
    Config {
        seed,
        election_ticks: 10,
        heartbeat_ticks: 1,
        // A follower cannot report the outcome of a proposal that it has forwarded.
        forward_proposals: false,
        ..Config::new(id)
    }
}

/// Passes a message from another node to the engine. An invalid message is ignored: the sender is
/// at fault, so this node has no reason to stop.
///
/// # Errors
/// If the engine fails. The node must then stop.
pub(crate) fn step(raft: &mut RawNode<MemoryStorage>, message: Message) -> Result<()> {
    match raft.step(message) {
        Err(error) if error.is_fatal() => Err(error.into()),
        _ => Ok(()),
    }
}

impl Replica for Node {
    type Command = u8;

    fn tick(&mut self) -> Result<()> {
        Ok(self.raft.tick()?)
    }

    fn step(&mut self, message: Message) -> Result<()> {
        step(&mut self.raft, message)
    }

    fn propose(&mut self, proposal: Proposal<u8>, promise: Promise) -> Result<()> {
        let proposal = proposal.encoded(|byte| vec![*byte]);
        Ok(self.proposals.propose(&mut self.raft, proposal, promise)?)
    }

    fn turn(&mut self, post: &mut dyn Post) -> Result<Option<Turn>> {
        if !self.raft.has_ready() {
            return Ok(None);
        }
        let mut ready = self.raft.ready()?;
        let turn = Turn::of(&ready);

        // Persist: the entries, then the hard state.
        self.storage.append(&ready.append.entries)?;
        if let Some(hard_state) = ready.append.hard_state {
            self.storage.set_hard_state(hard_state);
        }

        // Send: drop what cannot be delivered, and tell the engine.
        for message in ready.take_messages() {
            if let Err(undelivered) = post.send(message) {
                self.raft.report_unreachable(undelivered.to());
            }
        }

        // Apply each entry, and then answer its proposer.
        for entry in &ready.apply.entries {
            match &entry.payload {
                Payload::Command(command) => self.machine.apply(command)?,
                Payload::ConfChange(change) => {
                    let result = self.raft.apply_conf_change(change);
                    self.proposals.changed(entry, result)?;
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

/// Describes the state of the node in one line.
impl fmt::Display for Node {
    fn fmt(&self, f: &mut fmt::Formatter<'_>) -> fmt::Result {
        write_status(&self.status(), &self.storage, f)?;
        write!(f, ", {}", self.machine)
    }
}
