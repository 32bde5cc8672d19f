//! Extend: wait for the disk only when necessary.
//!
//! The tests use our copy of the chapter's program, not your crate.
//!
//! A real disk works in two steps. `persist` is fast, but a power failure may undo it. A *sync* is
//! slow, and makes everything safe that was persisted before it.
//!
//! Not every write needs one. `write.must_sync` is false if the write holds at most a new commit
//! index, which a node can learn again from the leader. Rewrite the page's `disk` so that it syncs
//! as rarely as possible, and still breaks no promise. If a sync fails, return the error.
//!
//! When it works, copy this file into your `src`, add `pub mod syncing;` to `main.rs`, and replace
//! `test_nodes::page::ch09` with `super`. In `threads.rs`, delete `disk`, and call
//! `super::syncing::disk` instead, with a closure that prints a line and sleeps for 10
//! milliseconds. How many syncs do the thousand numbers take?

use crossbeam_channel::{Receiver, Sender};
use raft_kernel::{AppendWork, MemoryStorage};
use test_nodes::page::ch09::Result;
use test_nodes::page::ch09::node::persist;

/// Persists writes in order, and hands each back when it is safe. Ends when the queue is closed.
pub fn disk(
    storage: &MemoryStorage,
    queue: &Receiver<AppendWork>,
    done: &Sender<AppendWork>,
    sync: impl Fn() -> Result<()>,
) -> Result<()> {
    todo!("disk: persist, sync and hand back, but in which order, and how often?")
}
