//! A node stores what a message promises before it sends the message.

use std::collections::{BTreeMap, VecDeque};

use ch05_two_node_cluster::{Node, Post, Proposal, Replica, Ticket, Undelivered};
use raft_kernel::{
    AppendOutcome, Change, ConfChange, MemoryStorage, Message, MessageBody, NodeId, Storage,
    VoteOutcome,
};

const SEED: u64 = 1;

/// An election timeout is shorter than twenty ticks, and no step needs more than a few elections.
const MANY_TICKS: usize = 200;

/// A network that checks the sender's storage whenever a message is sent.
#[derive(Default)]
struct Witness {
    storages: BTreeMap<NodeId, MemoryStorage>,
    on_the_way: VecDeque<Message>,
    /// Whether all messages are lost.
    is_down: bool,
    /// The number of messages checked, by message type.
    seen: BTreeMap<&'static str, usize>,
}

impl Post for Witness {
    fn send(&mut self, message: Message) -> Result<(), Undelivered> {
        self.check(&message);
        if self.is_down {
            return Err(Undelivered::NobodyThere(message.to));
        }
        self.on_the_way.push_back(message);
        Ok(())
    }
}

impl Witness {
    fn check(&mut self, message: &Message) {
        let storage = &self.storages[&message.from];
        let stored = storage.hard_state();
        let is_stored = |index, term| storage.term(index).is_ok_and(|stored| stored == term);
        let holds = match &message.body {
            // A vote must be stored first, whether it is for another node or for the sender itself.
            MessageBody::RequestVoteResponse(VoteOutcome::Granted) => {
                (stored.term, stored.vote) == (message.term, Some(message.to))
            }
            MessageBody::RequestVote { .. } => {
                (stored.term, stored.vote) == (message.term, Some(message.from))
            }
            MessageBody::AppendEntriesResponse(AppendOutcome::Accepted { match_index }) => {
                stored.term == message.term
                    && storage.last_index().is_ok_and(|last| last >= *match_index)
            }
            // In this loop, a leader also stores its entries before it sends them.
            MessageBody::AppendEntries { entries, .. } => {
                stored.term == message.term
                    && entries
                        .iter()
                        .all(|entry| is_stored(entry.index, entry.term))
            }
            _ => return,
        };
        assert!(holds, "{message:?} was sent with {stored:?} stored");
        *self.seen.entry(message.body.name()).or_default() += 1;
    }
}

struct Watched {
    nodes: [Node; 2],
    witness: Witness,
}

impl Watched {
    fn new() -> Self {
        let nodes = [
            Node::found(1, SEED).expect("a new node"),
            Node::join(2, SEED).expect("a new node"),
        ];
        let mut witness = Witness::default();
        for node in &nodes {
            let storage = node.storage().clone();
            witness.storages.insert(node.status().id, storage);
        }
        Watched { nodes, witness }
    }

    fn settle(&mut self) {
        loop {
            for node in &mut self.nodes {
                while node.turn(&mut self.witness).expect("a turn").is_some() {}
            }
            let Some(message) = self.witness.on_the_way.pop_front() else {
                return;
            };
            let to = &mut self.nodes[usize::from(message.to == 2)];
            to.step(message).expect("no node fails");
        }
    }

    fn tick_until(&mut self, condition: impl Fn(&[Node; 2]) -> bool) {
        for _ in 0..MANY_TICKS {
            if condition(&self.nodes) {
                return;
            }
            for node in &mut self.nodes {
                node.tick().expect("a tick");
            }
            self.settle();
        }
        panic!("not reached:\n{}\n{}", self.nodes[0], self.nodes[1]);
    }

    fn propose(&mut self, proposal: Proposal<u8>) {
        let (promise, _) = Ticket::new();
        let leader = self.nodes.iter_mut().find(|node| leads(node));
        let proposed = leader.expect("a leader").propose(proposal, promise);
        proposed.expect("no node fails");
        self.settle();
    }
}

fn leads(node: &Node) -> bool {
    node.status().soft_state.leader == Some(node.status().id)
}

#[test]
fn promises_are_stored_before_they_are_sent() {
    let mut cluster = Watched::new();
    cluster.tick_until(|nodes| leads(&nodes[0]));
    cluster.propose(Proposal::Change(ConfChange::single(Change::AddVoter(2))));
    for round in 0..10 {
        cluster.propose(Proposal::Command(round));
        // The leader's messages are lost until it steps down. Then there is a new election.
        cluster.witness.is_down = true;
        cluster.tick_until(|nodes| !nodes.iter().any(leads));
        cluster.witness.is_down = false;
        cluster.tick_until(|nodes| nodes.iter().any(leads));
    }
    let seen = &cluster.witness.seen;
    for name in [
        "RequestVote",
        "RequestVoteResponse",
        "AppendEntries",
        "AppendEntriesResponse",
    ] {
        let times = seen.get(name).copied().unwrap_or_default();
        assert!(times >= 10, "{name} was seen {times} times: {seen:?}");
    }
}
