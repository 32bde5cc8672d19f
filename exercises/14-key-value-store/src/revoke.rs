//! Extend: add leases to the small store.
//!
//! The tests use our small store in `tools/lib/test-services`, not your crate.
//! Their store has tuples where the chapter's has named fields: a write is
//! `Operation::Put(key, value)`, and a comparison is `(key, mod_revision)` instead of a `Compare`.
//! It has no compaction, so `range` returns an `Option` instead of a `Result`.
//!
//! `LeasedStore` wraps our small store, and is a state machine itself, so a `Node` can
//! replicate it. These are the rules:
//!
//! - `Put` writes a key and attaches it to a lease. It is refused if the lease does not exist.
//! - `Revoke` ends a lease, and deletes all its keys in one revision.
//! - A key belongs to a lease only until the key is next written or deleted, by any command.
//!
//! You may change what `leases` stores for each lease.

use std::collections::BTreeMap;

use bytes::Bytes;
use raft_node::StateMachine;
use serde::{Deserialize, Serialize};
use test_services::store::{Keys, Operation, Outcome, Revision, Store, Txn};

/// A command of the store with leases.
#[derive(Serialize, Deserialize)]
pub enum Command {
    /// Runs a transaction. The keys that it writes have no lease.
    Txn(Txn),
    /// Creates the lease with this id, unless it exists.
    Grant(u64),
    /// Writes a key and its value, and attaches the key to the lease with this id.
    Put(Bytes, Bytes, u64),
    /// Ends the lease with this id.
    Revoke(u64),
}

/// The small store, with leases.
#[derive(Default, Serialize, Deserialize)]
pub struct LeasedStore {
    /// The keys and their history.
    pub store: Store,
    leases: BTreeMap<u64, Vec<(Bytes, Revision)>>,
}

impl StateMachine for LeasedStore {
    type Command = Command;
    /// `None` if the command names a lease that does not exist.
    type Output = Option<Outcome>;

    fn apply(&mut self, command: Command) -> Option<Outcome> {
        match command {
            Command::Txn(txn) => Some(self.store.apply(txn)),
            Command::Grant(lease) => {
                self.leases.entry(lease).or_default();
                Some(run(&mut self.store, Vec::new()))
            }
            Command::Put(key, value, lease) => self.put(key, value, lease),
            Command::Revoke(lease) => self.revoke(lease),
        }
    }
}

impl LeasedStore {
    fn put(&mut self, key: Bytes, value: Bytes, lease: u64) -> Option<Outcome> {
        todo!("put: what must the lease remember about this write?")
    }

    fn revoke(&mut self, lease: u64) -> Option<Outcome> {
        todo!("revoke: which keys still belong to the lease?")
    }
}

/// Applies a transaction without comparisons.
fn run(store: &mut Store, success: Vec<Operation>) -> Outcome {
    store.apply(Txn {
        success,
        ..Txn::default()
    })
}
