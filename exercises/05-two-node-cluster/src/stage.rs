//! The cluster of the page's stories, with an engine that may have a bug. This file is not a task.

use std::cell::RefCell;
use std::collections::VecDeque;
use std::ops::{Deref, DerefMut};
use std::sync::mpsc::{Sender, channel};

use raft_kernel::{EntryId, Message, MessageBody, NodeId};
use test_nodes::page::ch05::{Result, cluster, show, words};

/// Which log a voter takes to be the more up to date.
#[derive(Clone, Copy, Debug, PartialEq, Eq)]
#[non_exhaustive]
pub enum Engine {
    /// The one with the later last term, and only then the longer one.
    Correct,
    /// The longer one, as in lab 33.
    LongerLogWins,
}

/// The last entries that a request for a vote or a pre-vote asks its receiver to compare.
#[derive(Clone, Copy, Debug)]
#[non_exhaustive]
pub struct Comparison {
    /// The candidate's last entry.
    pub candidate: EntryId,
    /// The voter's last entry.
    pub voter: EntryId,
}

impl Comparison {
    /// Whether the two engines come to different results.
    pub fn shows_the_bug(&self) -> bool {
        let Comparison { candidate, voter } = self;
        let is_up_to_date = (candidate.term, candidate.index) >= (voter.term, voter.index);
        is_up_to_date != (candidate.index >= voter.index)
    }
}

thread_local! {
    /// The engine under test, and where its clusters report their comparisons.
    static UNDER_TEST: RefCell<Option<(Engine, Sender<Comparison>)>> = const { RefCell::new(None) };
}

/// Runs `test`, in which every new [`Cluster`] has this engine, even one that a story creates.
/// Also returns the comparisons in those clusters.
pub fn with_engine<T>(engine: Engine, test: impl FnOnce() -> T) -> (T, Vec<Comparison>) {
    let (sender, comparisons) = channel();
    let outer = UNDER_TEST.replace(Some((engine, sender)));
    let result = test();
    UNDER_TEST.set(outer);
    (result, comparisons.try_iter().collect())
}

/// The page's `Cluster`, with all of its verbs.
pub struct Cluster {
    nodes: cluster::Cluster,
    engine: Engine,
    comparisons: Option<Sender<Comparison>>,
}

impl Cluster {
    /// Creates the nodes 1 to `size`, with empty logs.
    pub fn new(size: NodeId) -> Result<Self> {
        Ok(Self::wrap(cluster::Cluster::new(size)?, Engine::Correct))
    }

    /// Creates three nodes that are all voters from the start.
    pub fn of_three() -> Result<Self> {
        Ok(Self::wrap(cluster::Cluster::of_three()?, Engine::Correct))
    }

    /// Creates three nodes, of which node 1 is the leader of term 2. Within a story, the engine
    /// under test takes the place of `engine`.
    pub fn led_by_node_1(engine: Engine) -> Result<Self> {
        Ok(Self::wrap(cluster::Cluster::led_by_node_1()?, engine))
    }

    fn wrap(nodes: cluster::Cluster, default: Engine) -> Self {
        let (engine, comparisons) = UNDER_TEST.with_borrow(Clone::clone).unzip();
        Cluster {
            nodes,
            engine: engine.unwrap_or(default),
            comparisons,
        }
    }

    /// Lets all nodes work, and then takes a message out of an inbox.
    pub fn next_message(&mut self) -> Result<Option<Message>> {
        // A story may pass the message straight to `Node::step`, which knows nothing of the bug.
        let message = self.nodes.next_message()?;
        message.map(|message| self.inject_bug(message)).transpose()
    }

    /// Lets the nodes in `group` talk until all is said. All other messages are lost.
    pub fn talk(&mut self, group: &[NodeId]) -> Result<()> {
        let mut queue = VecDeque::new();
        loop {
            while let Some(message) = self.nodes.next_message()? {
                queue.push_back(message);
            }
            let Some(message) = queue.pop_front() else {
                break;
            };
            if group.contains(&message.from) && group.contains(&message.to) {
                words::print(&message);
                let (to, term, name) = (message.to, message.term, message.body.name());
                self.step(message)?;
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

    /// Prints a message, and passes it to its receiver.
    pub fn deliver(&mut self, message: Message) -> Result<()> {
        show::message(&message);
        self.step(message)
    }

    /// Delivers messages until there are none left, and prints the result.
    pub fn deliver_all(&mut self) -> Result<()> {
        while let Some(message) = self.nodes.next_message()? {
            self.deliver(message)?;
        }
        // No message is left, so this only prints the nodes.
        self.nodes.deliver_all()
    }

    fn step(&mut self, message: Message) -> Result<()> {
        let message = self.inject_bug(message)?;
        self.nodes.node(message.to)?.step(message)
    }

    /// Changes a request for a vote so that its receiver answers as this cluster's engine would.
    fn inject_bug(&mut self, mut message: Message) -> Result<Message> {
        let (MessageBody::RequestVote {
            last_index,
            last_term,
            ..
        }
        | MessageBody::RequestPreVote {
            last_index,
            last_term,
            ..
        }) = &mut message.body
        else {
            return Ok(message);
        };
        let comparison = Comparison {
            candidate: EntryId {
                index: *last_index,
                term: *last_term,
            },
            voter: self.nodes.node(message.to)?.raft().last_entry_id()?,
        };
        if let Some(comparisons) = &self.comparisons {
            // Nobody listens if the cluster has outlived its test.
            let _ = comparisons.send(comparison);
        }
        if self.engine == Engine::LongerLogWins && comparison.shows_the_bug() {
            // One program cannot have two engines. But if the last terms look equal, the correct
            // engine compares only the lengths, as the lab's does.
            *last_term = comparison.voter.term.min(message.term);
        }
        Ok(message)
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
