//! Runs a cluster whose nodes are in different cities. All times are virtual milliseconds.
//! Only distance takes time: disks, processors and bandwidth are free.

use std::collections::{BTreeMap, VecDeque};
use std::fmt;

use raft_kernel::{Message, MessageBody, NodeId, Proposed, Role};
use rand::rngs::StdRng;
use rand::{RngExt, SeedableRng};

use super::Result;
use super::cluster::Cluster;

/// A place for nodes.
#[derive(Clone, Copy, Debug, PartialEq, Eq)]
#[allow(missing_docs, reason = "the names say it all")]
pub enum City {
    Frankfurt,
    London,
    Virginia,
    Oregon,
    Sydney,
}

/// The round trips between the cities, in their order above. They are illustrative, not measured.
pub const ROUND_TRIPS: [[u64; 5]; 5] = [
    [2, 14, 90, 140, 280],
    [14, 2, 76, 130, 270],
    [90, 76, 2, 64, 200],
    [140, 130, 64, 2, 140],
    [280, 270, 200, 140, 2],
];
/// How long a cluster is given to recover from a failure.
pub const GIVE_UP: u64 = 30_000;
const MEASURED_SECONDS: u32 = 10;
/// The engine's shortest election timeout, in ticks.
const ELECTION_TICKS: u64 = 10;

enum Event {
    Tick,
    Arrival(Message),
}

/// A cluster, and the messages that are on their way.
pub struct World {
    cluster: Cluster,
    /// The city of each running node.
    cities: BTreeMap<NodeId, City>,
    tick: u64,
    now: u64,
    /// What happens to which node, ordered by its time and then by when it was scheduled.
    agenda: BTreeMap<(u64, u64), (NodeId, Event)>,
    scheduled: u64,
    /// The city that will miss the next message with entries.
    unlucky: Option<City>,
    snapshots: u64,
}

impl World {
    /// Puts a voter into each of at least two `cities`. The first one leads.
    pub fn new(cities: &[City]) -> Result<Self> {
        World::with_timeout(cities, 1000, 0)
    }

    /// Like `new`, but election timeouts last from `timeout`, a multiple of 10, to twice that.
    /// `seed` decides them, and when the nodes tick.
    pub fn with_timeout(cities: &[City], timeout: u64, seed: u16) -> Result<Self> {
        if cities.len() < 2 || timeout == 0 || !timeout.is_multiple_of(ELECTION_TICKS) {
            return Err("a world needs two nodes or more, and a timeout of 10, 20, 30, ...".into());
        }
        let ids: Vec<NodeId> = (1..).take(cities.len()).collect();
        let mut world = World {
            cluster: elect_node_1(&ids, seed)?,
            cities: (1..).zip(cities.iter().copied()).collect(),
            tick: timeout / ELECTION_TICKS,
            now: 0,
            agenda: BTreeMap::new(),
            scheduled: 0,
            unlucky: None,
            snapshots: 0,
        };
        let mut random = StdRng::seed_from_u64(seed.into());
        for id in ids {
            world.schedule(random.random_range(0..world.tick), id, Event::Tick);
        }
        world.wait(2 * timeout)?;
        Ok(world)
    }

    /// Kills all nodes in `city`, and gives the others time for an election.
    pub fn lose(&mut self, city: City) -> Result<()> {
        self.cities.retain(|_, it| *it != city);
        self.wait(GIVE_UP)
    }

    /// Drops the next message with entries that is sent to `city`, and no other.
    pub fn drop_one_message(&mut self, city: City) {
        self.unlucky = Some(city);
    }

    /// For ten seconds, each client proposes at the leader, waits for the result, and starts over.
    pub fn measure(&mut self, clients: usize) -> Result<Cost> {
        let (mut waiting, mut times) = (VecDeque::new(), Vec::new());
        let end = self.now + u64::from(MEASURED_SECONDS) * 1000;
        self.snapshots = 0;
        let leader = self.leader()?;
        // Under another leader, the indexes that the clients wait for could hold other commands.
        while let Some(id) = self.leader()?.filter(|&id| Some(id) == leader) {
            let node = self.cluster.node(id)?;
            let applied = node.raft().status().applied;
            let done = waiting.partition_point(|&(index, _)| index <= applied);
            times.extend(waiting.drain(..done).map(|(_, since)| self.now - since));
            while waiting.len() < clients
                && let Proposed::Appended { index, .. } = node.propose(&1u64.to_le_bytes())?
            {
                waiting.push_back((index, self.now));
            }
            self.send()?;
            if !self.step(end)? {
                break;
            }
        }
        times.sort_unstable();
        Ok(Cost {
            latency: times.get(times.len() / 2).copied(),
            rate: f64::from(u32::try_from(times.len())?) / f64::from(MEASURED_SECONDS),
            snapshots: self.snapshots,
        })
    }

