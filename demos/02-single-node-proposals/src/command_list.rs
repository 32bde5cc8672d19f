//! A state machine that only records its commands.
//!
//! It makes mistakes visible: the list immediately shows whether a command was lost, repeated or
//! reordered.

use std::fmt;

/// All committed commands, in log order.
#[derive(Clone, Debug, Default, PartialEq, Eq)]
pub struct CommandList {
    commands: Vec<u8>,
}

impl CommandList {
    /// Applies the next committed command.
    ///
    /// # Errors
    /// [`NotACommand`] if `command` is not exactly one byte. All nodes reject the same
    /// commands, because the result depends only on the command.
    pub fn apply(&mut self, command: &[u8]) -> Result<(), NotACommand> {
        match command {
            [byte] => {
                self.commands.push(*byte);
                Ok(())
            }
            other => Err(NotACommand {
                length: other.len(),
            }),
        }
    }

    /// The commands applied so far.
    pub fn commands(&self) -> &[u8] {
        &self.commands
    }
}

impl fmt::Display for CommandList {
    fn fmt(&self, f: &mut fmt::Formatter<'_>) -> fmt::Result {
        write!(f, "commands {:?}", self.commands)
    }
}

/// A committed entry holds bytes that are not a command of this state machine.
#[derive(Clone, Copy, Debug, PartialEq, Eq)]
pub struct NotACommand {
    length: usize,
}

impl fmt::Display for NotACommand {
    fn fmt(&self, f: &mut fmt::Formatter<'_>) -> fmt::Result {
        write!(
            f,
            "a command must be 1 byte long, but this one has {}",
            self.length
        )
    }
}

impl std::error::Error for NotACommand {}

#[cfg(test)]
mod tests {
    use super::*;

    #[test]
    fn commands_are_kept_in_order() {
        let mut machine = CommandList::default();
        for command in [3, 1, 2] {
            machine.apply(&[command]).expect("the command is one byte");
        }
        assert_eq!(machine.commands(), [3, 1, 2]);
    }

    #[test]
    fn an_invalid_command_is_rejected_and_changes_nothing() {
        let mut machine = CommandList::default();
        assert_eq!(machine.apply(&[]), Err(NotACommand { length: 0 }));
        assert_eq!(machine.apply(&[1, 2]), Err(NotACommand { length: 2 }));
        assert_eq!(machine, CommandList::default());
    }
}
