//! Extend: what became of a proposal?
//!
//! The tests use our copy of the chapter's program, not your crate.
//!
//! `Node::propose` returns the index and the term of the new entry. Write a function that tells the
//! proposer what has become of it. A client that hears `Replaced` proposes its command again, so
//! any verdict but `Pending` must be final.
//!
//! `node.raft().status().applied` is the index of the last applied entry, and
//! `node.raft().storage()` is the storage of chapter 03.
//!
//! When it works, copy this file into your `src`, add `pub mod verdict;` to `main.rs`, and replace
//! `test_nodes::page::ch05` with `super`. In 05a, 40 is entry 7 of term 2. Print
//! `verdict::verdict(cluster.node(1)?, 7, 2)?` before and after its messages are delivered.

use raft_kernel::{Index, Storage, Term};
use test_nodes::page::ch05::Result;
use test_nodes::page::ch05::node::Node;

/// What a node knows about a proposal.
#[derive(Clone, Copy, Debug)]
pub enum Verdict {
    /// It is too early to say.
    Pending,
    /// This node has applied it.
    Applied,
    /// No node will ever apply it.
    Replaced,
}

/// Says what became of the proposal that was appended at `index` in `term`.
pub fn verdict(node: &Node, index: Index, term: Term) -> Result<Verdict> {
    todo!("verdict: when is the entry at this index final?")
}
