//! Predict: what the state machine holds, turn by turn.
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
    Prediction {
        // The first turn stores 10 and 20.
        after_the_first_turn: vec![],
        // The second applies them, and stores 30.
        after_the_second_turn: vec![10, 20],
        after_the_third_turn: vec![10, 20, 30],
        // The bootstrap entry, the leader's empty entry, 10, 20, 30.
        index_of_30: 5,
    }
}
