//! A deterministic simulation of a cluster: one thread, virtual time, and one seed.
//!
//! Everything happens in events, one after the other. A node that is affected by an event runs its
//! loop until there is nothing left to do, and the messages that it sends become new events.
//! Nothing depends on the operating system, so a run can be repeated exactly.
//!
//! A run fails if a node votes for two candidates in a term, stops with an error, does not catch up
//! after the faults have ended, or ends with a different sum than the others.

mod clients;
mod event;
mod faults;
mod mishaps;
mod random;
mod simulated;
mod votes;

use std::collections::BTreeMap;
use std::fmt;

use raft_kernel::{Index, MemoryStorage, Message, MessageBody, NodeId, VoteOutcome};

use crate::Turn;
use crate::cluster::{Post, Undelivered};
use clients::Clients;
use event::{Event, Queue, Time};
pub use faults::Cut;
use faults::{Network, Weather};
use random::{Chance, Random};
pub use simulated::Simulated;
use votes::Votes;

/// The ids of the nodes.
pub const NODES: [NodeId; 3] = [1, 2, 3];

/// The length of a tick, in milliseconds. It varies, so the clocks of the nodes drift apart.
const TICK: std::ops::RangeInclusive<u64> = 90..=110;
/// The compaction interval: how many entries a node applies between compactions. A value from this
/// range is chosen at random whenever a node starts.
const PACE: std::ops::RangeInclusive<u64> = 4..=12;
/// Faults occur during the first phase of a run. This phase lasts `STORM` milliseconds for each
/// proposed number.
const STORM: u64 = 400;
/// How long the cluster may take to finish after the faults have ended, in milliseconds.
const TIMEOUT: u64 = 120_000;
/// The maximum number of loop turns that a node may run after one event. No correct run reaches
/// this limit.
const MAX_TURNS: usize = 1000;
/// The maximum number of events in the queue. No correct run reaches this limit.
const MAX_EVENTS: usize = 100_000;

/// The property that a run violates if it does not end.
const LIVENESS: &str = "everything finishes after the faults end";

/// The parameters of a run. They determine everything that happens in it.
#[derive(Clone, Copy, Debug)]
pub struct Setting {
    seed: u64,
}

impl Setting {
    /// A run with this seed, in which a quarter of the messages are lost until the faults end.
    pub fn usual(seed: u64) -> Self {
        Setting { seed }
    }
}

/// The reason why a run failed.
#[derive(Clone, Debug)]
pub struct Failure {
    /// What went wrong.
    pub violation: Violation,
}

/// A violated property, and the evidence.
#[derive(Clone, Debug)]
pub struct Violation {
    property: &'static str,
    seen: String,
}

impl Failure {
    fn of(property: &'static str, seen: String) -> Self {
        let violation = Violation { property, seen };
        Failure { violation }
    }
}

impl fmt::Display for Violation {
    fn fmt(&self, f: &mut fmt::Formatter<'_>) -> fmt::Result {
        write!(f, "violated: {}\n  {}", self.property, self.seen)
    }
}

type Verdict = Result<(), Failure>;

/// A simulated cluster.
pub struct Simulation<N> {
    random: Random,
    now: Time,
    queue: Queue,
    nodes: BTreeMap<NodeId, Slot<N>>,
    network: Network,
    clients: Clients,
    votes: Votes,
    /// The highest index at which any node has applied an entry.
    applied: Index,
    calm_since: Option<Time>,
}

/// A running node, or the storage of a crashed one.
enum Slot<N> {
    Running(N),
    Stopped(MemoryStorage),
}

impl<N: Simulated> Simulation<N> {
    /// Bootstraps the cluster, and schedules the proposals and the faults.
    ///
    /// # Errors
    /// Fails if a property does not hold.
    pub fn new(setting: Setting) -> Result<Self, Failure> {
        let mut random = Random::new(setting.seed);
        let weather = Weather::stormy(Chance::percent(25));
        let network = Network::new(weather, random.between(0..=u64::MAX));
        let mut simulation = Simulation {
            random,
            now: Time::default(),
            queue: Queue::default(),
            nodes: BTreeMap::new(),
            network,
            clients: Clients::default(),
            votes: Votes::default(),
            applied: 0,
            calm_since: None,
        };
        simulation.found()?;
        Ok(simulation)
    }

    fn found(&mut self) -> Verdict {
        for id in NODES {
            let (seed, pace) = (self.random.between(0..=u64::MAX), self.random.between(PACE));
            let node = N::found(id, &NODES, seed, pace).map_err(|error| failed(id, &*error))?;
            self.nodes.insert(id, Slot::Running(node));
            let first_tick = self.random.between(0..=*TICK.end());
            self.queue.at(Time(first_tick), Event::Tick(id));
        }
        for id in NODES {
            self.settle(id)?;
        }
        self.plan_the_storm();
        Ok(())
    }

    /// Handles the next event. Returns false when the run is over.
    ///
    /// # Errors
    /// Fails if a property does not hold.
    pub fn step(&mut self) -> Result<bool, Failure> {
        let Some((time, event)) = self.queue.take_next() else {
            return Ok(false);
        };
        self.now = time;
        self.network.set_time(time);
        self.handle(event)?;
        Ok(!self.is_over()?)
    }

