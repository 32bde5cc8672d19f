//! The cluster of the page's stories, with an engine that may have a bug. This file is not a task.

use std::collections::VecDeque;
use std::ops::{Deref, DerefMut};

use ch05_two_node_cluster::small::{Result, cluster, show, words};
use raft_kernel::{Message, MessageBody, NodeId};

/// Which log a voter takes to be the more up to date.
#[derive(Clone, Copy, Debug, PartialEq, Eq)]
#[non_exhaustive]
pub enum Engine {
    /// The one with the later last term, and only then the longer one.
    Correct,
    /// The longer one, as in lab 33.
    LongerLogWins,
}

/// The page's `Cluster`, with all of its verbs.
pub struct Cluster {
    nodes: cluster::Cluster,
    engine: Engine,
}

impl Cluster {
    /// Creates three nodes, of which node 1 is the leader of term 2.
    pub fn led_by_node_1(engine: Engine) -> Result<Self> {
        let nodes = cluster::Cluster::led_by_node_1()?;
        Ok(Cluster { nodes, engine })
    }

    /// Lets the nodes in `group` talk until all is said. All other messages are lost.
    pub fn talk(&mut self, group: &[NodeId]) -> Result<()> {
        let mut queue = VecDeque::new();
        loop {
            while let Some(message) = self.next_message()? {
                queue.push_back(message);
            }
            let Some(message) = queue.pop_front() else {
                break;
            };
            if group.contains(&message.from) && group.contains(&message.to) {
                words::print(&message);
                self.step(message)?;
            }
        }
        for id in 1..=self.size() {
            println!("  node {id}: {}", self.describe(id)?);
        }
        Ok(())
    }

    /// Prints a message, and passes it to its receiver.
    pub fn deliver(&mut self, message: Message) -> Result<()> {
        show::message(&message);
        self.step(message)
    }

    /// Delivers messages until there are none left, and prints the result.
    pub fn deliver_all(&mut self) -> Result<()> {
        while let Some(message) = self.next_message()? {
            self.deliver(message)?;
        }
        // No message is left, so this only prints the nodes.
        self.nodes.deliver_all()
    }

    fn step(&mut self, mut message: Message) -> Result<()> {
        let receiver = self.nodes.node(message.to)?;
        if self.engine == Engine::LongerLogWins
            && let MessageBody::RequestVote { last_term, .. }
            | MessageBody::RequestPreVote { last_term, .. } = &mut message.body
        {
            // One program cannot have two engines. But if the last terms look equal, the correct
            // engine compares only the lengths, as the lab's does.
            *last_term = receiver.raft().last_entry_id()?.term.min(message.term);
        }
        receiver.step(message)
    }
}

impl Deref for Cluster {
    type Target = cluster::Cluster;

    fn deref(&self) -> &Self::Target {
        &self.nodes
    }
}

impl DerefMut for Cluster {
    fn deref_mut(&mut self) -> &mut Self::Target {
        &mut self.nodes
    }
}
