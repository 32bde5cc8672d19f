//! Extend: a calculator that remembers its answers.
//!
//! **Retired: skip this task**, unless your teacher has set it. The book no longer uses it.
//!
//! The tests use code from our demos in `demos/`, not your crate.
//!
//! A client that gets no answer repeats its request, with the same key. `raft_node::once::Once`
//! makes that safe for any state machine. Write this part yourself, for the calculator:
//!
//! - A request with a new key is applied.
//! - A request with a known key is not applied again. It gets the first answer, whatever that was.
//! - A known key with a different command is refused with [`KeyError::Reused`].
//! - The calculator remembers the last [`LIMIT`] requests, and forgets the oldest ones. Otherwise
//!   its memory would grow forever.
//!
//! The nodes must always agree, even on what they have forgotten. Otherwise one of them would apply
//! a request that the others recognize as a duplicate. At any time, a node may start from a
//! snapshot, which is the serialized `Answering`.

use std::collections::{BTreeMap, VecDeque};

use ch13_replicated_calculator::calculator::{Calculator, Command, Overflow};
use raft_node::StateMachine;
use raft_node::once::KeyError;
use serde::{Deserialize, Serialize};

/// How many requests the calculator remembers.
pub const LIMIT: usize = 100;

/// A client request.
#[derive(Clone, Debug, Serialize, Deserialize)]
pub struct Request {
    /// The idempotency key that the client chose for this request.
    pub key: String,
    /// The command to apply.
    pub command: Command,
}

/// The result of a calculator command.
pub type Answer = Result<i64, Overflow>;

/// A calculator that remembers its answers.
#[derive(Debug, Default, Serialize, Deserialize)]
pub struct Answering {
    calculator: Calculator,
    // What do you have to remember?
}

impl Answering {
    /// The current value.
    pub fn value(&self) -> i64 {
        self.calculator.value()
    }
}

impl StateMachine for Answering {
    type Command = Request;
    type Output = Result<Answer, KeyError>;

    fn apply(&mut self, request: Request) -> Result<Answer, KeyError> {
        todo!("apply: is the key known? If not: self.calculator.apply(request.command)")
    }
}
