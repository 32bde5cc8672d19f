//! The replicated state machine.

use std::fmt;

use super::Result;

/// The state that all nodes compute from the log.
#[derive(Debug, Default)]
pub struct State {
    commands: Vec<u8>,
}

impl State {
    /// Applies a command.
    pub fn add(&mut self, command: &[u8]) -> Result<()> {
        let &[byte] = command else {
            return Err("a command must be one byte".into());
        };
        self.commands.push(byte);
        Ok(())
    }
}

impl fmt::Display for State {
    fn fmt(&self, f: &mut fmt::Formatter<'_>) -> fmt::Result {
        write!(f, "commands {:?}", self.commands)
    }
}
