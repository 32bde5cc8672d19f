//! Predict: five nodes, five disks.
//!
//! The tests use the nodes in `tools/lib/test-nodes`, not your crate.
//!
//! Node 1 is the leader of five nodes. Their disks have different write latencies:
//!
//! | node | 1, the leader | 2 | 3 | 4 | 5 |
//! |---|---|---|---|---|---|
//! | milliseconds | 50 | 10 | 20 | 30 | 40 |
//!
//! Nothing else takes any time. At time 0, a client proposes one command to node 1. Predict when
//! things happen, in milliseconds. The tests run our nodes with a virtual clock and
//! compare.

/// What you expect, in milliseconds after the proposal.
#[derive(Clone, Copy, Debug, PartialEq, Eq)]
pub struct Prediction {
    /// When the leader knows that the command is committed.
    pub committed: u64,
    /// When the command is first applied, on any node.
    pub first_applied: u64,
    /// When the client gets its answer from node 1.
    pub answered: u64,
    /// When the client would get its answer with the synchronous loop of the earlier chapters.
    pub answered_synchronously: u64,
}

/// Your prediction.
pub fn predict() -> Prediction {
    todo!("fill in a Prediction: four times in milliseconds")
}
