//! A state machine that applies each command once, by tracking each client's last command.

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
    /// The number of the last applied command of each client.
    done: BTreeMap<u64, u64>,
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
        // Duplicates may arrive late, so any command that is not newer is a duplicate.
        let last = self.done.entry(client).or_default();
        if number <= *last {
            return Ok(());
        }
        *last = number;
        self.machine.apply(bytes).map_err(Unreadable::Inside)
    }

    fn snapshot(&self) -> Vec<u8> {
        // The record of who sent each command is not part of the state.
        self.machine.snapshot()
    }

    fn restore(snapshot: &[u8]) -> Result<Self, Self::Error> {
        Ok(Once {
            machine: M::restore(snapshot).map_err(Unreadable::Inside)?,
            done: BTreeMap::new(),
        })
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
