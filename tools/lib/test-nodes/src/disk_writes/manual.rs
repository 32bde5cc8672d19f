//! Asynchronous nodes without threads. Their disks and state machines do their jobs only when the
//! caller says so.
//!
//! The caller decides when a write finishes, so it can try every order of events.

use std::collections::BTreeMap;

use raft_kernel::{MemoryStorage, Message, NodeId, Role};

use super::{Asynchronous, Hands, SlowDisk, append, apply};
use crate::Result;
use crate::cluster::{ByHand, Post, Proposal, Replica, Ticket, Undelivered};
use crate::snapshots::StateMachine;

/// The maximum number of ticks that an election may take, and the maximum number of rounds in
/// [`ManualCluster::settle`].
const ENOUGH: usize = 1000;

/// A cluster whose disks and state machines wait for the caller.
pub struct ManualCluster<M: StateMachine> {
    cluster: ByHand<Asynchronous<M>>,
    hands: BTreeMap<NodeId, Hands<M, SlowDisk>>,
    /// A node that is cut off from all others.
    isolated: Option<NodeId>,
}

/// Collects the messages that are sent.
#[derive(Default)]
struct Outbox(Vec<Message>);

impl Post for Outbox {
    fn send(&mut self, message: Message) -> std::result::Result<(), Undelivered> {
        self.0.push(message);
        Ok(())
    }
}

impl<M: StateMachine> ManualCluster<M> {
    /// Creates a cluster of these voters with node 1 as the leader. Each node takes a snapshot when
    /// it has applied `every` entries since its previous snapshot.
    pub fn led_by_1(voters: &[NodeId], seed: u64, every: u64) -> Result<Self> {
        let mut cluster = ManualCluster {
            cluster: ByHand::default(),
            hands: BTreeMap::new(),
            isolated: None,
        };
        for id in voters {
            let storage = MemoryStorage::new();
            let node = Asynchronous::found(*id, voters, seed, storage.clone())?;
            cluster.add(node, storage, every)?;
        }
        cluster.elect(&[1])?;
        Ok(cluster)
    }

    /// Adds a node with this storage. The node replaces any existing node with the same id.
    fn add(&mut self, node: Asynchronous<M>, storage: MemoryStorage, every: u64) -> Result<()> {
        let delay = std::time::Duration::ZERO;
        let hands = Hands::new(SlowDisk { storage, delay }, every)?;
        self.hands.insert(node.status().id, hands);
        self.cluster.add(node);
        Ok(())
    }

    /// Ticks only these nodes until one of them is the leader, and returns its id.
    ///
    /// # Errors
    /// Fails if none is elected within a thousand ticks.
    fn elect(&mut self, ids: &[NodeId]) -> Result<NodeId> {
        self.settle()?;
        for _ in 0..ENOUGH {
            for id in ids {
                self.node(*id).tick()?;
                self.settle()?;
                if self.node(*id).status().soft_state.role == Role::Leader {
                    return Ok(*id);
                }
            }
        }
        Err(format!("none of the nodes {ids:?} was elected within {ENOUGH} ticks").into())
    }

    /// Cuts a node off from all others. `None` ends the partition.
    pub fn isolate(&mut self, id: Option<NodeId>) {
        self.isolated = id;
    }

    /// The node `id`.
    pub fn node(&mut self, id: NodeId) -> &mut Asynchronous<M> {
        self.cluster.node(id)
    }

    /// The disk and the state machine of node `id`.
    ///
    /// # Panics
    /// Panics if there is no such node.
    pub fn hands(&mut self, id: NodeId) -> &mut Hands<M, SlowDisk> {
        self.hands.get_mut(&id).expect("the node exists")
    }

    /// Proposes to node `id`.
    pub fn propose(&mut self, id: NodeId, proposal: Proposal<M::Command>) -> Result<Ticket> {
        self.cluster.propose(id, proposal)
    }

    /// Removes and returns all messages that the nodes' loops have sent.
    pub fn sent(&mut self) -> Result<Vec<Message>> {
        let mut messages = Vec::new();
        while let Some(message) = self.cluster.next_message()? {
            messages.push(message);
        }
        Ok(messages)
    }

    /// Delivers a message, and lets the nodes handle their `Ready`s.
    pub fn deliver(&mut self, message: Message) -> Result<()> {
        self.cluster.deliver(message)?;
        self.cluster.turn()
    }

    /// Lets the disk of node `id` finish all its jobs in one write, and tells the node. Returns the
    /// messages that were waiting for the write.
    pub fn write(&mut self, id: NodeId) -> Result<Vec<Message>> {
        let jobs = self.node(id).append_jobs().collect();
        let mut outbox = Outbox::default();
        for written in append(&mut self.hands(id).disk, jobs, &mut outbox)? {
            self.node(id).written(written)?;
        }
        self.cluster.turn()?;
        Ok(outbox.0)
    }

    /// Lets the state machine of node `id` finish all its jobs, and tells the node.
    pub fn apply(&mut self, id: NodeId) -> Result<()> {
        let jobs: Vec<_> = self.node(id).apply_jobs().collect();
        for job in jobs {
            let applied = apply(&mut self.hands(id).machine, job)?;
            self.node(id).applied(applied)?;
        }
        self.cluster.turn()
    }

    /// Delivers all messages and finishes all jobs until nothing is left to do.
    ///
    /// # Errors
    /// If a node fails, or if work remains after a thousand rounds.
    pub fn settle(&mut self) -> Result<()> {
        let ids: Vec<NodeId> = self.hands.keys().copied().collect();
        for _ in 0..ENOUGH {
            let mut messages = self.sent()?;
            let mut is_idle = messages.is_empty();
            for id in &ids {
                let node = self.node(*id);
                is_idle = is_idle && node.to_append.is_empty() && node.to_apply.is_empty();
                messages.extend(self.write(*id)?);
                self.apply(*id)?;
            }
            for message in messages {
                let cut_off = [message.from, message.to]
                    .map(Some)
                    .contains(&self.isolated);
                if self.hands.contains_key(&message.to) && !cut_off {
                    self.deliver(message)?;
                }
            }
            if is_idle {
                return Ok(());
            }
        }
        let states: Vec<String> = ids.iter().map(|id| self.node(*id).to_string()).collect();
        let states = states.join("\n");
        Err(format!("the nodes are still busy after {ENOUGH} rounds:\n{states}").into())
    }
}
