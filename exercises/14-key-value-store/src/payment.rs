//! Write: a payment between two keys of your store.
//!
//! The tests use our small store in `tools/lib/test-services`, not your crate.
//! Their store has tuples where the chapter's has named fields: a write is
//! `Operation::Put(key, value)`, and a comparison is `(key, mod_revision)` instead of a `Compare`.
//! It has no compaction.
//!
//! Each account is a key, and its value is the balance. `run` applies one of the store's
//! transactions. Between any two calls, another program may change the accounts, or yours may be
//! killed. No balance may become negative, no change may be lost, and the sum of the balances must
//! always stay the same. If there is enough money, the payment must succeed, however often the
//! accounts change.

use test_services::store::{KeyValue, Keys, Operation, Outcome, Txn};

/// Moves a positive amount between two different accounts. Returns `false` if there is not enough
/// money.
pub fn pay(run: &mut dyn FnMut(Txn) -> Outcome, from: &str, to: &str, amount: i64) -> bool {
    todo!("pay: what must still be true when the store writes the new balances?")
}

/// Reads an account. One that does not exist has the revision 0 and the balance 0.
fn get(run: &mut dyn FnMut(Txn) -> Outcome, name: &str) -> KeyValue {
    let mut outcome = run(Txn {
        success: vec![Operation::Get(Keys::one(name.as_bytes()))],
        ..Txn::default()
    });
    outcome.found.pop().unwrap_or_else(|| KeyValue {
        key: name.to_owned().into(),
        ..KeyValue::default()
    })
}

fn balance(account: &KeyValue) -> i64 {
    String::from_utf8_lossy(&account.value).parse().unwrap_or(0)
}

/// An operation that sets the balance of an account.
fn set(account: &KeyValue, balance: i64) -> Operation {
    Operation::Put(account.key.clone(), balance.to_string().into())
}
