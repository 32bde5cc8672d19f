//! Extend: propose twice, apply once.
//!
//! **Retired: skip this task**, unless your teacher has set it. The book no longer uses it.
//!
//! This task stands alone: its tests use neither your crate nor our copy of it.
//!
//! A client proposes 5 and gets `unknown`: the 5 may or may not be in the log. The client wants to
//! propose it again, but it must not count twice. The log cannot help, because two entries with a 5
//! may be two different commands. So the client gives each command a serial number, and the state
//! machine remembers it (section 6.3 of the Raft dissertation).
//!
//! A client numbers its commands from 1, and sends a new one only when it has the answer to the
//! previous one. Until then it may send the same command with the same serial number any number of
//! times. Late copies of older commands may also arrive. A repeated command gets the same answer as
//! the first time, as long as its client may be waiting for it.
//!
//! There may be millions of commands, because the state machine runs for years. A node may also
//! start from another node's snapshot, and must then behave exactly like that node.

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
    // Is that all?
}

/// A sum that applies each command once.
#[derive(Debug, Default)]
pub struct Sum {
    sum: u64,
    // What do you have to remember about the clients?
}

impl Sum {
    /// Applies the next committed command.
    pub fn apply(&mut self, command: Command) -> Answer {
        todo!("apply: is it new, repeated or late?")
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
        Sum { sum: snapshot.sum }
    }
}
