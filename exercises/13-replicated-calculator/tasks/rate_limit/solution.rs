//! Extend: limit the rate of changes.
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
    /// The latest time in any command so far.
    now: u64,
    /// The times of the changes that still count.
    changes: VecDeque<u64>,
}

impl StateMachine for Limited {
    type Command = Timed;
    type Output = Result<i64, Refusal>;

    fn apply(&mut self, timed: Timed) -> Result<i64, Refusal> {
        self.now = self.now.max(timed.time);
        self.changes.retain(|time| self.now - time < WINDOW);
        if self.changes.len() >= LIMIT {
            return Err(Refusal::TooMany);
        }
        let result = self.calculator.apply(timed.command);
        let value = result.map_err(Refusal::Overflow)?;
        self.changes.push_back(self.now);
        Ok(value)
    }
}
