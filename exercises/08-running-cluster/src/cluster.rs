//! Three nodes that you control: their clocks, their network and their restarts.
//!
//! These are the demo's nodes. A message stays in transit until you deliver it, or until its
//! receiver restarts.

use ch01_single_node_cluster::Result;
use ch05_two_node_cluster::by_hand::ByHand;
use ch05_two_node_cluster::{Outcome, Proposal, Replica, Ticket};
use ch07_detour_change_state_machine::{Paced, Sum};
use ch08_running_cluster::{NODES, Simulated};
use raft_kernel::{HardState, Message, NodeId, Role, Term};

const SEED: u64 = 1;
/// The compaction interval, in entries. It is high enough that no node compacts its log here.
const PACE: u64 = 1_000_000;
/// The maximum number of steps. Exceeding it indicates an infinite loop.
const MAX_STEPS: usize = 10_000;

/// Whether a node remembers its vote when it restarts.
#[derive(Clone, Copy, Debug, PartialEq, Eq)]
pub enum Vote {
    /// It remembers its vote, as it must.
    Kept,
    /// It forgets its vote: the node is broken.
    Forgotten,
}

/// Three nodes, and the messages in transit between them.
pub struct Cluster {
    nodes: ByHand<Paced<Sum>>,
    in_transit: Vec<Message>,
    vote: Vote,
    proposed: Vec<(NodeId, u64, Ticket)>,
    done: usize,
}

impl Cluster {
    /// Bootstraps a cluster of nodes 1, 2 and 3. They are in term 1, and there is no leader.
    pub fn new(vote: Vote) -> Result<Self> {
        let mut nodes = ByHand::default();
        for id in NODES {
            nodes.add(Paced::found(id, &NODES, SEED, PACE)?);
        }
        let mut cluster = Cluster {
            nodes,
            in_transit: Vec::new(),
            vote,
            proposed: Vec::new(),
            done: 0,
        };
        cluster.turn()?;
        Ok(cluster)
    }

    /// Advances only this node's clock by one tick.
    pub fn tick(&mut self, id: NodeId) -> Result<()> {
        check_id(id)?;
        self.nodes.tick(id)?;
        self.turn()
    }

    /// Delivers all messages in transit from one node to another. The responses remain in transit.
    pub fn deliver(&mut self, from: NodeId, to: NodeId) -> Result<()> {
        check_id(from).and_then(|()| check_id(to))?;
        let is_meant = |message: &mut Message| (message.from, message.to) == (from, to);
        let arriving: Vec<_> = self.in_transit.extract_if(.., is_meant).collect();
        for message in arriving {
            self.nodes.deliver(message)?;
        }
        self.turn()
    }

    /// Restarts a node. Messages in transit to it are lost.
    pub fn restart(&mut self, id: NodeId) -> Result<()> {
        check_id(id)?;
        let stopped = self
            .nodes
            .remove(id)
            .ok_or("an earlier restart has failed")?;
        self.in_transit.retain(|message| message.to != id);
        let storage = stopped.stop();
        if self.vote == Vote::Forgotten {
            let kept = storage.hard_state();
            storage.set_hard_state(HardState { vote: None, ..kept });
        }
        self.nodes.add(Paced::start(id, SEED, PACE, storage)?);
        self.turn()
    }

    /// Proposes `number` to a node, as a client would.
    pub fn propose(&mut self, id: NodeId, number: u64) -> Result<()> {
        check_id(id)?;
        let ticket = self.nodes.propose(id, Proposal::Command(number))?;
        self.proposed.push((id, number, ticket));
        self.turn()
    }

    /// Returns the node's term if the node is a leader.
    pub fn leads(&mut self, id: NodeId) -> Option<Term> {
        let status = self.nodes.node(id).status();
        (status.soft_state.role == Role::Leader).then_some(status.hard_state.term)
    }

    /// The state of all nodes, one line per node.
    pub fn states(&mut self) -> String {
        NODES.map(|id| self.nodes.node(id).to_string()).join("\n")
    }

    /// Every proposed number, with the node that it was proposed to and the outcome, if any.
    pub fn answers(&self) -> impl Iterator<Item = (NodeId, u64, Option<Outcome>)> {
        let told = |(id, number, ticket): &(NodeId, u64, Ticket)| (*id, *number, ticket.outcome());
        self.proposed.iter().map(told)
    }

    /// Runs all loops until no work is left, and collects their messages.
    fn turn(&mut self) -> Result<()> {
        self.done += 1;
        if self.done > MAX_STEPS {
            return Err(format!(
                "there were more than {MAX_STEPS} steps. Is there an endless \
                 loop?"
            )
            .into());
        }
        while let Some(message) = self.nodes.next_message()? {
            self.in_transit.push(message);
        }
        Ok(())
    }
}

fn check_id(id: NodeId) -> Result<()> {
    if NODES.contains(&id) {
        return Ok(());
    }
    Err(format!("there is no node {id}. The nodes are {NODES:?}").into())
}
