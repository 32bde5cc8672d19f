//! Predict: two nodes whose parts are mixed up.
//!
//! The tests use the nodes in `tools/lib/test-nodes`, not your crate.
//!
//! Chapter 2 has no `Node`. Its loop takes three values: `turn(raft, storage, state)`. Suppose
//! that there are two such nodes, A and B. Each is the leader of its own cluster and has finished
//! all work. Then run these steps:
//!
//! 1. propose 10 to A, and 20 to B
//! 2. run one turn on each node, correctly
//! 3. run one turn of A's engine with A's storage and, by mistake, B's state machine
//! 4. run both nodes correctly until no work is left
//! 5. propose 30 to A, and run A until no work is left
//!
//! Predict the result. The tests run the same steps with the loop from chapter 2 and check your
//! prediction.

/// What you expect.
#[derive(Clone, Debug, PartialEq, Eq)]
pub struct Prediction {
    /// Whether the mistake is noticed, that is, whether any of these calls returns an error.
    pub is_noticed: bool,
    /// The commands in B's state machine at the end, in order.
    pub b_holds: Vec<u8>,
    /// The commands in A's state machine at the end, in order.
    pub a_holds: Vec<u8>,
}

/// Your prediction.
pub fn predict() -> Prediction {
    todo!("fill in a Prediction: noticed or not, and two lists of commands such as vec![10]")
}
