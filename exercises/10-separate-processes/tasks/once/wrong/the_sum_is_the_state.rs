//! A sum that applies each command once. It keeps the latest answer to each client.

use std::collections::BTreeMap;

/// A command in the log.
#[derive(Clone, Copy, Debug, PartialEq, Eq)]
pub struct Command {
    /// The client that proposed it.
    pub client: u64,
    /// Its serial number: 1 for the client's first command.
    pub serial: u64,
    /// The amount to add.
    pub amount: u32,
}

/// What a client is told.
#[derive(Clone, Copy, Debug, PartialEq, Eq)]
pub enum Answer {
    /// The command was applied, and this was the sum after it.
    Sum(u64),
    /// The command is older than the client's latest one. The client is no longer waiting for it.
    Late,
}

/// The serial number of a client's latest command, and its answer.
#[derive(Clone, Copy, Debug)]
struct Latest {
    serial: u64,
    answer: Answer,
}

/// Everything that another node needs to continue from here.
#[derive(Clone, Debug, Default)]
pub struct Snapshot {
    /// The sum.
    pub sum: u64,
}

/// A sum that applies each command once.
#[derive(Debug, Default)]
pub struct Sum {
    sum: u64,
    clients: BTreeMap<u64, Latest>,
}

impl Sum {
    /// Applies the next committed command.
    pub fn apply(&mut self, command: Command) -> Answer {
        let serial = command.serial;
        if let Some(latest) = self.clients.get(&command.client) {
            if serial == latest.serial {
                return latest.answer;
            }
            if serial < latest.serial {
                return Answer::Late;
            }
        }
        self.sum += u64::from(command.amount);
        let answer = Answer::Sum(self.sum);
        let latest = Latest { serial, answer };
        self.clients.insert(command.client, latest);
        answer
    }

    /// The sum of all commands.
    pub fn sum(&self) -> u64 {
        self.sum
    }

    /// Returns a snapshot of the state.
    pub fn snapshot(&self) -> Snapshot {
        Snapshot { sum: self.sum }
    }

    /// Starts from the snapshot of another node.
    pub fn restore(snapshot: &Snapshot) -> Self {
        Sum {
            sum: snapshot.sum,
            clients: BTreeMap::new(),
        }
    }
}
