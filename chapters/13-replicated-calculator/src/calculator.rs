//! The state machine: a single number that clients add to and subtract from.

use std::fmt;

use raft_node::StateMachine;
use serde::{Deserialize, Serialize};

/// The replicated state.
#[derive(Debug, Default, Serialize, Deserialize)]
pub struct Calculator {
    value: i64,
}

/// A request that changes the value.
#[derive(Clone, Copy, Debug, PartialEq, Eq, Serialize, Deserialize)]
#[allow(missing_docs, reason = "the names say it all")]
pub enum Command {
    Add { number: i64 },
    Subtract { number: i64 },
}

/// The error for a command whose result is out of range. The value stays the same.
#[derive(Clone, Copy, Debug, PartialEq, Eq, Serialize, Deserialize)]
pub struct Overflow {
    /// The calculator's value, which the command left unchanged.
    pub value: i64,
}

impl StateMachine for Calculator {
    type Command = Command;
    type Output = Result<i64, Overflow>;
    const VERSION: u32 = 2;

    fn apply(&mut self, command: Command) -> Result<i64, Overflow> {
        let result = match command {
            Command::Add { number } => self.value.checked_add(number),
            Command::Subtract { number } => self.value.checked_sub(number),
        };
        self.value = result.ok_or(Overflow { value: self.value })?;
        Ok(self.value)
    }
}

impl Calculator {
    /// The current value.
    pub fn value(&self) -> i64 {
        self.value
    }
}

impl fmt::Display for Overflow {
    fn fmt(&self, f: &mut fmt::Formatter<'_>) -> fmt::Result {
        let value = self.value;
        write!(f, "The value stays {value}, as the result is out of range.")
    }
}
