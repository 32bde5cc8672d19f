//! A small failure detector: SWIM (Das, Gupta and Motivala, 2002), sections 3.1 and 4.

use std::collections::BTreeMap;

use rand::SeedableRng;
use rand::rngs::StdRng;
use rand::seq::SliceRandom;

use crate::rumour::{Body, Check, Message, NodeId, Rumour, State};

/// The number of ticks in a protocol period.
pub const PERIOD: u64 = 10;

/// The failure detector of one node.
pub struct Detector {
    id: NodeId,
    /// The number of ticks so far.
    now: u64,
    /// The winning rumour about each node, including this one.
    beliefs: BTreeMap<NodeId, Belief>,
    /// The nodes to ping in the coming periods.
    to_ping: Vec<NodeId>,
    /// The check of this period, until it is answered.
    unanswered: Option<Check>,
    random: StdRng,
}

struct Belief {
    rumour: Rumour,
}

impl Detector {
    /// Creates the detector of node `id`, which believes that all `members` are alive.
    pub fn new(id: NodeId, members: &[NodeId], seed: u64) -> Self {
        let alive = |&node| {
            let belief = Belief {
                rumour: Rumour::alive(node),
            };
            (node, belief)
        };
        Detector {
            id,
            now: 0,
            beliefs: members.iter().chain([&id]).map(alive).collect(),
            to_ping: Vec::new(),
            unanswered: None,
            random: StdRng::seed_from_u64(seed),
        }
    }

    /// What this node believes about each node, including itself, in the order of their ids.
    pub fn view(&self) -> impl Iterator<Item = Rumour> {
        self.beliefs.values().map(|belief| belief.rumour)
    }
}
