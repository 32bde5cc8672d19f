//! Extend: a snapshot at any moment.
//!
//! **Retired: skip this task**, unless your teacher has set it. The book no longer uses it.
//!
//! The tests use our copy of the chapter's program, not your crate.
//!
//! In `Node::compact`, the caller chooses the index, and the storage finds the term. Write code
//! that needs neither a caller's help nor a write to the storage, as you would for a backup. A
//! `Snapshot` has the fields `index`, `term`, `conf_state` and `data`. `.into()` turns a `Vec<u8>`
//! into `data`.
//!
//! `node.raft().status()` has `applied`, `hard_state` and `config.conf_state()`, which is the
//! configuration as of the last applied entry. `node.raft().storage()` is the storage of chapter
//! 03.
//!
//! When it works, copy this file into your `src`, add `pub mod backup;` to `main.rs`, and replace
//! `ch06_two_node_snapshot::small` with `super`. At the end of `a_newcomer`, print
//! `super::backup::backup(cluster.node(id)?)?` for both nodes. Node 2 has never seen the first
//! entries. Do the snapshots differ?

use ch06_two_node_snapshot::small::Result;
use ch06_two_node_snapshot::small::node::Node;
use raft_kernel::{Snapshot, Storage};

/// Returns a snapshot of the node's current state. It may be called between `step` and `settle`.
pub fn backup(node: &Node) -> Result<Snapshot> {
    todo!("backup: which entry do all four fields describe?")
}
