//! Runs three nodes in virtual time. A seed determines every fault.

use raft_kernel::{Message, NodeId, Role};
use rand::rngs::Xoshiro256PlusPlus;
use rand::seq::SliceRandom;
use rand::{RngExt, SeedableRng};

use super::Result;
use super::chart::Chart;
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

    /// Plays all rounds, and returns a description of each node at the end.
    fn play(&mut self) -> Result<Vec<String>> {
        // One quiet round lets the nodes store their first entries.
        self.round()?;
        for round in 1..=FAULTY_ROUNDS + CALM_ROUNDS {
            self.has_faults = round <= FAULTY_ROUNDS;
            self.round()?;
            for id in NODES {
                self.chart.record(id, self.cluster.node(id)?.raft().role());
            }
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
    Ok(())
}
