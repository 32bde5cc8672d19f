//! A node that compacts its log automatically.
//!
//! Each node decides independently when to compact, so nodes need not compact at the same entry.
//! The only rule is that an entry must not be discarded before it has been applied.

use std::fmt;

use raft_kernel::{Message, Status, Storage};

use super::{Node, StateMachine};
use crate::cluster::{Post, Promise, Proposal, Replica};
use crate::{Result, Turn};

/// A node that compacts its log when it has applied `every` entries since its last
/// snapshot.
pub struct Paced<M> {
    node: Node<M>,
    /// The node compacts its log once it has applied at least this many entries since its latest
    /// snapshot.
    every: u64,
}

impl<M: StateMachine> Paced<M> {
    /// Wraps `node` so that it compacts its log whenever it has applied at least `every`
    /// entries since its last snapshot.
    ///
    /// # Errors
    /// Fails if `every` is 0.
    pub fn new(node: Node<M>, every: u64) -> Result<Self> {
        if every == 0 {
            return Err("a log cannot be compacted every 0 entries; use 1 or more".into());
        }
        Ok(Paced { node, every })
    }

    /// The wrapped node, for reading its state.
    pub fn node(&self) -> &Node<M> {
        &self.node
    }

    /// Stops the node as a crash would: only its storage is left.
    pub fn into_storage(self) -> raft_kernel::MemoryStorage {
        self.node.into_storage()
    }
}

impl<M: StateMachine> Replica for Paced<M> {
    type Command = M::Command;

    fn turn(&mut self, post: &mut dyn Post) -> Result<Option<Turn>> {
        let turn = self.node.turn(post)?;
        if let Some(applied) = turn.as_ref().and_then(|turn| turn.committed.last()) {
            // Count entries from the latest snapshot, even if that snapshot came from the leader.
            let snapshot = self.node.storage().snapshot()?.index;
            if applied.index - snapshot >= self.every {
                self.node.compact()?;
            }
        }
        Ok(turn)
    }

    fn tick(&mut self) -> Result<()> {
        self.node.tick()
    }

    fn step(&mut self, message: Message) -> Result<()> {
        self.node.step(message)
    }

    fn propose(&mut self, proposal: Proposal<M::Command>, promise: Promise) -> Result<()> {
        self.node.propose(proposal, promise)
    }

    fn status(&self) -> Status {
        self.node.status()
    }
}

impl<M: StateMachine> fmt::Display for Paced<M> {
    fn fmt(&self, f: &mut fmt::Formatter<'_>) -> fmt::Result {
        self.node.fmt(f)
    }
}
