//! Extend: start again after a crash.
//!
//! The tests use the nodes in `tools/lib/test-nodes`, not your crate.
//!
//! A crash destroys the engine, and leaves only the storage. Your `run` always calls `bootstrap`,
//! which fails if the cluster exists already. Write a function that starts a node from any storage
//! that your loop may leave behind. A crash can happen between any two lines of `turn`.
//!
//! `storage.hard_state()` returns the stored `term`, `vote` and `commit`, which are 0, `None` and 0
//! at first. `storage.last_index()?` is the index of the last stored entry, or 0. `config.id` is
//! the node's id.
//!
//! When it works, copy `start` into your `main.rs`, and use it to create `raft`. To crash the node,
//! put `raft = start(&config, &storage)?;` in place of the line `return Ok(());`. The node is now
//! elected again and again, until `run` gives up after 100 ticks. Watch the terms, and then
//! restore that line.

use raft_kernel::{Config, MemoryStorage, RawNode, Storage};
use test_nodes::Result;

/// Starts the only node of a cluster. Creates the cluster, unless the storage already holds it.
pub fn start(config: &Config, storage: &MemoryStorage) -> Result<RawNode<MemoryStorage>> {
    todo!("start: how can you tell that the cluster exists?")
}
