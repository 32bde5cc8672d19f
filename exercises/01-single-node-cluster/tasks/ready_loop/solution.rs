//! The loop that drives the engine, and a bounded wait for the election.

use raft_kernel::{MemoryStorage, RawNode, Role};
use test_nodes::Result;

/// One turn of the loop: takes a `Ready`, does its work, and reports that it is done. Call it only
/// when there is a `Ready`.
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

/// Runs the loop and ticks the node until it is the leader and no work is left. Returns the number
/// of ticks, or an error if the node is not the leader after `max_ticks` ticks.
pub fn lead(
    raft: &mut RawNode<MemoryStorage>,
    storage: &MemoryStorage,
    max_ticks: u32,
) -> Result<u32> {
    let mut ticks = 0;
    loop {
        while raft.has_ready() {
            turn(raft, storage)?;
        }
        if raft.role() == Role::Leader {
            return Ok(ticks);
        }
        if ticks == max_ticks {
            return Err(format!("no leader after {ticks} ticks").into());
        }
        raft.tick()?;
        ticks += 1;
    }
}
