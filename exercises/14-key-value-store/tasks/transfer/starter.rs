//! Write: move money between accounts.
//!
//! **Retired: skip this task**, unless your teacher has set it. The book no longer uses it.
//!
//! The tests use the store of `raft-kv`, not your crate.
//!
//! Each account is a key, and its value is the balance. Many programs move money at the same time.
//! These are the rules:
//!
//! - No balance is ever negative.
//! - The sum of all balances is always the same, even if your program is killed at any moment.
//! - No change made by another program is lost.
//!
//! Between any two calls to the client, another program may change the accounts.

use ch14_key_value_store::api::{Compare, KeyValue, Keys, Operation, Property, Put, Relation, Txn};

/// A connection to the store.
pub trait Client {
    /// Reads an account.
    fn get(&mut self, account: &str) -> KeyValue;

    /// Runs a transaction. Returns whether all its comparisons held.
    fn txn(&mut self, txn: Txn) -> bool;
}

/// Moves a positive amount between two different accounts. Returns `false` if there is not enough
/// money.
pub fn transfer(client: &mut dyn Client, from: &str, to: &str, amount: i64) -> bool {
    todo!("transfer: what must still be true when the store writes the new balances?")
}

/// The balance of an account.
fn balance(account: &KeyValue) -> i64 {
    let value = std::str::from_utf8(&account.value).ok();
    value.and_then(|value| value.parse().ok()).unwrap_or(0)
}

/// An operation that sets the balance of an account.
fn set(account: &KeyValue, balance: i64) -> Operation {
    Operation::Put(Put {
        key: account.key.clone(),
        value: balance.to_string().into(),
        ..Put::default()
    })
}
