//! Write: a state machine that is a bank.
//!
//! The tests use the nodes in `tools/lib/test-nodes`, not your crate.
//!
//! Every node of a cluster applies the same commands in the same order, and all nodes must end up
//! with the same balances. A command has two or three bytes:
//!
//! - `[account, amount]` deposits money into an account.
//! - `[from, to, amount]` moves money from one account to another.
//!
//! Everything else is refused, and so is a transfer of more than the balance of `from`. A refused
//! command changes nothing. Every account starts with a balance of 0.

use std::collections::BTreeMap;

/// The balances by account.
#[derive(Clone, Debug, Default, PartialEq, Eq)]
pub struct Bank {
    balances: BTreeMap<u8, u64>,
}

/// Why a command was refused.
#[derive(Clone, Copy, Debug, PartialEq, Eq)]
pub enum Refused {
    /// The command is not recognized.
    NotACommand,
    /// The balance is too low for the transfer.
    NotEnough,
}

impl Bank {
    /// Applies the next committed command.
    pub fn apply(&mut self, command: &[u8]) -> Result<(), Refused> {
        todo!("apply: a deposit, a transfer, or a refusal")
    }

    /// Returns the balance of an account.
    pub fn balance(&self, account: u8) -> u64 {
        todo!("balance: 0 for an account without any deposit")
    }
}
