//! The trait that a replicated state machine implements.

use std::error::Error;
use std::fmt;

use crate::command_list::{CommandList, NotACommand};

/// A deterministic state machine: the same commands in the same order lead to the same state.
pub trait StateMachine: Default + fmt::Display + Send + 'static {
    /// A command that clients can propose.
    type Command: Send + 'static;
    /// The error for bytes that are not a valid command or snapshot.
    type Error: Error + Send + Sync + 'static;

    /// Serializes a command for the log.
    fn encode(command: &Self::Command) -> Vec<u8>;
    /// Applies the next committed command.
    fn apply(&mut self, command: &[u8]) -> Result<(), Self::Error>;
    /// Serializes the whole state.
    fn snapshot(&self) -> Vec<u8>;
    /// Rebuilds a state machine from the bytes that `snapshot` returned.
    fn restore(snapshot: &[u8]) -> Result<Self, Self::Error>;
}

impl StateMachine for CommandList {
    type Command = u8;
    type Error = NotACommand;

    fn encode(command: &u8) -> Vec<u8> {
        vec![*command]
    }

    fn apply(&mut self, command: &[u8]) -> Result<(), NotACommand> {
        CommandList::apply(self, command)
    }

    fn snapshot(&self) -> Vec<u8> {
        self.commands().to_vec()
    }

    fn restore(snapshot: &[u8]) -> Result<Self, NotACommand> {
        let mut machine = CommandList::default();
        for command in snapshot.chunks(1) {
            machine.apply(command)?;
        }
        Ok(machine)
    }
}
