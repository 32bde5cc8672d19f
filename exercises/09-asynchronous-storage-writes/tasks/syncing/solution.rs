//! Extend: wait for the disk only when necessary.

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
    while let Ok(first) = queue.recv() {
        let group: Vec<_> = [first].into_iter().chain(queue.try_iter()).collect();
        for write in &group {
            persist(storage, write)?;
        }
        if group.iter().any(|write| write.must_sync) {
            sync()?;
        }
        for write in group {
            done.send(write)?;
        }
    }
    Ok(())
}