    /// Kills the leader. Returns the time until another commits an entry, or else [`GIVE_UP`].
    pub fn failover(&mut self) -> Result<u64> {
        let old = self.leader()?.ok_or("there is no leader to kill")?;
        let before = self.cluster.node(old)?.raft().status().applied;
        let start = self.now;
        self.cities.remove(&old);
        while self.step(start + GIVE_UP)? {
            if let Some(id) = self.leader()?
                && self.cluster.node(id)?.raft().status().applied > before
            {
                break;
            }
        }
        Ok(self.now - start)
    }

    /// The running node that leads. Ids count from 1, in the order of the cities.
    pub fn leader(&mut self) -> Result<Option<NodeId>> {
        for &id in self.cities.keys() {
            if self.cluster.node(id)?.raft().role() == Role::Leader {
                return Ok(Some(id));
            }
        }
        Ok(None)
    }

    fn wait(&mut self, time: u64) -> Result<()> {
        let end = self.now + time;
        while self.step(end)? {}
        Ok(())
    }

    /// Carries out the next event. If there is none until `end`, goes there and returns `false`.
    fn step(&mut self, end: u64) -> Result<bool> {
        let Some(next) = self.agenda.first_entry().filter(|it| it.key().0 <= end) else {
            self.now = end;
            return Ok(false);
        };
        self.now = next.key().0;
        match next.remove() {
            (id, _) if !self.cities.contains_key(&id) => {}
            (id, Event::Arrival(message)) => self.cluster.node(id)?.step(message)?,
            (id, Event::Tick) => {
                self.cluster.node(id)?.tick()?;
                self.schedule(self.tick, id, Event::Tick);
            }
        }
        self.send()?;
        Ok(true)
    }

    /// Lets the nodes work. Each of their messages arrives after half a round trip.
    fn send(&mut self) -> Result<()> {
        while let Some(message) = self.cluster.next_message()? {
            let ends = [message.from, message.to].map(|id| self.cities.get(&id).copied());
            let [Some(from), Some(to)] = ends else {
                continue;
            };
            match &message.body {
                MessageBody::InstallSnapshot { .. } => self.snapshots += 1,
                MessageBody::AppendEntries { entries, .. }
                    if !entries.is_empty() && self.unlucky == Some(to) =>
                {
                    self.unlucky = None;
                    continue;
                }
                _ => {}
            }
            // Without any delay, a client could write forever while the clock stands still.
            let delay = (ROUND_TRIPS[from as usize][to as usize] / 2).max(1);
            self.schedule(delay, message.to, Event::Arrival(message));
        }
        Ok(())
    }

    fn schedule(&mut self, delay: u64, id: NodeId, event: Event) {
        self.scheduled += 1;
        let key = (self.now + delay, self.scheduled);
        self.agenda.insert(key, (id, event));
    }
}

/// `Node` has a fixed seed, but draws a new timeout in each term. So that runs differ, node 1 hands
/// its leadership to node 2 and gets it back, `seed` times.
fn elect_node_1(ids: &[NodeId], seed: u16) -> Result<Cluster> {
    let mut cluster = Cluster::new(ids.len() as NodeId)?;
    cluster.bootstrap_voters(ids)?;
    let handovers = [(2, 1), (1, 2)].into_iter().cycle();
    for (from, to) in handovers.take(2 * usize::from(seed) + 1) {
        let node = cluster.node(to)?;
        node.step(Message {
            from,
            to,
            term: node.raft().term(),
            body: MessageBody::TimeoutNow,
        })?;
        while let Some(message) = cluster.next_message()? {
            cluster.node(message.to)?.step(message)?;
        }
    }
    Ok(cluster)
}

/// The result of a measurement.
#[non_exhaustive]
pub struct Cost {
    /// The median time of a write, or `None` if none was committed.
    pub latency: Option<u64>,
    /// Writes per second.
    pub rate: f64,
    /// The number of snapshots that were sent.
    pub snapshots: u64,
}

impl fmt::Display for Cost {
    fn fmt(&self, f: &mut fmt::Formatter<'_>) -> fmt::Result {
        match self.latency {
            Some(latency) => write!(f, "{latency} ms, {} writes/s", self.rate),
            None => write!(f, "no writes"),
        }
    }
}
