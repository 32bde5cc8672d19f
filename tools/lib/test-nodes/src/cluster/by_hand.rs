//! A cluster that the caller drives by hand: one thread, one message at a time, no clock.
//!
//! A node's behaviour depends only on its inputs. With threads, the order of the inputs differs
//! from run to run. Here, the caller determines the order, so every run is the same and can be
//! followed step by step.

use std::collections::{BTreeMap, VecDeque};

use raft_kernel::{Message, NodeId};

use super::{Post, Proposal, Replica, Ticket, Undelivered};
use crate::Result;

/// The maximum number of messages that [`ByHand::settle`] delivers. Without ticks, correct nodes
/// stop sending long before that.
const ENOUGH: usize = 100_000;

/// A set of nodes, and the messages in transit between them.
#[derive(Debug)]
pub struct ByHand<N> {
    nodes: BTreeMap<NodeId, N>,
    on_the_way: VecDeque<Message>,
}

/// Appends each message to a queue, provided that the destination node exists.
struct Queue<'a> {
    nodes: &'a [NodeId],
    on_the_way: &'a mut VecDeque<Message>,
}

impl Post for Queue<'_> {
    fn send(&mut self, message: Message) -> std::result::Result<(), Undelivered> {
        if !self.nodes.contains(&message.to) {
            return Err(Undelivered::NobodyThere(message.to));
        }
        self.on_the_way.push_back(message);
        Ok(())
    }
}

impl<N: Replica> Default for ByHand<N> {
    fn default() -> Self {
        ByHand {
            nodes: BTreeMap::new(),
            on_the_way: VecDeque::new(),
        }
    }
}

impl<N: Replica> ByHand<N> {
    /// Adds a node. It replaces an existing node with the same id.
    pub fn add(&mut self, node: N) {
        self.nodes.insert(node.status().id, node);
    }

    /// Removes node `id` and returns it, or `None` if there is no such node. Messages in transit
    /// to this node are lost.
    pub fn remove(&mut self, id: NodeId) -> Option<N> {
        self.on_the_way.retain(|message| message.to != id);
        self.nodes.remove(&id)
    }

    /// Returns node `id`.
    ///
    /// # Panics
    /// If there is no such node.
    pub fn node(&mut self, id: NodeId) -> &mut N {
        self.nodes.get_mut(&id).expect("the node is in the cluster")
    }

    /// Tells node `id` that one tick has passed.
    ///
    /// # Errors
    /// If the node fails.
    pub fn tick(&mut self, id: NodeId) -> Result<()> {
        self.node(id).tick()
    }

    /// Submits a proposal to node `id`. The answer arrives on the ticket.
    ///
    /// # Errors
    /// If the node fails.
    pub fn propose(&mut self, id: NodeId, proposal: Proposal<N::Command>) -> Result<Ticket> {
        let (promise, ticket) = Ticket::new();
        self.node(id).propose(proposal, promise)?;
        Ok(ticket)
    }

    /// Runs the loops of all nodes until none has anything left to do. Their messages are then in
    /// transit, but not yet delivered.
    ///
    /// # Errors
    /// If a node fails.
    pub fn turn(&mut self) -> Result<()> {
        let ids: Vec<NodeId> = self.nodes.keys().copied().collect();
        for node in self.nodes.values_mut() {
            let mut queue = Queue {
                nodes: &ids,
                on_the_way: &mut self.on_the_way,
            };
            while node.turn(&mut queue)?.is_some() {}
        }
        Ok(())
    }

    /// The messages in transit, in the order in which they will arrive.
    pub fn on_the_way(&self) -> impl ExactSizeIterator<Item = &Message> {
        self.on_the_way.iter()
    }

    /// Runs all loops, then removes the oldest message in transit and returns it. Pass it to
    /// [`deliver`](ByHand::deliver), or drop it to simulate a lost message.
    ///
    /// # Errors
    /// If a node fails.
    pub fn next_message(&mut self) -> Result<Option<Message>> {
        self.turn()?;
        Ok(self.on_the_way.pop_front())
    }

    /// Delivers a message to its receiver. If that node has been removed, the message is lost.
    ///
    /// # Errors
    /// If the receiver fails.
    pub fn deliver(&mut self, message: Message) -> Result<()> {
        match self.nodes.get_mut(&message.to) {
            Some(node) => node.step(message),
            None => Ok(()),
        }
    }

    /// Delivers messages until there are none left. Calls `watch` with each message before it is
    /// delivered.
    ///
    /// # Errors
    /// If `watch` or a node fails, or if messages are still in transit after 100 000 deliveries.
    /// In the last case, the error includes the state of each node.
    pub fn settle(&mut self, mut watch: impl FnMut(&Message) -> Result<()>) -> Result<()> {
        let mut delivered = 0;
        while let Some(message) = self.next_message()? {
            if delivered == ENOUGH {
                return Err(self.too_many_messages());
            }
            watch(&message)?;
            self.deliver(message)?;
            delivered += 1;
        }
        Ok(())
    }

    fn too_many_messages(&self) -> Box<dyn std::error::Error + Send + Sync> {
        let nodes: Vec<String> = self.nodes.values().map(N::to_string).collect();
        let nodes = nodes.join("\n");
        format!("the nodes are still sending after {ENOUGH} messages:\n{nodes}").into()
    }
}
