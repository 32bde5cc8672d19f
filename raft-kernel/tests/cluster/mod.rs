//! An in-memory cluster that adds almost no overhead to measurements.
//!
//! It records nothing and reuses its buffers, so all allocations and almost all of the time belong
//! to the engine and `MemoryStorage`. Every run performs the same calls. `benches/costs` measures
//! this cluster, and `allocations.rs` limits its allocations.
//!
//! A cluster starts with a *past*: a log that all nodes have stored and applied. That way, a test
//! that needs a long log does not have to propose each entry.

#![allow(dead_code, unused_imports)] // The benches and the tests each use a part of it.

mod backlog;
mod commands;
mod node;
mod storage;

use raft_kernel::{Bytes, ConfChange, Message, NodeId, Role, StorageWrites};

pub(crate) use backlog::Backlog;
pub(crate) use commands::{carved, owned};
pub(crate) use node::{Node, Past, write};
pub(crate) use storage::Tally;

/// The size of a cluster, and how its nodes write.
#[derive(Clone, Copy, Debug)]
pub(crate) struct Shape {
    /// The number of voters.
    pub(crate) nodes: u64,
    pub(crate) writes: StorageWrites,
    /// The number of entries that every node has stored and applied.
    pub(crate) log: u64,
}

impl Shape {
    pub(crate) fn synchronous(nodes: u64) -> Self {
        Shape {
            nodes,
            writes: StorageWrites::Synchronous,
            log: 1,
        }
    }

    pub(crate) fn asynchronous(nodes: u64) -> Self {
        Shape {
            writes: StorageWrites::Asynchronous,
            ..Shape::synchronous(nodes)
        }
    }

    pub(crate) fn with_log(self, log: u64) -> Self {
        Shape { log, ..self }
    }
}

/// Nodes 1 to n and the messages between them. No clock advances by itself.
pub(crate) struct Cluster {
    pub(crate) nodes: Vec<Node>,
    /// The number of configuration changes so far.
    pub(crate) changes: u64,
    outbox: Vec<Message>,
    in_delivery: Vec<Message>,
}

impl Cluster {
    /// Creates a cluster with node 1 as the leader.
    pub(crate) fn start(shape: Shape) -> Self {
        let past = Past::applied(shape.log);
        let node = |id| Node::start(id, shape.nodes, shape.writes, &past);
        let mut cluster = Cluster::of((1..=shape.nodes).map(node).collect());
        cluster.leader().raft.campaign().expect("a campaign");
        cluster.settle();
        assert_eq!(cluster.leader().raft.role(), Role::Leader);
        cluster
    }

    /// Creates a cluster without a leader. The ids of the nodes are 1, 2, and so on.
    pub(crate) fn of(nodes: Vec<Node>) -> Self {
        Cluster {
            nodes,
            changes: 0,
            outbox: Vec::new(),
            in_delivery: Vec::new(),
        }
    }

    /// Returns node 1.
    pub(crate) fn leader(&mut self) -> &mut Node {
        self.nodes.first_mut().expect("a cluster has a first node")
    }

    /// Proposes a command on the leader.
    pub(crate) fn propose(&mut self, command: impl Into<Bytes>) {
        let proposed = self.leader().raft.propose(command);
        proposed.expect("the leader accepts the proposal");
    }

    /// Proposes the commands in batches, and waits until all nodes have applied each batch.
    pub(crate) fn commit<C: Into<Bytes>>(
        &mut self,
        commands: impl ExactSizeIterator<Item = C>,
        batch: usize,
    ) {
        for (place, command) in (1..).zip(commands) {
            self.propose(command);
            if place % batch == 0 {
                self.settle();
            }
        }
        self.settle();
    }

    /// Changes the configuration on every node.
    pub(crate) fn change(&mut self, change: ConfChange) {
        let proposed = self.leader().raft.propose_conf_change(change);
        proposed.expect("the leader accepts it");
        self.changes += 1;
        self.settle();
    }

    /// Processes all `Ready`s and delivers all messages until there is nothing left to do.
    pub(crate) fn settle(&mut self) {
        while self.turn() {}
    }

    /// Processes the `Ready`s of all nodes, and then delivers their messages. Returns `false` if
    /// there was nothing to do.
    pub(crate) fn turn(&mut self) -> bool {
        let mut busy = false;
        for node in &mut self.nodes {
            busy |= node.work(&mut self.outbox);
        }
        std::mem::swap(&mut self.outbox, &mut self.in_delivery);
        for message in self.in_delivery.drain(..) {
            busy = true;
            // The configuration may contain nodes that do not exist.
            if let Some(node) = self.nodes.get_mut(place_of(message.to)) {
                node.raft.step(message).expect("a valid message");
            }
        }
        busy
    }

    /// Advances the leader's clock, and completes a round of heartbeats.
    pub(crate) fn heartbeat(&mut self) {
        self.leader().raft.tick().expect("a tick");
        self.settle();
    }

    /// Returns the number of commands that each node has applied.
    pub(crate) fn applied(&self) -> impl Iterator<Item = u64> + '_ {
        self.nodes.iter().map(|node| node.commands)
    }

    /// Compacts the log of every node to the given length.
    pub(crate) fn compact_to(&mut self, length: u64) {
        for node in &mut self.nodes {
            node.compact_to(length);
        }
    }

    /// Returns the calls to the storage of all nodes so far.
    pub(crate) fn storage(&self) -> Tally {
        self.nodes.iter().map(|node| node.storage.tally()).sum()
    }
}

fn place_of(id: NodeId) -> usize {
    usize::try_from(id - 1).expect("the id fits in a `usize`")
}
