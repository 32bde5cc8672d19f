//! Draws a run of the simulation, with one row for each node.

use std::collections::BTreeMap;
use std::fmt;

use raft_kernel::{NodeId, Role};

const ROUNDS_PER_COLUMN: usize = 5;
/// A column shows the first of these signs that occurs in its rounds.
const SIGNS: [char; 3] = ['x', 'L', 'c'];

/// What has happened in a run so far.
#[derive(Default)]
pub struct Chart {
    faulty_rounds: usize,
    calm_rounds: usize,
    /// A sign for each node and round.
    rows: BTreeMap<NodeId, Vec<char>>,
    /// The nodes that have crashed in the current round.
    pub crashed: Vec<NodeId>,
    /// How many messages were lost.
    pub lost: u32,
    /// How often a message was held back for a round.
    pub delayed: u32,
    /// How many messages have arrived.
    pub delivered: u32,
}

impl Chart {
    /// An empty chart, with room for a whole run.
    pub fn new(faulty_rounds: usize, calm_rounds: usize) -> Self {
        Chart {
            faulty_rounds,
            calm_rounds,
            ..Chart::default()
        }
    }

    /// Records a node's role at the end of a round.
    pub fn record(&mut self, id: NodeId, role: Role) {
        self.rows.entry(id).or_default().push(match role {
            _ if self.crashed.contains(&id) => 'x',
            Role::Leader => 'L',
            Role::Follower => '.',
            _ => 'c',
        });
        self.crashed.retain(|it| *it != id);
    }
}

impl fmt::Display for Chart {
    fn fmt(&self, f: &mut fmt::Formatter<'_>) -> fmt::Result {
        let width = |rounds: usize| (rounds / ROUNDS_PER_COLUMN).saturating_sub(1);
        let (faulty, calm) = (width(self.faulty_rounds), width(self.calm_rounds));
        writeln!(f, "        |{:-^faulty$}|{:-^calm$}|", " faults ", " calm ")?;
        for (id, signs) in &self.rows {
            let row: String = signs.chunks(ROUNDS_PER_COLUMN).map(column).collect();
            writeln!(f, "node {id}  {row}")?;
        }
        writeln!(f, "        L leader, c candidate, x crash and restart")?;
        let signs = self.rows.values().flatten();
        let crashes = signs.filter(|it| **it == 'x').count();
        write!(f, "crashes: {crashes}, lost messages: {}, ", self.lost)?;
        write!(
            f,
            "delays: {}, deliveries: {}",
            self.delayed, self.delivered
        )
    }
}

fn column(signs: &[char]) -> char {
    let first = SIGNS.into_iter().find(|it| signs.contains(it));
    first.unwrap_or('.')
}
