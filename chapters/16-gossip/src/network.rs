//! Runs small detectors in virtual time. The same seed always gives the same run.

use std::collections::{BTreeMap, BTreeSet};

use rand::rngs::StdRng;
use rand::{RngExt, SeedableRng};

use crate::detector::Detector;
use crate::rumour::{Message, NodeId};

/// Nodes, and a network on which each message takes one tick.
pub struct Network {
    /// The running nodes. To crash one, remove it.
    pub nodes: BTreeMap<NodeId, Detector>,
    /// These nodes reach only each other.
    pub cut_off: BTreeSet<NodeId>,
    /// The percentage of messages that are dropped at random.
    pub drop_percent: u8,
    /// The messages that were sent in the latest tick.
    pub in_flight: Vec<Message>,
    random: StdRng,
}

impl Network {
    /// Creates the nodes 1 to `size`, which know each other.
    pub fn new(size: u64, seed: u64) -> Self {
        let mut random = StdRng::seed_from_u64(seed);
        let members: Vec<NodeId> = (1..=size).collect();
        let start = |&id| (id, Detector::new(id, &members, random.random()));
        Network {
            nodes: members.iter().map(start).collect(),
            cut_off: BTreeSet::new(),
            drop_percent: 0,
            in_flight: Vec::new(),
            random,
        }
    }

    /// Delivers or drops each message in flight, and then ticks every node.
    pub fn tick(&mut self) {
        for message in std::mem::take(&mut self.in_flight) {
            let is_cut = self.cut_off.contains(&message.from) != self.cut_off.contains(&message.to);
            if is_cut || self.random.random_range(0..100) < self.drop_percent {
                continue;
            }
            if let Some(node) = self.nodes.get_mut(&message.to) {
                self.in_flight.extend(node.receive(message));
            }
        }
        for node in self.nodes.values_mut() {
            self.in_flight.extend(node.tick());
        }
    }
}
