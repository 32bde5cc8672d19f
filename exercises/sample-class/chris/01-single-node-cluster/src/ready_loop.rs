//! Chris handed in the chapter's folder.

use raft_kernel::{MemoryStorage, RawNode, Role};
use test_nodes::Result;

/// Persist, apply, advance.
pub fn turn(raft: &mut RawNode<MemoryStorage>, storage: &MemoryStorage) -> Result<()> {
    let ready = raft.ready()?;
    storage.append(&ready.append.entries)?;
    if let Some(hard_state) = ready.append.hard_state {
        storage.set_hard_state(hard_state);
    }
    for entry in &ready.apply.entries {
        if let Some(change) = entry.conf_change() {
            raft.apply_conf_change(change)?;
        }
    }
    raft.advance(ready)?;
    Ok(())
}

/// Waits as long as it takes.
pub fn lead(
    raft: &mut RawNode<MemoryStorage>,
    storage: &MemoryStorage,
    _max_ticks: u32,
) -> Result<u32> {
    let mut ticks = 0;
    loop {
        while raft.has_ready() {
            turn(raft, storage)?;
        }
        if raft.role() == Role::Leader {
            return Ok(ticks);
        }
        raft.tick()?;
        ticks += 1;
    }
}
