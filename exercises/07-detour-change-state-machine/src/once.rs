//! Extend: apply each command once.
//!
//! **Retired: skip this task**, unless your teacher has set it. The book no longer uses it.
//!
//! The tests use code from our demos in `demos/`, not your crate.
//!
//! A client that gets `Unknown` has a problem. If it retries, its command may be applied twice. If
//! it does not, the command may never be applied. `Once<M>` solves this. It is a state machine that
//! wraps any other one. Each command comes with its client's id and a number:
//!
//! - A client numbers its commands 1, 2, 3 and so on.
//! - It retries a command with the same number until it knows that the command has been applied.
//!   Only then does it send the next command.
//! - A copy may also arrive late, after newer commands from the same client.
//!
//! `Once` passes each command to the inner machine when it first arrives, and ignores duplicates.
//! It must do so on every node, even on one that starts from a snapshot.

use std::collections::BTreeMap;
use std::error::Error;
use std::fmt;

use ch06_two_node_snapshot::StateMachine;

/// A command from a client.
#[derive(Clone, Copy, Debug, PartialEq, Eq)]
pub struct Request<C> {
    /// The id of the client.
    pub client: u64,
    /// The number of the command: 1 for the client's first.
    pub number: u64,
    /// The command for the inner machine.
    pub command: C,
}

/// A state machine that applies each command once.
#[derive(Clone, Debug, Default, PartialEq, Eq)]
pub struct Once<M> {
    machine: M,
    // What do you need to remember?
}

impl<M> Once<M> {
    /// The inner machine.
    pub fn machine(&self) -> &M {
        &self.machine
    }
}

impl<M: StateMachine> StateMachine for Once<M> {
    type Command = Request<M::Command>;
    type Error = Unreadable<M::Error>;

    fn encode(request: &Self::Command) -> Vec<u8> {
        let mut bytes = Vec::new();
        put(&mut bytes, request.client);
        put(&mut bytes, request.number);
        bytes.extend(M::encode(&request.command));
        bytes
    }

    fn apply(&mut self, mut bytes: &[u8]) -> Result<(), Self::Error> {
        let client = take(&mut bytes)?;
        let number = take(&mut bytes)?;
        // The remaining bytes are the command for the inner machine.
        todo!("apply: is it a copy? If not: self.machine.apply(bytes).map_err(Unreadable::Inside)")
    }

    fn snapshot(&self) -> Vec<u8> {
        todo!("snapshot: put() your numbers first, then the snapshot of the inner machine")
    }

    fn restore(mut snapshot: &[u8]) -> Result<Self, Self::Error> {
        todo!("restore: take() the numbers, then M::restore(snapshot).map_err(Unreadable::Inside)")
    }
}

/// Appends a number to the bytes.
fn put(bytes: &mut Vec<u8>, number: u64) {
    bytes.extend(number.to_le_bytes());
}

/// Removes a number from the start of the bytes.
fn take<E>(bytes: &mut &[u8]) -> Result<u64, Unreadable<E>> {
    let (number, rest) = bytes.split_first_chunk().ok_or(Unreadable::TooShort)?;
    *bytes = rest;
    Ok(u64::from_le_bytes(*number))
}

/// The bytes are not a valid request or snapshot.
#[derive(Clone, Copy, Debug, PartialEq, Eq)]
pub enum Unreadable<E> {
    /// The input is truncated.
    TooShort,
    /// The inner machine cannot read its part.
    Inside(E),
}

impl<E: fmt::Display> fmt::Display for Unreadable<E> {
    fn fmt(&self, f: &mut fmt::Formatter<'_>) -> fmt::Result {
        match self {
            Unreadable::TooShort => f.write_str("the bytes end too early"),
            Unreadable::Inside(error) => error.fmt(f),
        }
    }
}

impl<E: Error> Error for Unreadable<E> {}

impl<M: fmt::Display> fmt::Display for Once<M> {
    fn fmt(&self, f: &mut fmt::Formatter<'_>) -> fmt::Result {
        self.machine.fmt(f)
    }
}