    fn handle(&mut self, event: Event) -> Verdict {
        match event {
            Event::Arrives(message) => self.arrives(*message),
            Event::Tick(id) => self.tick(id),
            Event::Propose(count) => self.propose(count),
            Event::ProposeAgain(number, id) => self.propose_again(number, id),
            Event::LookForAnswers => self.look_for_answers(),
            Event::CutOff => {
                self.cut_off();
                Ok(())
            }
            Event::Heal => {
                self.heal();
                Ok(())
            }
            Event::Stop(id) => {
                self.stop(id);
                Ok(())
            }
            Event::Start(id) => self.start(id),
            Event::CalmDown => self.calm_down(),
        }
    }

    fn tick(&mut self, id: NodeId) -> Verdict {
        let next = self.now + self.random.between(TICK);
        self.queue.at(next, Event::Tick(id));
        self.with_running(id, N::tick)
    }

    fn arrives(&mut self, message: Message) -> Verdict {
        self.with_running(message.to, |node| node.step(message))
    }

    /// If the node is running, calls `act` on it and runs its loop until nothing is left to do.
    fn with_running(
        &mut self,
        id: NodeId,
        act: impl FnOnce(&mut N) -> crate::Result<()>,
    ) -> Verdict {
        let Some(Slot::Running(node)) = self.nodes.get_mut(&id) else {
            return Ok(());
        };
        act(node).map_err(|error| failed(id, &*error))?;
        self.settle(id)
    }

    fn settle(&mut self, id: NodeId) -> Verdict {
        let mut turns = 0;
        while let Some(turn) = self.turn(id)? {
            for (time, message) in self.network.arrivals.drain(..) {
                self.queue.at(time, Event::Arrives(Box::new(message)));
            }
            // A turn that applies entries or installs a snapshot may have answered proposals.
            if turn.has_snapshot || !turn.committed.is_empty() {
                self.hear_answers(id);
            }
            turns += 1;
            if turns > MAX_TURNS || self.queue.len() > MAX_EVENTS {
                let what = format!("node {id} never runs out of work");
                return Err(Failure::of(LIVENESS, what));
            }
        }
        Ok(())
    }

    /// Runs one turn of a node's loop, and checks the result.
    fn turn(&mut self, id: NodeId) -> Result<Option<Turn>, Failure> {
        let Some(Slot::Running(node)) = self.nodes.get_mut(&id) else {
            return Ok(None);
        };
        let mut post = CheckedNetwork {
            network: &mut self.network,
            votes: &mut self.votes,
            verdict: Ok(()),
        };
        let turn = node.turn(&mut post).map_err(|error| failed(id, &*error))?;
        post.verdict?;
        let Some(turn) = turn else {
            return Ok(None);
        };
        let stored = node.storage().hard_state();
        if let Some(candidate) = stored.vote {
            self.votes.voted(id, stored.term, candidate)?;
        }
        self.applied = self.applied.max(node.status().applied);
        Ok(Some(turn))
    }

    /// Checks that the running nodes, which have applied the same entries, have the same sum.
    fn check_sums(&self) -> Verdict {
        let sum = |slot: &Slot<N>| match slot {
            Slot::Running(node) => Some(node.total()),
            Slot::Stopped(_) => None,
        };
        let sums: Vec<u64> = self.nodes.values().filter_map(sum).collect();
        if sums.iter().all(|sum| *sum == sums[0]) {
            return Ok(());
        }
        let what = format!("the nodes have the sums {sums:?}");
        Err(Failure::of("the state matches the log", what))
    }

    /// Whether the faults have ended, no proposal is pending, and every node is running and has
    /// applied all entries that any node has applied.
    fn is_over(&self) -> Result<bool, Failure> {
        let Some(calm_since) = self.calm_since else {
            return Ok(false);
        };
        let (open, agreed) = (self.clients.open(), self.applied);
        let is_behind = |slot: &Slot<N>| match slot {
            Slot::Running(node) => node.status().applied < agreed,
            Slot::Stopped(_) => true,
        };
        if open == 0 && !self.nodes.values().any(is_behind) {
            return self.check_sums().map(|()| true);
        }
        if self.now <= calm_since + TIMEOUT {
            return Ok(false);
        }
        let what = format!("{open} proposals have no answer, and {agreed} entries are applied");
        Err(Failure::of(LIVENESS, what))
    }
}

fn failed(id: NodeId, error: &dyn std::error::Error) -> Failure {
    let what = format!("node {id} stopped: {error}");
    Failure::of("no node fails", what)
}

/// Records every granted vote before the network gets it.
struct CheckedNetwork<'a> {
    network: &'a mut Network,
    votes: &'a mut Votes,
    verdict: Verdict,
}

impl Post for CheckedNetwork<'_> {
    fn send(&mut self, message: Message) -> Result<(), Undelivered> {
        if self.verdict.is_ok()
            && matches!(
                message.body,
                MessageBody::RequestVoteResponse(VoteOutcome::Granted)
            )
        {
            self.verdict = self.votes.voted(message.from, message.term, message.to);
        }
        self.network.send(message)
    }
}
