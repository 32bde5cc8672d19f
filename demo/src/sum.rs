//! The state machine: the sum of all numbers that were proposed.

use raft_node::StateMachine;
use serde::{Deserialize, Serialize};

/// The sum of the committed commands.
#[derive(Clone, Copy, Debug, Default, PartialEq, Eq, Serialize, Deserialize)]
pub(crate) struct Sum(pub(crate) u128);

impl StateMachine for Sum {
    type Command = u64;
    type Output = u128;

    // Adding a number is faster than passing the command to another thread.
    const IS_QUICK: bool = true;

    fn apply(&mut self, number: u64) -> u128 {
        // Wrap around on overflow, because a converted state may hold any sum.
        self.0 = self.0.wrapping_add(u128::from(number));
        self.0
    }
}
