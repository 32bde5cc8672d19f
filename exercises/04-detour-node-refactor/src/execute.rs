//! Extend: one call for clients.
//!
//! The tests use our copy of the chapter's program, not your crate.
//!
//! Write a function for the page's `Node` that waits until the node is the leader, and has it carry
//! out some commands. `Ok` promises that all of them are applied.
//!
//! The commands come from clients, so they may be invalid. If one is, or if the node is not the
//! leader after 100 ticks, return an error. None of the commands may then take effect, and the node
//! must still work.
//!
//! When it works, copy this file into your `src`, add `pub mod execute;` to `main.rs`, and replace
//! `test_nodes::page::ch04` with `super`. At the end of `run`, print the result of
//! `execute::execute(&mut node, &[&[40], &[5, 0]])`, and then the state.

use raft_kernel::Role;
use test_nodes::page::ch04::Result;
use test_nodes::page::ch04::node::Node;
use test_nodes::page::ch04::state::State;

/// Applies all of the commands in order, or none of them. For a cluster of one.
pub fn execute(node: &mut Node, commands: &[&[u8]]) -> Result<()> {
    todo!("execute: what must you know before you propose, and before you return?")
}
