//! Predict: five nodes, five disks.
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
    Prediction {
        // Three of five disks have finished: those of nodes 2, 3 and 4.
        committed: 30,
        // Nodes 2 to 4 have the entry on their disks, and learn at once that it is committed.
        first_applied: 30,
        // Node 1 applies an entry only after its own disk has stored the entry.
        answered: 50,
        // 50 ms for the leader's write, then 20 ms until nodes 2 and 3 complete the majority.
        answered_synchronously: 70,
    }
}
