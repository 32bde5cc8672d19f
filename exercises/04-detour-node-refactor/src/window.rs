//! Break: damage a node through a loophole.
//!
//! The tests use the nodes in `tools/lib/test-nodes`, not your crate.
//!
//! The fields of the tests' `Node` are private, so that no other code can change them. One
//! loophole remains: a node lets others read its storage, and any code that has a `MemoryStorage`
//! can write to it. In this task, you get the storage with `node.storage()`. Use this loophole to
//! cause three kinds of damage.
//!
//! The node is the leader in term 2. Its log is the one in the chapter's output: 10, 20 and 30 are
//! entries 3, 4 and 5.
//!
//! You need `storage.hard_state()`, `storage.set_hard_state(…)`, `storage.append(&entries)?` and
//! `stored_entries(storage)?`, which returns all entries. `Payload::Command(vec![99].into())` is
//! the payload with command 99.

use raft_kernel::{HardState, Payload};
use test_nodes::owning_node::Node;
use test_nodes::{Result, stored_entries};

/// Makes the node vote a second time in the same term after a restart.
pub fn make_it_vote_twice(node: &Node) -> Result<()> {
    let storage = node.storage();
    todo!("make_it_vote_twice: where does a node keep its vote?")
}

/// Makes the state machine contain 10, 99 and 30 after a restart.
pub fn put_99_in_the_place_of_20(node: &Node) -> Result<()> {
    let storage = node.storage();
    todo!("put_99_in_the_place_of_20: nothing else may be different")
}

/// Makes the node stop with an error when it stores the next command.
pub fn make_it_stop(node: &Node) -> Result<()> {
    let storage = node.storage();
    todo!("make_it_stop: what does a storage refuse to append?")
}
