//! A node that elects itself. It needs no messages, no snapshots and no state machine.

use raft_kernel::{Config, MemoryStorage, RawNode};

use crate::{Result, Turn};

/// The id of the only node.
pub const NODE: raft_kernel::NodeId = 1;

/// Creates a node and its storage, and bootstraps a cluster with this node as its only member.
pub fn start(seed: u64) -> Result<(RawNode<MemoryStorage>, MemoryStorage)> {
    let storage = MemoryStorage::new();
    let mut raft = RawNode::new(&config(seed), storage.clone())?;
    raft.bootstrap([(NODE, "")])?;
    Ok((raft, storage))
}

/// The settings of the node. `seed` determines its election timeouts.
pub fn config(seed: u64) -> Config {
    Config {
        seed,
        election_ticks: 10,
        heartbeat_ticks: 1,
        // Both options matter only in larger clusters.
        pre_vote: false,
        check_quorum: false,
        ..Config::new(NODE)
    }
}

/// Runs one turn of the loop: takes a `Ready`, does the work that it lists, and calls `advance`
/// to report that the work is done. Returns a copy of the contents of the `Ready`. If there was
/// nothing to do, the copy is empty.
///
/// # Errors
/// If the storage or the engine fails, or if a committed configuration change cannot be applied.
pub fn turn(raft: &mut RawNode<MemoryStorage>, storage: &MemoryStorage) -> Result<Turn> {
    let ready = raft.ready()?;
    let turn = Turn::of(&ready);

    // Persist: the entries, then the hard state.
    storage.append(&ready.append.entries)?;
    if let Some(hard_state) = ready.append.hard_state {
        storage.set_hard_state(hard_state);
    }

    // Send: skipped. There is no other node.

    // Apply: configuration changes only. There are no commands.
    for entry in &ready.apply.entries {
        if let Some(change) = entry.conf_change() {
            raft.apply_conf_change(change)?;
        }
    }

    raft.advance(ready)?;
    Ok(turn)
}
