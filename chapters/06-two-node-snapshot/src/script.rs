//! The verbs of a story. You decide whose clock runs, and who can hear whom.

use std::collections::VecDeque;

use raft_kernel::{NodeId, Storage};

use super::cluster::Cluster;
use super::{Result, draw, words};

/// The nodes of a story.
pub const ALL: [NodeId; 3] = [1, 2, 3];

impl Cluster {
    /// Creates three nodes that are all voters from the start.
    pub fn of_three() -> Result<Self> {
        let mut cluster = Cluster::new(3)?;
        for id in ALL {
            cluster.node(id)?.bootstrap(&ALL)?;
        }
        cluster.settle()?;
        Ok(cluster)
    }

    /// Runs only this node's clock, until its timer expires.
    pub fn time_out(&mut self, id: NodeId) -> Result<()> {
        println!("Node {id} times out.");
        let node = self.node(id)?;
        node.settle()?;
        for _ in 0..20 {
            if !node.raft().has_ready() {
                node.tick()?;
            }
        }
        Ok(())
    }

    /// Lets a follower time out unheard. It then has no leader, and listens to candidates.
    pub fn give_up_on_leader(&mut self, id: NodeId) -> Result<()> {
        self.time_out(id)?;
        while self.next_message()?.is_some() {}
        println!("Nobody hears it: all messages on their way are lost.");
        Ok(())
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
                let (to, term, name) = (message.to, message.term, message.body.name());
                self.node(to)?.step(message)?;
                let raft = self.node(to)?.raft();
                let is_ignored = name.ends_with("Vote") && term > raft.term() && !raft.has_ready();
                if is_ignored && let Some(leader) = raft.leader() {
                    println!("  (Node {to} ignores that: it believes that node {leader} leads.)");
                }
            }
        }
        for id in 1..=self.size() {
            println!("  node {id}: {}", self.describe(id)?);
        }
        Ok(())
    }

    /// Returns a node's term, role and log, as in `t2 leader [4 t2 -]`.
    pub fn describe(&mut self, id: NodeId) -> Result<String> {
        self.settle()?;
        let raft = self.node(id)?.raft();
        let (term, role, log) = (raft.term(), raft.role(), draw::log(raft.storage())?);
        Ok(format!("t{term} {role} {log}").trim_end().to_owned())
    }

    /// Skips to the end of `an_election`: node 1 is the leader of term 2.
    pub fn led_by_node_1() -> Result<Self> {
        let mut cluster = Cluster::of_three()?;
        cluster.time_out(1)?;
        while let Some(message) = cluster.next_message()? {
            cluster.node(message.to)?.step(message)?;
        }
        println!("Node 1 is elected.");
        Ok(cluster)
    }

    /// Lets one tick pass on this node. A leader then sends heartbeats.
    pub fn tick(&mut self, id: NodeId) -> Result<()> {
        println!("A tick passes on node {id}.");
        self.node(id)?.tick()
    }

    /// Gives a node a command, as a client would.
    pub fn propose(&mut self, id: NodeId, number: u8) -> Result<()> {
        match self.node(id)?.propose(&[number]) {
            Ok(_) => println!("Node {id} accepts the command {number}."),
            Err(error) => println!("Node {id} refuses the command {number}: {error}"),
        }
        Ok(())
    }

    /// Replaces the entries that a node has applied with a snapshot.
    pub fn compact(&mut self, id: NodeId) -> Result<()> {
        self.settle()?;
        let node = self.node(id)?;
        let applied = node.raft().status().applied;
        if applied >= node.raft().storage().first_index()? {
            println!("Node {id} compacts its log.");
            node.compact(applied)?;
        }
        Ok(())
    }
}
