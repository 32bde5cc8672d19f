//! Write: the loop that drives the engine.
//!
//! The tests use the nodes in `tools/lib/test-nodes`, not your crate.
//!
//! Write both functions without looking at the chapter's code. `turn` does the work of one `Ready`.
//! `lead` runs the loop and ticks the node until it is the leader. It must also terminate if the
//! node never becomes the leader.
//!
//! You need not limit the number of turns. If you do, `lead` must still finish work that takes
//! about 50 turns, and must return an error or panic when it reaches your limit.
//!
//! You need these methods of the engine: `raft.has_ready()`, `raft.ready()`, `raft.advance(ready)`,
//! `raft.tick()`, `raft.role()` and `raft.apply_conf_change(change)`. A `Ready` has
//! `ready.append.entries`, `ready.append.hard_state` and `ready.apply.entries`. The storage has
//! `append` and `set_hard_state`, and an entry has `conf_change()`.

use raft_kernel::{MemoryStorage, RawNode, Role};
use test_nodes::Result;

/// One turn of the loop: takes a `Ready`, does its work, and reports that it is done. Call it only
/// when there is a `Ready`.
pub fn turn(raft: &mut RawNode<MemoryStorage>, storage: &MemoryStorage) -> Result<()> {
    todo!("turn: persist, apply, advance")
}

/// Runs the loop and ticks the node until it is the leader and no work is left. Returns the number
/// of ticks, or an error if the node is not the leader after `max_ticks` ticks.
pub fn lead(
    raft: &mut RawNode<MemoryStorage>,
    storage: &MemoryStorage,
    max_ticks: u32,
) -> Result<u32> {
    todo!("lead: turn the loop, tick, and know when to give up")
}
