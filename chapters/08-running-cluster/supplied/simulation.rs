//! Runs three nodes in virtual time. A seed determines every fault.

use raft_kernel::{Message, NodeId, Role};
use rand::rngs::Xoshiro256PlusPlus;
use rand::seq::SliceRandom;
use rand::{RngExt, SeedableRng};

use super::Result;
use super::cluster::Cluster;

const NODES: [NodeId; 3] = [1, 2, 3];

struct Simulation {
    cluster: Cluster,
    random: Xoshiro256PlusPlus,
    in_flight: Vec<Message>,
    has_faults: bool,
    /// The sum of all numbers that were proposed.
    proposed: u64,
}

impl Simulation {
    /// Decides whether a fault with this probability happens now.
    fn fault(&mut self, probability: f64) -> bool {
        self.has_faults && self.random.random_bool(probability)
    }
}

/// Runs the simulation for a seed, and returns a description of each node at the end.
pub fn run(seed: u64) -> Result<Vec<String>> {
    let mut simulation = Simulation {
        cluster: Cluster::new(3)?,
        random: Xoshiro256PlusPlus::seed_from_u64(seed),
        in_flight: Vec::new(),
        has_faults: false,
        proposed: 0,
    };
    for id in NODES {
        simulation.cluster.node(id)?.bootstrap(&NODES)?;
    }
    for round in 0..=300 {
        simulation.has_faults = (1..=200).contains(&round);
        simulation.round()?;
    }
    let sum = simulation.cluster.node(1)?.state().sum;
    let proposed = simulation.proposed;
    if sum > proposed {
        return Err(format!("the sum is {sum}, but the proposals add up to {proposed}").into());
    }
    let status = |id| simulation.cluster.node(id)?.status();
    NODES.into_iter().map(status).collect()
}
