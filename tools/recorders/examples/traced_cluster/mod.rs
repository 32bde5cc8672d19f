//! Drives a cluster by hand and records a trace of it.
//!
//! A step is one event: a proposal, a tick, or the arrival of one message. Everything that a node
//! does in response to the event belongs to the same step.

use std::collections::VecDeque;
use std::io::Write;

use raft_kernel::{MemoryStorage, Message, NodeId, Payload, Storage};
use test_nodes::Result;
use test_nodes::cluster::{ByHand, Outcome, Proposal, Replica, Ticket};
use trace::Writer;

/// A cluster together with its trace.
pub(crate) struct TracedCluster<N, W> {
    pub(crate) cluster: ByHand<N>,
    pub(crate) trace: Writer<W>,
    storage: fn(&N) -> &MemoryStorage,
    step: u64,
    /// The messages in transit, each with the step in which it was sent.
    sent: VecDeque<(u64, Fate)>,
    /// Selects the message to drop. Only the first match is dropped.
    pub(crate) loses: Option<fn(&Message) -> bool>,
    /// The latest proposal, if it is still unanswered.
    unanswered: Option<(NodeId, Ticket)>,
}

#[derive(Clone, Copy, PartialEq, Eq)]
enum Fate {
    Arrives,
    Lost,
}

impl<N: Replica<Command = u8>, W: Write> TracedCluster<N, W> {
    /// Creates an empty cluster. `storage` returns the storage of a node.
    pub(crate) fn new(trace: Writer<W>, storage: fn(&N) -> &MemoryStorage) -> Self {
        TracedCluster {
            cluster: ByHand::default(),
            trace,
            storage,
            step: 0,
            sent: VecDeque::new(),
            loses: None,
            unanswered: None,
        }
    }

    pub(crate) fn next_step(&mut self) {
        self.step += 1;
        self.trace.set_time(self.step);
    }

    /// Adds a node, and records that it has started.
    pub(crate) fn starts(&mut self, node: N) -> Result<()> {
        let (id, term) = (node.status().id, node.status().hard_state.term);
        self.cluster.add(node);
        self.trace.starts(id, term)?;
        self.record_state(id)
    }

    /// Records any changes in a node's state since the last call.
    pub(crate) fn record_state(&mut self, id: NodeId) -> Result<()> {
        let node = self.cluster.node(id);
        let storage = (self.storage)(node);
        let log = (storage.first_index()?, storage.last_index()?);
        Ok(self.trace.stands(&node.status(), log)?)
    }

    /// Submits a proposal to a node.
    pub(crate) fn propose(&mut self, id: NodeId, proposal: Proposal<u8>) -> Result<()> {
        self.next_step();
        let what = match &proposal {
            Proposal::Command(number) => command(&[*number]),
            Proposal::Change(change) => {
                trace::words::payload(&Payload::ConfChange(change.clone().into()), command)
            }
        };
        self.trace
            .node(id, format_args!("gets a proposal: {what}"))?;
        self.unanswered = Some((id, self.cluster.propose(id, proposal)?));
        self.turn(id)
    }

    /// Delivers messages until there are none left. Lost messages are skipped.
    pub(crate) fn deliver_all(&mut self) -> Result<()> {
        while let Some(message) = self.cluster.next_message()? {
            let fate = self.sent.pop_front();
            let Some((sent, Fate::Arrives)) = fate else {
                continue;
            };
            self.next_step();
            self.trace.arrives(sent, &message)?;
            let to = message.to;
            self.cluster.deliver(message)?;
            self.turn(to)?;
        }
        Ok(())
    }

    /// Runs every node's loop after node `id` receives an input. Records that node's new state, any
    /// answer to the latest proposal, and any lost messages.
    pub(crate) fn turn(&mut self, id: NodeId) -> Result<()> {
        self.cluster.turn()?;
        self.record_state(id)?;
        if let Some((asked, answer)) = self.answer() {
            let answer = format_args!("answers: {answer}");
            self.trace.node(asked, answer)?;
        }
        for message in self.cluster.on_the_way().skip(self.sent.len()) {
            let mut fate = Fate::Arrives;
            if self.loses.is_some_and(|loses| loses(message)) {
                self.loses = None;
                fate = Fate::Lost;
                self.trace.lost(message)?;
            }
            self.sent.push_back((self.step, fate));
        }
        Ok(())
    }

    /// Returns the answer to the latest proposal if it is known. Each answer is returned only once.
    fn answer(&mut self) -> Option<(NodeId, Outcome)> {
        let (asked, ticket) = self.unanswered.as_ref()?;
        let answer = (*asked, ticket.outcome()?);
        self.unanswered = None;
        Some(answer)
    }
}

/// Describes a command.
pub(crate) fn command(bytes: &[u8]) -> String {
    let numbers: Vec<String> = bytes.iter().map(u8::to_string).collect();
    format!("command {}", numbers.join(" "))
}
