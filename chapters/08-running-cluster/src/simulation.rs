//! Runs three nodes in virtual time. A seed determines every fault.

use raft_kernel::{Message, NodeId, Role};
use rand::rngs::Xoshiro256PlusPlus;
use rand::seq::SliceRandom;
use rand::{RngExt, SeedableRng};

use super::Result;
use super::chart::Chart;
use super::checker::Checker;
use super::cluster::Cluster;

const NODES: [NodeId; 3] = [1, 2, 3];
const FAULTY_ROUNDS: usize = 200;
const CALM_ROUNDS: usize = 100;

struct Simulation {
    cluster: Cluster,
    random: Xoshiro256PlusPlus,
    in_flight: Vec<Message>,
    has_faults: bool,
    /// The sum of all numbers that were proposed.
    proposed: u64,
    chart: Chart,
}

impl Simulation {
    fn new(seed: u64) -> Result<Self> {
        let mut cluster = Cluster::new(3)?;
        for id in NODES {
            cluster.node(id)?.bootstrap(&NODES)?;
        }
        Ok(Simulation {
            cluster,
            random: Xoshiro256PlusPlus::seed_from_u64(seed),
            in_flight: Vec::new(),
            has_faults: false,
            proposed: 0,
            chart: Chart::new(FAULTY_ROUNDS, CALM_ROUNDS),
        })
    }

    /// Decides whether a fault with this probability happens now.
    fn fault(&mut self, probability: f64) -> bool {
        self.has_faults && self.random.random_bool(probability)
    }

    fn round(&mut self) -> Result<()> {
        for id in NODES {
            if self.fault(0.02) {
                self.chart.crashed.push(id);
                self.cluster.node(id)?.restart()?;
                self.cluster.node(id)?.settle()?;
            }
            let node = self.cluster.node(id)?;
            node.tick()?;
            if self.has_faults && node.raft().role() == Role::Leader {
                let number = self.random.random_range(1..1000_u64);
                node.propose(&number.to_le_bytes())?;
                self.proposed += number;
            }
        }

        let mut messages = std::mem::take(&mut self.in_flight);
        messages.shuffle(&mut self.random);
        for message in messages {
            if self.fault(0.25) {
                self.chart.lost += 1;
                continue;
            }
            if self.fault(0.3) {
                self.chart.delayed += 1;
                self.in_flight.push(message);
            } else {
                self.chart.delivered += 1;
                self.cluster.node(message.to)?.step(message)?;
            }
        }

        while let Some(message) = self.cluster.next_message()? {
            self.in_flight.push(message);
        }
        Ok(())
    }

    /// Plays all rounds, and returns a description of each node at the end.
    fn play(&mut self) -> Result<Vec<String>> {
        // One quiet round lets the nodes store their first entries.
        self.round()?;
        let mut checker = Checker::default();
        for round in 1..=FAULTY_ROUNDS + CALM_ROUNDS {
            self.has_faults = round <= FAULTY_ROUNDS;
            self.round()?;
            for id in NODES {
                self.chart.record(id, self.cluster.node(id)?.raft().role());
            }
            for id in NODES {
                let result = checker.check(self.cluster.node(id)?);
                result.map_err(|why| format!("round {round}: {why}"))?;
            }
        }
        for id in NODES {
            checker.check_caught_up(self.cluster.node(id)?)?;
        }
        let sum = self.cluster.node(1)?.state().sum;
        let proposed = self.proposed;
        if sum > proposed {
            return Err(format!("the sum is {sum}, but the proposals add up to {proposed}").into());
        }
        let status = |id| self.cluster.node(id)?.status();
        NODES.into_iter().map(status).collect()
    }
}

/// Runs the simulation for a seed, without printing it.
pub fn run(seed: u64) -> Result<Vec<String>> {
    Simulation::new(seed)?.play()
}

/// Runs the simulation for a seed, and draws it as far as it gets.
pub fn show(seed: u64) -> Result<()> {
    let mut simulation = Simulation::new(seed)?;
    let result = simulation.play();
    println!("{}", simulation.chart);
    println!("{}", result?.join("\n"));
    println!("checked in every round: no double vote, one leader per term, one sum per index");
    println!("checked at the end: every node has caught up");
    Ok(())
}

/// Runs a thousand seeds, and reports the first one that fails.
pub fn search() -> Result<()> {
    let seeds = 1..=1000;
    let mut failures = seeds.filter_map(|seed| Some((seed, run(seed).err()?)));
    let Some((seed, why)) = failures.next() else {
        println!("all seeds have passed");
        return Ok(());
    };
    let count = 1 + failures.count();
    println!("seed {seed}: {why}");
    println!("to replay: cargo run -q -- {seed}");
    Err(format!("{count} of 1000 seeds have failed").into())
}
