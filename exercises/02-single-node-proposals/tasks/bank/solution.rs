//! A bank as a state machine. It validates each command before it changes any balance.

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
        match *command {
            [account, amount] => {
                *self.account(account) += u64::from(amount);
                Ok(())
            }
            [from, to, amount] => {
                let amount = u64::from(amount);
                // Check everything before changing anything.
                let rest = self
                    .balance(from)
                    .checked_sub(amount)
                    .ok_or(Refused::NotEnough)?;
                *self.account(from) = rest;
                *self.account(to) += amount;
                Ok(())
            }
            _ => Err(Refused::NotACommand),
        }
    }

    /// Returns the balance of an account.
    pub fn balance(&self, account: u8) -> u64 {
        self.balances.get(&account).copied().unwrap_or(0)
    }

    fn account(&mut self, account: u8) -> &mut u64 {
        self.balances.entry(account).or_default()
    }
}
