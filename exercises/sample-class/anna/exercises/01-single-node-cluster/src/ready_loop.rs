//! My loop. (Anna handed in her whole `exercises` folder.)

use raft_kernel::{MemoryStorage, RawNode, Role};
use test_nodes::Result;

/// Does the work of one Ready.
pub fn turn(raft: &mut RawNode<MemoryStorage>, storage: &MemoryStorage) -> Result<()> {
    let ready = raft.ready()?;
    let (to_store, to_apply) = (ready.append.entries.clone(), ready.apply.entries.clone());
    let promises = ready.append.hard_state;
    // First tell the engine to do it, then clean up.
    raft.advance(ready)?;
    storage.append(&to_store)?;
    if let Some(promises) = promises {
        storage.set_hard_state(promises);
    }
    for change in to_apply.iter().filter_map(|entry| entry.conf_change()) {
        raft.apply_conf_change(change)?;
    }
    Ok(())
}

/// Ticks until the node is the leader.
pub fn lead(
    raft: &mut RawNode<MemoryStorage>,
    storage: &MemoryStorage,
    max_ticks: u32,
) -> Result<u32> {
    for ticks in 0..=max_ticks {
        while raft.has_ready() {
            turn(raft, storage)?;
        }
        if raft.role() == Role::Leader {
            return Ok(ticks);
        }
        raft.tick()?;
    }
    Err("nobody leads".into())
}
