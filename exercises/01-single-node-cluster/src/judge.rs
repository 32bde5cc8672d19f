//! Break: a checker for loops.
//!
//! **Retired: skip this task**, unless your teacher has set it. The book no longer uses it.
//!
//! The tests use code from our demos in `demos/`, not your crate.
//!
//! Remove `apply_conf_change` from the chapter's loop, and the program still ends with a leader. So
//! how can you tell whether a loop is right? Write a checker: it starts a node, lets the given loop
//! drive it, and returns an error that says what is wrong, or `Ok(())`. The tests give it the
//! chapter's loop, which is right, and four broken ones.
//!
//! `start(1)?` creates a node and its storage. `raft.tick()`, `raft.propose(b"a".to_vec())` and
//! `raft.propose_conf_change(…)` create work for the loop. `raft.status()`, `storage.hard_state()`
//! and `stored_entries(&storage)` (from the chapter's module `story`) show the results. A broken
//! loop may return an error or never elect a leader, so give every wait an upper bound.

use ch01_single_node_cluster::story::stored_entries;
use ch01_single_node_cluster::{NODE, Result, start};
use raft_kernel::{Change, ConfChange, HardState, MemoryStorage, RawNode, Role};

/// One turn of a loop, which may be correct or broken.
pub type Turn = fn(&mut RawNode<MemoryStorage>, &MemoryStorage) -> Result<()>;

/// Checks a loop. If the loop is broken, returns an error that describes the defect.
pub fn judge(turn: Turn) -> Result<()> {
    todo!("judge: start a node, let the loop drive it, look at what it stored")
}
