//! A deterministic simulation of a cluster: one thread, virtual time, and one seed.
//!
//! Everything happens in events, one after the other. A node that is affected by an event runs its
//! loop until there is nothing left to do, and the messages that it sends become new events.
//! Nothing depends on the operating system, so a run can be repeated exactly.

mod clients;
mod mishaps;

use std::collections::BTreeMap;

use ch01_single_node_cluster::Turn;
use ch05_two_node_cluster::{Post, Undelivered};
use raft_kernel::{MemoryStorage, Message, NodeId, Role, Storage};

use crate::{
    Event, Failure, Network, News, Property, Queue, Random, Safety, Setting, Simulated, Time,
    Verdict, Violation, Weather,
};
use clients::Clients;

/// The ids of the nodes.
pub const NODES: [NodeId; 3] = [1, 2, 3];

/// The length of a tick, in milliseconds. It varies, so the clocks of the nodes drift apart.
const TICK: std::ops::RangeInclusive<u64> = 90..=110;
/// The compaction interval: how many entries a node applies between compactions. A value from this
/// range is chosen at random whenever a node starts.
const PACE: std::ops::RangeInclusive<u64> = 4..=12;
/// Faults occur during the first phase of a run. This phase lasts `STORM` milliseconds for each
/// proposed number, but at least `20 * STORM` milliseconds.
const STORM: u64 = 400;
/// How long the cluster may take to finish after the faults have ended, in milliseconds.
const TIMEOUT: u64 = 120_000;
/// The maximum number of loop turns that a node may run after one event. No correct run reaches
/// this limit.
const MAX_TURNS: usize = 1000;
/// The maximum number of events in the queue. No correct run reaches this limit.
const MAX_EVENTS: usize = 100_000;

/// A simulated cluster.
pub struct Simulation<N> {
    setting: Setting,
    random: Random,
    now: Time,
    queue: Queue,
    nodes: BTreeMap<NodeId, Slot<N>>,
    network: Network,
    clients: Clients,
    safety: Safety,
    calm_since: Option<Time>,
    tally: Tally,
    news: Vec<(Time, News)>,
}

/// A running node, or the storage of a crashed one.
enum Slot<N> {
    Running(N),
    Stopped(MemoryStorage),
}

/// The counters of a run.
#[derive(Clone, Copy, Debug, Default, PartialEq, Eq)]
pub struct Tally {
    /// Events that happened.
    pub steps: u64,
    /// Numbers that were proposed.
    pub proposed: u64,
    /// Numbers that were applied and acknowledged to the client.
    pub acknowledged: u64,
    /// Numbers that were acknowledged before the faults ended.
    pub in_the_storm: u64,
    /// Retried proposals.
    pub retries: u64,
    /// Proposals that were replaced by another entry.
    pub replaced: u64,
    /// Numbers with an unknown outcome.
    pub unknown: u64,
    /// Crashes.
    pub stops: u64,
    /// Partitions.
    pub cuts: u64,
    /// Snapshots from a leader that a follower installed.
    pub installed: u64,
}

impl<N: Simulated> Simulation<N> {
    /// Bootstraps the cluster, and schedules the proposals and the faults.
    ///
    /// # Errors
    /// Fails if a property does not hold.
    pub fn new(setting: Setting) -> Result<Self, Failure> {
        let mut random = Random::new(setting.seed);
        let weather = Weather::stormy(setting.drop);
        let network = Network::new(weather, random.between(0..=u64::MAX));
        let mut simulation = Simulation {
            setting,
            random,
            now: Time::default(),
            queue: Queue::default(),
            nodes: BTreeMap::new(),
            network,
            clients: Clients::default(),
            safety: Safety::default(),
            calm_since: None,
            tally: Tally::default(),
            news: Vec::new(),
        };
        let founded = simulation.found();
        founded.map_err(|violation| simulation.failure(violation))?;
        Ok(simulation)
    }

