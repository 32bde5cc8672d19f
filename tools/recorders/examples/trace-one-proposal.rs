//! Writes the trace behind chapter 9's diagram: a single proposal in an asynchronous cluster.
//!
//! In each step, one thing happens: a client proposes, a message arrives, a disk finishes a write,
//! or a state machine applies an entry.

use std::collections::{BTreeMap, VecDeque};
use std::io::{self, Write};

use raft_kernel::{Message, NodeId, Storage};
use test_nodes::Result;
use test_nodes::cluster::{Proposal, Replica};
use test_nodes::disk_writes::ManualCluster;
use test_nodes::snapshots::{StateMachine, Sum};
use trace::Writer;

const SEED: u64 = 7;

/// A snapshot interval that is never reached, so the nodes take no snapshots.
const NEVER: u64 = u64::MAX;

fn main() -> Result<()> {
    let heading = [
        (
            "title",
            "An entry is committed before its leader has written it",
        ),
        (
            "command",
            "cargo run -q -p recorders --example trace-one-proposal",
        ),
        ("nodes", "2 1 3"),
        ("unit", "steps"),
    ];
    let mut traced = Traced {
        cluster: ManualCluster::led_by_1(&[1, 2, 3], SEED, NEVER)?,
        trace: Writer::begin(io::stdout().lock(), number, &heading)?,
        step: 0,
        on_the_way: VecDeque::new(),
        jobs: BTreeMap::new(),
    };
    for id in [1, 2, 3] {
        traced.write_state(id)?;
    }

    traced.next_step();
    traced.trace.node(1, "gets a proposal: add 5")?;
    let ticket = traced.cluster.propose(1, Proposal::Command(5))?;
    traced.sent(Vec::new())?;
    traced.write_state(1)?;
    traced.deliver_all()?;
    for id in [2, 3] {
        traced.writes(id)?;
        traced.deliver_all()?;
    }
    traced.applies(2)?;
    traced.applies(3)?;
    traced.writes(1)?;
    traced.applies(1)?;
    let answer = ticket.outcome().ok_or("the proposal has no answer")?;
    traced.trace.node(1, format_args!("answers: {answer}"))?;
    Ok(())
}

/// Describes a command, such as `add 5`.
fn number(command: &[u8]) -> String {
    let mut sum = Sum::default();
    match sum.apply(command) {
        Ok(()) => format!("add {}", sum.total()),
        Err(error) => error.to_string(),
    }
}

struct Traced<W> {
    cluster: ManualCluster<Sum>,
    trace: Writer<W>,
    step: u64,
    /// The messages in flight, each with the step in which it was sent.
    on_the_way: VecDeque<(u64, Message)>,
    /// For each node, the number of jobs queued for its disk and for its state machine.
    jobs: BTreeMap<NodeId, (usize, usize)>,
}

impl<W: Write> Traced<W> {
    fn next_step(&mut self) {
        self.step += 1;
        self.trace.set_time(self.step);
    }

    /// Marks `messages` as in flight, along with any that the nodes' loops have sent.
    fn sent(&mut self, messages: Vec<Message>) -> Result<()> {
        let loops = self.cluster.sent()?;
        let all = messages.into_iter().chain(loops);
        self.on_the_way
            .extend(all.map(|message| (self.step, message)));
        Ok(())
    }

    fn deliver_all(&mut self) -> Result<()> {
        while let Some((sent, message)) = self.on_the_way.pop_front() {
            self.next_step();
            self.trace.arrives(sent, &message)?;
            let to = message.to;
            self.cluster.deliver(message)?;
            self.write_state(to)?;
            self.sent(Vec::new())?;
        }
        Ok(())
    }

    /// Lets a disk finish its jobs.
    fn writes(&mut self, id: NodeId) -> Result<()> {
        self.next_step();
        self.trace.node(id, "its disk has finished the write")?;
        let after = self.cluster.write(id)?;
        self.write_state(id)?;
        self.sent(after)
    }

    /// Lets a state machine finish its jobs.
    fn applies(&mut self, id: NodeId) -> Result<()> {
        self.next_step();
        self.cluster.apply(id)?;
        let state = self.cluster.hands(id).machine.state();
        let applied = format_args!("its state machine has applied the entry: {state}");
        self.trace.node(id, applied)?;
        self.write_state(id)?;
        self.sent(Vec::new())
    }

    /// Records any changes in a node's state and jobs.
    fn write_state(&mut self, id: NodeId) -> Result<()> {
        let storage = &self.cluster.hands(id).disk.storage;
        let log = (storage.first_index()?, storage.last_index()?);
        let node = self.cluster.node(id);
        let (status, jobs) = (node.status(), node.waiting_jobs());
        self.trace.stands(&status, log)?;
        let before = self.jobs.insert(id, jobs).unwrap_or_default();
        if jobs.0 > before.0 {
            self.trace.node(id, "hands a write to its disk")?;
        }
        if jobs.1 > before.1 {
            self.trace.node(id, "hands an entry to its state machine")?;
        }
        Ok(())
    }
}
