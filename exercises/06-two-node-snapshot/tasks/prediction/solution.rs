//! Predict: what a new node receives.
//!
//! The following steps run in order, and each finishes before the next begins:
//!
//! 1. Node 1 bootstraps a cluster of one and becomes its leader.
//! 2. It applies commands 10, 20 and 30.
//! 3. It compacts its log.
//! 4. It applies the command 40.
//! 5. Node 2 joins as a voter and catches up.
//! 6. Node 2 compacts its log.
//! 7. Node 3 joins as a voter and catches up.
//!
//! Node 1 is still the leader, and has compacted its log once. Predict the snapshot that node 3
//! receives, and the log that it ends up with. The tests run the same steps on our nodes
//! and check your prediction.

/// What you expect.
#[derive(Clone, Debug, PartialEq, Eq)]
pub struct Prediction {
    /// The index of the last entry that the snapshot covers.
    pub up_to: u64,
    /// The commands in the snapshot.
    pub commands: Vec<u8>,
    /// The voters that the snapshot lists.
    pub voters: Vec<u64>,
    /// The indexes of the entries in node 3's log at the end.
    pub log: Vec<u64>,
}

/// Your prediction.
pub fn predict() -> Prediction {
    Prediction {
        // Node 1 compacted after the bootstrap entry, the empty entry, 10, 20 and 30.
        up_to: 5,
        commands: vec![10, 20, 30],
        // As of entry 5, node 1 was the only voter.
        voters: vec![1],
        // The command 40, and the changes that add node 2 and node 3.
        log: vec![6, 7, 8],
    }
}
