//! Chapter 2: commands, and a state machine that applies them.
//!
//! The node of chapter 1 now accepts proposals. Committed commands go to the simplest possible
//! state machine: a list of all commands in log order.

mod command_list;
pub mod story;

pub use command_list::{CommandList, NotACommand};

use ch01_single_node_cluster::{Result, Turn};
use raft_kernel::{Error, MemoryStorage, Payload, Proposed, RawNode};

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

/// Runs one turn of the loop, as in chapter 1, and applies committed commands to `machine`.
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
