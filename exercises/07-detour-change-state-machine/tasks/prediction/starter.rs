//! Predict: two logs at two paces.
//!
//! **Retired: skip this task**, unless your teacher has set it. The book no longer uses it.
//!
//! The tests use code from our demos in `demos/`, not your crate.
//!
//! Nodes 1 and 2 bootstrap a cluster, and node 1 is its leader. At this point the log has three
//! entries. Node 1 compacts its log after every 4 entries, node 2 after every 7. These steps
//! follow:
//!
//! 1. Six numbers are proposed one by one. Both nodes apply each number before the next is
//!    proposed.
//! 2. Four more numbers are proposed at once. They are committed together, so each node applies all
//!    four in the same turn of its loop.
//!
//! No message is lost. Predict which entries are in each log after each step. The tests run the
//! same steps on the demo's nodes and check your prediction.

/// What you expect. Each list has the indexes of the entries in a log.
#[derive(Clone, Debug, PartialEq, Eq)]
pub struct Prediction {
    /// Node 1's log after step 1.
    pub node_1_after_six: Vec<u64>,
    /// Node 2's log after step 1.
    pub node_2_after_six: Vec<u64>,
    /// Node 1's log after step 2.
    pub node_1_after_ten: Vec<u64>,
    /// Node 2's log after step 2.
    pub node_2_after_ten: Vec<u64>,
}

/// Your prediction.
pub fn predict() -> Prediction {
    todo!("fill in a Prediction: four lists of indexes, such as vec![1, 2]; vec![] is an empty log")
}
