//! Extend: a sum that adds each number once.

use std::collections::BTreeMap;
use std::fmt;

use test_nodes::page::ch07::Result;

/// The state that all nodes compute from the log.
#[derive(Debug, Default)]
pub struct State {
    /// The sum of all commands, modulo 2^64.
    pub sum: u64,
    /// The highest serial number of each client.
    latest: BTreeMap<u64, u64>,
}

impl State {
    /// Applies a command: a number, or a client, a serial number and a number.
    pub fn add(&mut self, command: &[u8]) -> Result<()> {
        match decode(command)?[..] {
            [number] => self.sum = self.sum.wrapping_add(number),
            [client, serial, number] => {
                let latest = self.latest.entry(client).or_default();
                if serial > *latest {
                    *latest = serial;
                    self.sum = self.sum.wrapping_add(number);
                }
            }
            _ => return Err("not a command".into()),
        }
        Ok(())
    }

    /// Returns the state as bytes.
    pub fn snapshot(&self) -> Vec<u8> {
        let mut numbers = vec![self.sum];
        for (client, serial) in &self.latest {
            numbers.extend([client, serial]);
        }
        encode(&numbers)
    }

    /// Rebuilds a state from the bytes of a snapshot.
    pub fn restore(bytes: &[u8]) -> Result<Self> {
        let numbers = decode(bytes)?;
        let (&sum, pairs) = numbers.split_first().ok_or("the snapshot is empty")?;
        let latest = pairs.chunks_exact(2).map(|it| (it[0], it[1])).collect();
        Ok(State { sum, latest })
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
