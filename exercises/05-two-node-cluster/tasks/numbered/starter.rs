//! Extend: commands that may arrive twice.
//!
//! The tests use the nodes in `tools/lib/test-nodes`, not your crate.
//!
//! After `Unknown`, a client cannot know whether its command was applied. Retrying could apply it
//! twice, unless the state machine recognizes the command. So clients number their commands. A
//! command has three bytes, `[client, number, amount]`, and adds the amount to a total.
//!
//! Each client follows three rules:
//!
//! - It numbers its commands 1, 2, 3 and so on. The same number means the same command.
//! - It waits for the answer to a command before it sends the next one.
//! - It never resends an older command, but a copy that it sent earlier may still arrive late.
//!
//! Write the state machine. It must apply each command exactly once, no matter how often it
//! arrives.

/// Adds up the amounts of all commands, counting each command once.
#[derive(Clone, Debug, Default, PartialEq, Eq)]
pub struct Total {
    /// The sum of all amounts.
    pub total: u64,
    // What do you need to remember about each client?
}

impl Total {
    /// Applies the next committed command and returns the answer for its client: the total right
    /// after the command was first applied. A repeated command gets the same answer. Returns `None`
    /// for an invalid command, or if the client is no longer waiting for the answer.
    pub fn apply(&mut self, command: &[u8]) -> Option<u64> {
        todo!("apply: is the command new, repeated or a late copy?")
    }
}
