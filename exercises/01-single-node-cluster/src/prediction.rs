//! Predict: an election with a long timeout.
//!
//! The tests use the nodes in `tools/lib/test-nodes`, not your crate.
//!
//! A node bootstraps a cluster of one, as in the chapter, with one difference: `election_ticks` is
//! 100 instead of 10. Predict what happens before you run anything. The tests run the node and
//! check your prediction.

/// What you expect.
#[derive(Clone, Copy, Debug, PartialEq, Eq)]
pub struct Prediction {
    /// The minimum number of ticks before the node starts an election, across all seeds.
    pub shortest_wait: u32,
    /// The maximum number of ticks before the node starts an election, across all seeds.
    pub longest_wait: u32,
    /// The term in which the node becomes the leader.
    pub term: u64,
    /// How many turns of the loop it takes, from the start until no work is left.
    pub turns: usize,
    /// The number of entries in the log at the end.
    pub entries: u64,
}

/// Your prediction.
pub fn predict() -> Prediction {
    todo!("fill in a Prediction: five numbers")
}
