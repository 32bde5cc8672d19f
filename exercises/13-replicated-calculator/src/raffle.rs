//! Write: a raffle with the same winner on every node.
//!
//! This task stands alone: its tests use neither your crate nor our copy of it.
//!
//! Guests at a party enter a raffle, and from time to time somebody draws a winner. Three nodes
//! replicate the raffle, and `raft-node` applies the same commands on each of them, in the same
//! order. But a draw needs a random number, and the nodes must all pick the same winner. These are
//! the rules:
//!
//! - A guest is in the raffle once, even if the name was entered several times.
//! - All guests in the raffle have the same chance.
//! - The winner leaves the raffle. If the raffle is empty, nobody wins.
//!
//! [`Command::draw`] runs once, on the node that receives the request. `apply` runs on every node,
//! and runs again when a node restarts and replays its log. A node may also start from a snapshot,
//! which is the serialized `Raffle`.

use std::hash::{BuildHasher, RandomState};

use raft_node::StateMachine;
use serde::{Deserialize, Serialize};

/// A command in the replicated log.
#[derive(Clone, Debug, Serialize, Deserialize)]
pub enum Command {
    /// Enters a guest.
    Enter(String),
    /// Draws a winner.
    Draw,
    // Does `Draw` carry everything that a node needs?
}

impl Command {
    /// The command that draws a winner.
    pub fn draw() -> Self {
        todo!("draw: what can only one node decide?")
    }
}

/// The raffle.
#[derive(Clone, Debug, Default, Serialize, Deserialize)]
pub struct Raffle {
    // What do you have to remember?
}

impl StateMachine for Raffle {
    type Command = Command;
    /// The winner of a draw. `None` if nobody wins, or if the command enters a guest.
    type Output = Option<String>;

    fn apply(&mut self, command: Command) -> Option<String> {
        todo!("apply: enter a guest, or choose the winner")
    }
}

/// Returns a new random number on each call.
fn random() -> u64 {
    RandomState::new().hash_one(0)
}
