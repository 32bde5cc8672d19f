//! Extend: callers that wait for their commands.
//!
//! The tests use the nodes in `tools/lib/test-nodes`, not your crate.
//!
//! `Appended { term, index }` says where a command is in the log, but not whether it will stay
//! there. The caller that proposed it wants to know whether the command has been applied or never
//! will be. `Waiting` keeps track of these callers. Its methods are called for every appended
//! proposal, and for every applied entry in log order.
//!
//! You need only three rules of the log:
//!
//! - Index and term together identify an entry. Entries with the same index but different terms are
//!   different entries.
//! - An applied entry is permanent. No other entry is ever applied at the same index.
//! - Terms never decrease from one entry to the next.
//!
//! Each caller gets one answer, as soon as the applied entries determine the outcome.
//!
//! When it works, copy this file into your `src`, and add `pub mod waiting;` to `main.rs`. Create a
//! `Waiting` in `run`, and pass it to `settle` and `turn` like the state. Call `appended` for each
//! `Proposed::Appended` that `propose` returns. In `turn`, call `applied` after each applied entry,
//! and print the answers.

use raft_kernel::Entry;

/// What happened to a command.
#[derive(Clone, Copy, Debug, PartialEq, Eq)]
pub enum Fate {
    /// Its entry was applied.
    Applied,
    /// Its entry was replaced, and will never be applied.
    Lost,
}

/// Identifies a waiting caller.
#[derive(Clone, Copy, Debug, PartialEq, Eq, PartialOrd, Ord)]
pub struct Ticket(pub u64);

/// The waiting callers.
#[derive(Debug, Default)]
pub struct Waiting {
    // What do you need to remember about each caller?
}

impl Waiting {
    /// Records where a command was appended. Returns a new ticket for its caller.
    pub fn appended(&mut self, term: u64, index: u64) -> Ticket {
        todo!("appended: remember the caller, and give it a new ticket")
    }

    /// Records that an entry was applied. Returns the callers whose outcome is now known.
    pub fn applied(&mut self, entry: &Entry) -> Vec<(Ticket, Fate)> {
        todo!("applied: which callers get an answer now, and which answer?")
    }
}
