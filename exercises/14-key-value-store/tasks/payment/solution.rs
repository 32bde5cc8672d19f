//! Write: a payment between two keys of your store.

use test_services::store::{KeyValue, Keys, Operation, Outcome, Txn};

/// Moves a positive amount between two different accounts. Returns `false` if there is not enough
/// money.
pub fn pay(run: &mut dyn FnMut(Txn) -> Outcome, from: &str, to: &str, amount: i64) -> bool {
    let unchanged = |account: &KeyValue| (account.key.clone(), account.mod_revision);
    loop {
        let (source, target) = (get(run, from), get(run, to));
        if balance(&source) < amount {
            return false;
        }
        let outcome = run(Txn {
            compare: vec![unchanged(&source), unchanged(&target)],
            success: vec![
                set(&source, balance(&source) - amount),
                set(&target, balance(&target) + amount),
            ],
            failure: Vec::new(),
        });
        if outcome.succeeded {
            return true;
        }
    }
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
