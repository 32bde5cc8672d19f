//! Extend: one call for clients.

use raft_kernel::Role;
use test_nodes::page::ch04::Result;
use test_nodes::page::ch04::node::Node;
use test_nodes::page::ch04::state::State;

/// Applies all of the commands in order, or none of them. For a cluster of one.
pub fn execute(node: &mut Node, commands: &[&[u8]]) -> Result<()> {
    // A committed entry cannot be taken back.
    for command in commands {
        State::default().add(command)?;
    }
    for _ in 0..100 {
        if node.raft().role() == Role::Leader {
            break;
        }
        node.tick()?;
        node.settle()?;
    }
    // Without a leader, the first proposal fails.
    for command in commands {
        node.propose(command)?;
    }
    node.settle()
}
