//! Extend: limit the rate of changes.
//!
//! The tests use our calculator in `tools/lib/test-services`, not your crate.
//!
//! The calculator should accept at most [`LIMIT`] changes in any [`WINDOW`] seconds. `apply` must
//! not read a clock, so the node that receives a request puts its own time into the command.
//! (With idempotency keys, that would break retries, and you would use `before_apply` instead.)
//!
//! - A change at time 100 counts until time 159. At 160, it no longer counts.
//! - Only changes count. A command that is refused, for either reason, does not.
//! - The nodes' clocks differ, so a command may carry an earlier time than a command before it in
//!   the log. Treat it as if it carried the latest time so far.
//!
//! At any time, a node may start from a snapshot, which is the serialized `Limited`.

use std::collections::VecDeque;

use raft_node::StateMachine;
use serde::{Deserialize, Serialize};
use test_services::calculator::{Calculator, Command, Overflow};

/// The maximum number of changes in a window.
pub const LIMIT: usize = 10;

/// The length of a window, in seconds.
pub const WINDOW: u64 = 60;

/// A command with the time of its request.
#[derive(Clone, Copy, Debug, Serialize, Deserialize)]
pub struct Timed {
    /// The time in seconds, by the clock of the node that received the request.
    pub time: u64,
    /// The command to apply.
    pub command: Command,
}

/// Why a command did not change the value.
#[derive(Clone, Copy, Debug, Serialize, Deserialize)]
pub enum Refusal {
    /// There have been [`LIMIT`] changes in the last [`WINDOW`] seconds.
    TooMany,
    /// The calculator refused the command.
    Overflow(Overflow),
}

/// A calculator with a rate limit.
#[derive(Debug, Default, Serialize, Deserialize)]
pub struct Limited {
    calculator: Calculator,
    // What do you have to remember?
}

impl StateMachine for Limited {
    type Command = Timed;
    type Output = Result<i64, Refusal>;

    fn apply(&mut self, timed: Timed) -> Result<i64, Refusal> {
        todo!("apply: is there room in the window? Then: self.calculator.apply(timed.command)")
    }
}
