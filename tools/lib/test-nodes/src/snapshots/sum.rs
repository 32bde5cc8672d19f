//! A state machine that adds numbers.
//!
//! It keeps less information than a list of commands: the sum does not reveal which numbers were
//! added. That is why its snapshots are small.

use std::fmt;

use super::StateMachine;

/// The sum of all committed commands.
#[derive(Clone, Copy, Debug, Default, PartialEq, Eq)]
pub struct Sum(u64);

impl StateMachine for Sum {
    type Command = u64;
    type Error = NotANumber;

    fn encode(number: &u64) -> Vec<u8> {
        number.to_le_bytes().to_vec()
    }

    fn apply(&mut self, command: &[u8]) -> Result<(), NotANumber> {
        // The sum wraps around on overflow. A panic would stop every node at this entry.
        self.0 = self.0.wrapping_add(number(command)?);
        Ok(())
    }

    fn snapshot(&self) -> Vec<u8> {
        self.0.to_le_bytes().to_vec()
    }

    fn restore(snapshot: &[u8]) -> Result<Self, NotANumber> {
        Ok(Sum(number(snapshot)?))
    }
}

impl Sum {
    /// The sum of all commands applied so far, modulo 2^64.
    pub fn total(self) -> u64 {
        self.0
    }
}

fn number(bytes: &[u8]) -> Result<u64, NotANumber> {
    let bytes = bytes.try_into().map_err(|_| NotANumber {
        length: bytes.len(),
    })?;
    Ok(u64::from_le_bytes(bytes))
}

impl fmt::Display for Sum {
    fn fmt(&self, f: &mut fmt::Formatter<'_>) -> fmt::Result {
        write!(f, "sum {}", self.0)
    }
}

/// The error for a command or snapshot that is not exactly eight bytes long.
#[derive(Clone, Copy, Debug, PartialEq, Eq)]
pub struct NotANumber {
    length: usize,
}

impl fmt::Display for NotANumber {
    fn fmt(&self, f: &mut fmt::Formatter<'_>) -> fmt::Result {
        write!(f, "expected 8 bytes for a number, but got {}", self.length)
    }
}

impl std::error::Error for NotANumber {}
