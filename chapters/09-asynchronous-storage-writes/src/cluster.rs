//! Runs nodes in one thread. The caller decides when each message arrives.

use std::collections::BTreeMap;

use crossbeam_channel::Receiver;
use raft_kernel::{Message, MessageBody, NodeId, Role};

use super::node::{Node, persist};
use super::peers::Peers;
use super::{Result, show};

/// Nodes, and the messages between them.
pub struct Cluster {
    nodes: BTreeMap<NodeId, Node>,
    inboxes: Vec<Receiver<Message>>,
    max_entries: usize,
    /// The nodes whose disks finish no write for now.
    pub stalled: Vec<NodeId>,
}

impl Cluster {
    /// Creates the nodes 1 to `size`, with empty logs.
    pub fn new(size: NodeId) -> Result<Self> {
        let (peers, inboxes) = Peers::new(size);
        let mut nodes = BTreeMap::new();
        for id in 1..=size {
            nodes.insert(id, Node::new(id, peers.clone())?);
        }
        Ok(Cluster {
            nodes,
            inboxes,
            max_entries: usize::MAX,
            stalled: Vec::new(),
        })
    }

    /// From now on, a message has room for only one entry. Catching up may take several ticks.
    pub fn one_entry_per_message(&mut self) {
        self.max_entries = 1;
    }

    /// Returns one of the nodes.
    pub fn node(&mut self, id: NodeId) -> Result<&mut Node> {
        Ok(self.nodes.get_mut(&id).ok_or("there is no such node")?)
    }

    /// Returns the number of nodes.
    pub fn size(&self) -> NodeId {
        self.nodes.len() as NodeId
    }

    /// Lets all nodes work, until none has anything to do.
    pub fn settle(&mut self) -> Result<()> {
        for (id, node) in &mut self.nodes {
            node.settle()?;
            while !self.stalled.contains(id)
                && let Some(write) = node.next_write()
            {
                persist(node.raft().storage(), &write)?;
                node.written(write)?;
                node.settle()?;
            }
        }
        Ok(())
    }

    /// Lets all nodes work, and then takes a message out of an inbox.
    pub fn next_message(&mut self) -> Result<Option<Message>> {
        self.settle()?;
        let mut next = self.inboxes.iter().find_map(|inbox| inbox.try_recv().ok());
        if let Some(message) = &mut next
            && let MessageBody::AppendEntries { entries, .. } = &mut message.body
        {
            *entries = entries.slice(0..entries.len().min(self.max_entries));
        }
        Ok(next)
    }

    /// Prints a message, and passes it to its receiver.
    pub fn deliver(&mut self, message: Message) -> Result<()> {
        show::message(&message);
        self.node(message.to)?.step(message)
    }

    /// Delivers messages until there are none left, and prints the result.
    pub fn deliver_all(&mut self) -> Result<()> {
        while let Some(message) = self.next_message()? {
            self.deliver(message)?;
        }
        for node in self.nodes.values() {
            println!("  {}", node.status()?);
        }
        Ok(())
    }

    /// Makes node 1 the leader of a cluster of one.
    pub fn bootstrap(&mut self) -> Result<()> {
        self.node(1)?.bootstrap(&[1])?;
        while self.node(1)?.raft().role() != Role::Leader {
            self.node(1)?.tick()?;
            self.settle()?;
        }
        Ok(())
    }
}
