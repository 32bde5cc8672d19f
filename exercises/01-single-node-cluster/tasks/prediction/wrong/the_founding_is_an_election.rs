//! Predict: an election with a long timeout.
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
    Prediction {
        // The timeout is at least `election_ticks` and less than twice that.
        shortest_wait: 100,
        longest_wait: 199,
        // There was no earlier leader, so this is the first term.
        term: 1,
        // The bootstrap entry, the vote, the empty entry, and its commit index.
        turns: 4,
        // The bootstrap entry and the leader's empty entry.
        entries: 2,
    }
}
