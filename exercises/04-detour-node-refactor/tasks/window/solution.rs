//! Three kinds of damage to a node through its storage.

use raft_kernel::{HardState, Payload};
use test_nodes::owning_node::Node;
use test_nodes::{Result, stored_entries};

/// Makes the node vote a second time in the same term after a restart.
pub fn make_it_vote_twice(node: &Node) -> Result<()> {
    let storage = node.storage();
    storage.set_hard_state(HardState {
        vote: None,
        ..storage.hard_state()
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
