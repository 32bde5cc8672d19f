//! A state machine that applies each command once, no matter how often it arrives.

use std::collections::BTreeMap;

/// Adds up the amounts of all commands, counting each command once.
#[derive(Clone, Debug, Default, PartialEq, Eq)]
pub struct Total {
    /// The sum of all amounts.
    pub total: u64,
    /// The last command of each client, and its answer. Older ones are not needed: a client moves
    /// on to the next number only after it has received the answer.
    last: BTreeMap<u8, (u8, u64)>,
}

impl Total {
    /// Applies the next committed command and returns the answer for its client: the total right
    /// after the command was first applied. A repeated command gets the same answer. Returns `None`
    /// for an invalid command, or if the client is no longer waiting for the answer.
    pub fn apply(&mut self, command: &[u8]) -> Option<u64> {
        let &[client, number, amount] = command else {
            return None;
        };
        if let Some(&(last, answer)) = self.last.get(&client)
            && number == last
        {
            return Some(answer);
        }
        self.total += u64::from(amount);
        self.last.insert(client, (number, self.total));
        Some(self.total)
    }
}
