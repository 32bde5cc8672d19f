//! Stories: tests that print what happens.
//! Watch one with `cargo test -q --bins NAME -- --nocapture`.

use super::node::Node;
use super::{Result, draw};

/// Returns node 1 after 40 ticks, in which no other node has answered.
fn alone(voters: &[u64]) -> Result<Node> {
    let mut node = Node::new(1)?;
    node.bootstrap(voters)?;
    for _ in 0..40 {
        node.tick()?;
        node.settle()?;
    }
    Ok(node)
}

#[test]
fn the_only_voter() -> Result<()> {
    let mut node = alone(&[1])?;
    node.propose(&[10])?;
    node.settle()?;
    assert_eq!(node.state().to_string(), "commands [10]");
    assert_eq!(draw::log(node.raft().storage())?, "[2 t2 -] [3 t2 10]");
    Ok(())
}

#[test]
fn one_voter_of_three() -> Result<()> {
    let mut node = alone(&[1, 2, 3])?;
    assert_eq!(node.raft().role(), raft_kernel::Role::Candidate);
    assert!(node.propose(&[10]).is_err());
    Ok(())
}
