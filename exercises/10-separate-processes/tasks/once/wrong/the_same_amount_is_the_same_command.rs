//! A sum that applies each command once. It keeps the answers by client and amount.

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

/// Everything that another node needs to continue from here.
#[derive(Clone, Debug, Default)]
pub struct Snapshot {
    /// The sum.
    pub sum: u64,
    answers: BTreeMap<(u64, u32), Answer>,
}

/// A sum that applies each command once.
#[derive(Debug, Default)]
pub struct Sum {
    sum: u64,
    answers: BTreeMap<(u64, u32), Answer>,
}

impl Sum {
    /// Applies the next committed command.
    pub fn apply(&mut self, command: Command) -> Answer {
        let key = (command.client, command.amount);
        if let Some(answer) = self.answers.get(&key) {
            return *answer;
        }
        self.sum += u64::from(command.amount);
        let answer = Answer::Sum(self.sum);
        self.answers.insert(key, answer);
        answer
    }

    /// The sum of all commands.
    pub fn sum(&self) -> u64 {
        self.sum
    }

    /// Returns a snapshot of the state.
    pub fn snapshot(&self) -> Snapshot {
        Snapshot {
            sum: self.sum,
            answers: self.answers.clone(),
        }
    }

    /// Starts from the snapshot of another node.
    pub fn restore(snapshot: &Snapshot) -> Self {
        Sum {
            sum: snapshot.sum,
            answers: snapshot.answers.clone(),
        }
    }
}