    fn found(&mut self) -> Verdict {
        for id in NODES {
            let (seed, pace) = (self.random.between(0..=u64::MAX), self.random.between(PACE));
            let node = N::found(id, &NODES, seed, pace).map_err(|error| failed(id, &*error))?;
            self.safety.starts(id, node.storage(), node.total())?;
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
        self.tally.steps += 1;
        let is_over = self.handle(event).and_then(|()| self.is_over());
        match is_over {
            Ok(over) => Ok(!over),
            Err(violation) => Err(self.failure(violation)),
        }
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
            Event::Stop(id) => self.stop(id),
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
        act: impl FnOnce(&mut N) -> ch01_single_node_cluster::Result<()>,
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
                self.hear_answers(id)?;
            }
            turns += 1;
            if turns > MAX_TURNS || self.queue.len() > MAX_EVENTS {
                let what = format!("node {id} never runs out of work");
                return Err(Violation::of(Property::Liveness, what));
            }
        }
        Ok(())
    }

    /// Runs one turn of a node's loop, and checks the result.
    fn turn(&mut self, id: NodeId) -> Result<Option<Turn>, Violation> {
        let Some(Slot::Running(node)) = self.nodes.get_mut(&id) else {
            return Ok(None);
        };
        let mut post = CheckedNetwork {
            network: &mut self.network,
            safety: &mut self.safety,
            verdict: Ok(()),
        };
        let turn = node.turn(&mut post).map_err(|error| failed(id, &*error))?;
        post.verdict?;
        let Some(turn) = turn else {
            return Ok(None);
        };
        let status = node.status();
        self.safety.turned(id, &turn, &status, node.total())?;

        for (message, fate) in self.network.take_watched() {
            self.news.push((self.now, News::Message(message, fate)));
        }
        if turn
            .soft_state
            .is_some_and(|soft| soft.role == Role::Leader)
        {
            let term = status.hard_state.term;
            self.news.push((self.now, News::Elected(id, term)));
        }
        if turn.has_snapshot {
            self.tally.installed += 1;
            let installed = News::Installed(id, status.applied);
            self.news.push((self.now, installed));
        }
        Ok(Some(turn))
    }

    /// Whether the faults have ended, no proposal is pending, and every node is running and has
    /// applied all entries that any node has applied.
    fn is_over(&self) -> Result<bool, Violation> {
        let Some(calm_since) = self.calm_since else {
            return Ok(false);
        };
        let (open, agreed) = (self.clients.open(), self.safety.agreed());
        let is_behind = |slot: &Slot<N>| match slot {
            Slot::Running(node) => node.status().applied < agreed,
            Slot::Stopped(_) => true,
        };
        if open == 0 && !self.nodes.values().any(is_behind) {
            return Ok(true);
        }
        if self.now <= calm_since + TIMEOUT {
            return Ok(false);
        }
        let what = format!("{open} proposals have no answer, and {agreed} entries are applied");
        Err(Violation::of(Property::Liveness, what))
    }

    /// Removes and returns the `News` items recorded since the last call.
    pub fn take_news(&mut self) -> Vec<(Time, News)> {
        std::mem::take(&mut self.news)
    }

    /// Records every message as a `News` item from now on.
    pub fn watch_messages(&mut self) {
        self.network.watch_messages();
    }

    /// The counters so far.
    pub fn tally(&self) -> Tally {
        self.tally
    }

    /// The future events.
    pub fn queue(&self) -> &Queue {
        &self.queue
    }

    /// The nodes that are running.
    pub fn running(&self) -> impl Iterator<Item = &N> {
        self.nodes.values().filter_map(|slot| match slot {
            Slot::Running(node) => Some(node),
            Slot::Stopped(_) => None,
        })
    }

    /// The network, with its own counters.
    pub fn network(&self) -> &Network {
        &self.network
    }

    /// The checker, and what it knows about the run.
    pub fn safety(&self) -> &Safety {
        &self.safety
    }

    /// The current virtual time.
    pub fn now(&self) -> Time {
        self.now
    }

    /// The state of every node, one line each.
    pub fn states(&self) -> Vec<String> {
        let line = |(id, slot): (&NodeId, &Slot<N>)| match slot {
            Slot::Running(node) => node.to_string(),
            Slot::Stopped(storage) => format!(
                "node {id}: crashed, with {:?}, log up to {}",
                storage.hard_state(),
                storage.last_index().unwrap_or(0)
            ),
        };
        self.nodes.iter().map(line).collect()
    }

    fn failure(&self, violation: Violation) -> Failure {
        Failure {
            time: self.now,
            steps: self.tally.steps,
            nodes: self.states(),
            ..Failure::new(violation, &self.setting)
        }
    }
}

fn failed(id: NodeId, error: &dyn std::error::Error) -> Violation {
    let what = format!("node {id} stopped: {error}");
    Violation::of(Property::KeepsRunning, what)
}

/// Shows every message to the checker before the network gets it.
struct CheckedNetwork<'a> {
    network: &'a mut Network,
    safety: &'a mut Safety,
    verdict: Verdict,
}

impl Post for CheckedNetwork<'_> {
    fn send(&mut self, message: Message) -> Result<(), Undelivered> {
        if self.verdict.is_ok() {
            self.verdict = self.safety.sends(&message);
        }
        self.network.send(message)
    }
}
