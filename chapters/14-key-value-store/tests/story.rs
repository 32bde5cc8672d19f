//! Every change gets a revision.
//! Watch one story with `cargo test -q --test story NAME -- --nocapture`.

#[path = "../src/compaction.rs"]
mod compaction;
#[allow(dead_code, unreachable_pub)]
#[path = "../src/store.rs"]
mod store;

use raft_node::StateMachine;
use store::{Compare, Keys, Operation, Revision, Store, Txn};

fn put(key: &'static str, value: &'static str) -> Txn {
    let (key, value) = (key.into(), value.into());
    Txn {
        success: vec![Operation::Put { key, value }],
        ..Txn::default()
    }
}

fn only_if(key: &'static str, mod_revision: Revision, mut txn: Txn) -> Txn {
    let key = key.into();
    txn.compare.push(Compare { key, mod_revision });
    txn
}

/// Reads all keys, like `get * at REVISION` in the shell.
fn all_at(store: &Store, revision: Revision) -> Vec<String> {
    let mut lines = Vec::new();
    for state in store.range(&Keys::prefix(b""), revision).unwrap() {
        let (key, value) = (state.key.escape_ascii(), state.value.escape_ascii());
        lines.push(format!("{key} = {value}"));
    }
    println!("At revision {revision}: {}", lines.join(", "));
    lines
}

#[test]
fn a_comparison_prevents_a_lost_update() {
    let mut store = Store::default();
    let read = store.apply(put("apples", "40")).revision;
    println!("Two clients read 40 apples at revision {read}, and each sells one.");
    let sale = only_if("apples", read, put("apples", "39"));
    assert!(store.apply(sale.clone()).succeeded);
    assert!(!store.apply(sale).succeeded);

    println!("The second is refused, reads again, and starts over.");
    assert_eq!(all_at(&store, 3), ["apples = 39"]);
    store.apply(only_if("apples", 3, put("apples", "38")));
    assert_eq!(all_at(&store, 4), ["apples = 38"]);
}

#[test]
fn neither_a_put_nor_a_deletion_changes_the_past() {
    let mut store = Store::default();
    store.apply(put("apples", "3"));
    store.apply(put("pears", "5"));

    println!("One transaction overwrites the apples, and deletes the pears.");
    let mut txn = put("apples", "4");
    let keys = Keys::one(b"pears");
    txn.success.push(Operation::Delete(keys));
    assert_eq!(store.apply(txn).revision, 4);

    assert_eq!(all_at(&store, 4), ["apples = 4"]);
    assert_eq!(all_at(&store, 3), ["apples = 3", "pears = 5"]);
    assert_eq!(all_at(&store, 2), ["apples = 3"]);
}

#[test]
fn a_former_owner_of_a_lock_cannot_write() {
    let if_owner_at = |revision, txn| only_if("owner", revision, txn);
    let mut store = Store::default();
    let alice = store.apply(if_owner_at(0, put("owner", "alice"))).revision;
    println!("Alice takes the lock at revision {alice}, and freezes.");

    let bob = store
        .apply(if_owner_at(alice, put("owner", "bob")))
        .revision;
    println!("Bob takes it over at revision {bob}, and writes a report.");
    store.apply(if_owner_at(bob, put("report", "by-bob")));

    println!("Alice wakes up, and sends her own report.");
    let late = store.apply(if_owner_at(alice, put("report", "by-alice")));
    assert!(!late.succeeded);
    assert_eq!(late.revision, 4);
    assert_eq!(all_at(&store, 4), ["owner = bob", "report = by-bob"]);
}
