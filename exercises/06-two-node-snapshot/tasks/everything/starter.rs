//! Write: a complete snapshot.
//!
//! **Retired: skip this task**, unless your teacher has set it. The book no longer uses it.
//!
//! The tests use code from our demos in `demos/`, not your crate.
//!
//! In the chapter, the storage creates the snapshot and fills in what it knows. Here you fill in
//! all four fields. The tests send your snapshot to a new node that has no other state. If a field
//! is missing or wrong, that node ends up in the wrong state.
//!
//! `node.status()` has `applied`, `hard_state` and `config`, and `config.conf_state()` is the
//! configuration in the form that a snapshot needs. `node.machine()` is the state machine, with the
//! `snapshot()` of chapter 6. `node.storage()` has the log: `term(index)?` returns the term of an
//! entry. You do not need all of these.

use ch01_single_node_cluster::Result;
use ch02_single_node_proposals::CommandList;
use ch05_two_node_cluster::Replica;
use ch06_two_node_snapshot::{Node, StateMachine};
use raft_kernel::{Snapshot, Storage};

/// Returns a snapshot of this node. It may be called at any time, even between the arrival of a
/// message and the next turn of the loop.
pub fn snapshot(node: &Node<CommandList>) -> Result<Snapshot> {
    todo!("snapshot: fill in a Snapshot: index, term, conf_state and data")
}
