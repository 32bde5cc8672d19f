//! Three kinds of damage to a node through its storage.

use ch01_single_node_cluster::Result;
use ch01_single_node_cluster::story::stored_entries;
use ch04_detour_node_refactor::Node;
use raft_kernel::{HardState, Payload};

/// Makes the node vote a second time in the same term after a restart.
pub fn make_it_vote_twice(node: &Node) -> Result<()> {
    let storage = node.storage();
    let HardState { term, commit, .. } = storage.hard_state();
    // In a new term, it has a new vote.
    storage.set_hard_state(HardState {
        term: term + 1,
        vote: None,
        commit,
    });
    Ok(())
}

/// Makes the state machine contain 10, 99 and 30 after a restart.
pub fn put_99_in_the_place_of_20(node: &Node) -> Result<()> {
    let storage = node.storage();
    let mut entries = stored_entries(storage)?;
    entries[3].payload = Payload::Command(vec![99].into());
    // Everything after a replaced entry is removed, so 30 must be written again.
    storage.append(&entries[3..])?;
    Ok(())
}

/// Makes the node stop with an error when it stores the next command.
pub fn make_it_stop(node: &Node) -> Result<()> {
    let storage = node.storage();
    let entries = stored_entries(storage)?;
    // This replaces entry 1 with itself and removes all others. Appending entry 6 would then leave
    // a gap.
    storage.append(&entries[..1])?;
    Ok(())
}
