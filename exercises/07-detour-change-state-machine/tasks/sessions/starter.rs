//! Extend: a sum that adds each number once.
//!
//! The tests use our copy of the chapter's program, not your crate.
//!
//! After an unknown outcome, a client proposes its command again, so the log may hold it twice.
//! This version of your `state.rs` has a second kind of command, which names a client and a serial
//! number. A client numbers its commands 1, 2, 3 and so on, and sends the next only when the last
//! is applied. Copies of older commands may still arrive later.
//!
//! Add each such command once, on every node. The snapshot may grow with the number of clients, but
//! not with the number of commands.
//!
//! When it works, put this file in place of your `state.rs`, and replace
//! `test_nodes::page::ch07` with `super`. In `by_hand.rs`, propose
//! `&super::state::encode(&[1, 1, 100])` before the twelve numbers, and again after them. In
//! `cargo run`, node 2 gets the first in a snapshot, and both sums must be 178. Keep your old file
//! for the next chapters.

use std::collections::BTreeMap;
use std::fmt;

use test_nodes::page::ch07::Result;

/// The state that all nodes compute from the log.
#[derive(Debug, Default)]
pub struct State {
    /// The sum of all commands, modulo 2^64.
    pub sum: u64,
    // What do you need to remember about each client?
}

impl State {
    /// Applies a command: a number, or a client, a serial number and a number.
    pub fn add(&mut self, command: &[u8]) -> Result<()> {
        match decode(command)?[..] {
            [number] => self.sum = self.sum.wrapping_add(number),
            [client, serial, number] => todo!("add: is this command new?"),
            _ => return Err("not a command".into()),
        }
        Ok(())
    }

    /// Returns the state as bytes.
    pub fn snapshot(&self) -> Vec<u8> {
        todo!("snapshot: what does another node need in order to continue?")
    }

    /// Rebuilds a state from the bytes of a snapshot.
    pub fn restore(bytes: &[u8]) -> Result<Self> {
        todo!("restore: decode what snapshot has encoded")
    }
}

impl fmt::Display for State {
    fn fmt(&self, f: &mut fmt::Formatter<'_>) -> fmt::Result {
        write!(f, "sum {}", self.sum)
    }
}

/// Turns each number into eight bytes.
pub fn encode(numbers: &[u64]) -> Vec<u8> {
    numbers.iter().flat_map(|it| it.to_le_bytes()).collect()
}

fn decode(bytes: &[u8]) -> Result<Vec<u64>> {
    let number = |eight: &[u8]| Ok(u64::from_le_bytes(eight.try_into()?));
    bytes.chunks(8).map(number).collect()
}
