//! A state machine that only records its commands, and a single node's loop that feeds it.
//!
//! It makes mistakes visible: the list immediately shows whether a command was lost, repeated or
//! reordered.

use std::fmt;

use raft_kernel::{Error, MemoryStorage, Payload, Proposed, RawNode};

use crate::{Result, Turn};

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
    pub fn apply(&mut self, command: &[u8]) -> std::result::Result<(), NotACommand> {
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

/// Proposes a one-byte command.
///
/// # Errors
/// [`Error::ProposalDropped`], for example while there is no leader. The error contains the reason
/// and the command. A dropped command is not in any log.
pub fn propose(
    raft: &mut RawNode<MemoryStorage>,
    command: u8,
) -> std::result::Result<Proposed, Error> {
    raft.propose(vec![command])
}

/// Runs one turn of the loop, and applies committed commands to `machine`.
///
/// # Errors
/// If the storage, the engine or the state machine fails. The `Ready` is then not acknowledged,
/// and the node must stop.
pub fn turn(
    raft: &mut RawNode<MemoryStorage>,
    storage: &MemoryStorage,
    machine: &mut CommandList,
) -> Result<Turn> {
    let ready = raft.ready()?;
    let turn = Turn::of(&ready);

    // Persist: the entries, then the hard state.
    storage.append(&ready.append.entries)?;
    if let Some(hard_state) = ready.append.hard_state {
        storage.set_hard_state(hard_state);
    }

    // Send: skipped. There is no other node.

    // Apply: commands to the state machine, configuration changes to the engine.
    for entry in &ready.apply.entries {
        match &entry.payload {
            Payload::Command(command) => machine.apply(command)?,
            Payload::ConfChange(change) => drop(raft.apply_conf_change(change)?),
            Payload::Empty => {}
        }
    }

    raft.advance(ready)?;
    Ok(turn)
}
