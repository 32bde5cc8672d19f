//! The replicated state machine.

use std::fmt;

use super::Result;

/// The state that all nodes compute from the log.
#[derive(Debug, Default)]
pub struct State {
    /// The sum of all commands, modulo 2^64.
    pub sum: u64,
}

impl State {
    /// Applies a command, which is a number in eight bytes.
    pub fn add(&mut self, command: &[u8]) -> Result<()> {
        let bytes = command.try_into().or(Err("a command must be 8 bytes"))?;
        let number = u64::from_le_bytes(bytes);
        self.sum = self.sum.wrapping_add(number);
        Ok(())
    }

    /// Returns the state as bytes.
    pub fn snapshot(&self) -> Vec<u8> {
        self.sum.to_le_bytes().to_vec()
    }

    /// Rebuilds a state from the bytes of a snapshot.
    pub fn restore(bytes: &[u8]) -> Result<Self> {
        let bytes = bytes.try_into().or(Err("a snapshot must be 8 bytes"))?;
        let sum = u64::from_le_bytes(bytes);
        Ok(State { sum })
    }
}

impl fmt::Display for State {
    fn fmt(&self, f: &mut fmt::Formatter<'_>) -> fmt::Result {
        write!(f, "sum {}", self.sum)
    }
}
