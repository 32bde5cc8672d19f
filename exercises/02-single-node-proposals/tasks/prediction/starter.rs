//! Predict: what the state machine holds, turn by turn.
//!
//! The tests use the nodes in `tools/lib/test-nodes`, not your crate.
//!
//! A client proposes command 5 to a new node before there is a leader. The node refuses it. Then
//! the node becomes the leader and finishes all of its work. These steps follow:
//!
//! 1. propose 10, propose 20
//! 2. turn the loop once
//! 3. propose 30
//! 4. turn the loop once
//! 5. turn the loop once
//!
//! Predict what the state machine contains after each turn, and where 30 is in the log. The tests
//! run our node and check your prediction.

/// What you expect.
#[derive(Clone, Debug, PartialEq, Eq)]
pub struct Prediction {
    /// The commands in the state machine after step 2.
    pub after_the_first_turn: Vec<u8>,
    /// The commands in the state machine after step 4.
    pub after_the_second_turn: Vec<u8>,
    /// The commands in the state machine after step 5.
    pub after_the_third_turn: Vec<u8>,
    /// The index of the entry with command 30.
    pub index_of_30: u64,
}

/// Your prediction.
pub fn predict() -> Prediction {
    todo!("fill in a Prediction: three lists of commands, such as vec![10], and an index")
}
