//! Six machines in virtual time. Each runs a Raft node and a detector.

use std::collections::{BTreeMap, BTreeSet};

use raft_kernel::{ConfState, Message, MessageBody, NodeId};
use rand::rngs::StdRng;
use rand::{RngExt, SeedableRng};

use crate::detector::PERIOD;
use crate::network::Network;
use crate::node::{Node, Result};

/// The machines, their network, and a client that sends each leader a write in every tick.
pub struct Cluster {
    /// The running Raft nodes.
    pub nodes: BTreeMap<NodeId, Node>,
    /// Their detectors. Its `cut_off` also applies to Raft, but its `drop_percent` does not.
    pub gossip: Network,
    /// These two machines cannot reach each other directly.
    pub broken_link: Option<[NodeId; 2]>,
    /// This node receives everything except log entries.
    pub stuck: Option<NodeId>,
    /// The writes that were acknowledged to the client.
    pub acknowledged: BTreeSet<u64>,
    /// The nodes that acknowledged a write in the latest period.
    pub serving: BTreeSet<NodeId>,
    in_flight: Vec<Message>,
    next_write: u64,
}

impl Cluster {
    /// Creates the voters 1 to 3, and the learners 4 to 6. Node 1 starts the first election.
    pub fn new(seed: u64) -> Result<Self> {
        let members = ConfState {
            learners: vec![4, 5, 6],
            ..ConfState::of_voters([1, 2, 3])
        };
        let mut random = StdRng::seed_from_u64(seed);
        let start = |id| {
            let mut node = Node::new(id, members.clone(), random.random())?;
            if id == 1 {
                node.raft.campaign()?;
            }
            Ok((id, node))
        };
        Ok(Cluster {
            nodes: (1..=6).map(start).collect::<Result<_>>()?,
            gossip: Network::new(6, seed),
            broken_link: None,
            stuck: None,
            acknowledged: BTreeSet::new(),
            serving: BTreeSet::new(),
            in_flight: Vec::new(),
            next_write: 0,
        })
    }

    /// Lets one protocol period pass.
    pub fn run_period(&mut self) -> Result<()> {
        self.serving.clear();
        for _ in 0..PERIOD {
            self.drop_messages();
            self.gossip.tick();
            self.tick_raft()?;
        }
        Ok(())
    }

    /// Stops a machine for good.
    pub fn crash(&mut self, id: NodeId) {
        self.nodes.remove(&id);
        self.gossip.nodes.remove(&id);
    }

    /// The running node with the most up-to-date log. Among equals, it prefers a leader.
    pub fn most_up_to_date(&self) -> Result<&Node> {
        let best = self.nodes.values().max_by_key(|node| {
            let last = node.raft.last_entry_id().ok();
            (last.map(|it| (it.term, it.index)), node.is_leader())
        });
        Ok(best.ok_or("no node is running")?)
    }

    /// Counts the acknowledged writes that are missing from the most up-to-date log.
    pub fn lost(&self) -> Result<usize> {
        let kept = self.most_up_to_date()?.writes()?;
        Ok(self.acknowledged.difference(&kept).count())
    }

    fn drop_messages(&mut self) {
        let is_broken = |a, b| [Some([a, b]), Some([b, a])].contains(&self.broken_link);
        let gossip = &mut self.gossip;
        gossip.in_flight.retain(|it| !is_broken(it.from, it.to));
        self.in_flight.retain(|it| {
            let is_cut = gossip.cut_off.contains(&it.from) != gossip.cut_off.contains(&it.to);
            let is_append = matches!(it.body, MessageBody::AppendEntries { .. });
            let is_stuck = is_append && self.stuck == Some(it.to);
            !(is_cut || is_stuck || is_broken(it.from, it.to))
        });
    }

    fn tick_raft(&mut self) -> Result<()> {
        for message in std::mem::take(&mut self.in_flight) {
            if let Some(node) = self.nodes.get_mut(&message.to) {
                node.step(message)?;
            }
        }
        for (&id, node) in &mut self.nodes {
            node.raft.tick()?;
            if node.is_leader() {
                node.propose(self.next_write)?;
                self.next_write += 1;
            }
            for write in node.settle(&mut self.in_flight)? {
                self.acknowledged.insert(write);
                self.serving.insert(id);
            }
        }
        Ok(())
    }
}
