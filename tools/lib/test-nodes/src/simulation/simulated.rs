//! The interface between the simulation and its nodes.

use raft_kernel::{MemoryStorage, NodeId};

use crate::Result;
use crate::cluster::Replica;
use crate::snapshots::{Node, Paced, Sum};

/// A node that the simulation can run, crash and restart.
pub trait Simulated: Replica<Command = u64> + Sized {
    /// Creates a founding member of a new cluster with these voters. The node compacts its log when
    /// it has applied at least `pace` entries since its last snapshot.
    fn found(id: NodeId, voters: &[NodeId], seed: u64, pace: u64) -> Result<Self>;
    /// Restarts a node from its storage.
    fn start(id: NodeId, seed: u64, pace: u64, storage: MemoryStorage) -> Result<Self>;
    /// The node's storage, which survives a crash.
    fn storage(&self) -> &MemoryStorage;
    /// The sum in the node's state machine.
    fn total(&self) -> u64;
    /// Stops the node as a crash would: only its storage is left.
    fn stop(self) -> MemoryStorage;
}

impl Simulated for Paced<Sum> {
    fn found(id: NodeId, voters: &[NodeId], seed: u64, pace: u64) -> Result<Self> {
        Paced::new(Node::found(id, voters, seed)?, pace)
    }

    fn start(id: NodeId, seed: u64, pace: u64, storage: MemoryStorage) -> Result<Self> {
        Paced::new(Node::start(id, seed, storage)?, pace)
    }

    fn storage(&self) -> &MemoryStorage {
        self.node().storage()
    }

    fn total(&self) -> u64 {
        self.node().machine().total()
    }

    fn stop(self) -> MemoryStorage {
        self.into_storage()
    }
}
