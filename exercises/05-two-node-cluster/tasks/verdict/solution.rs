//! Extend: what became of a proposal?

use raft_kernel::{Index, Payload, Storage, Term};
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
    let raft = node.raft();
    if raft.status().applied < index {
        return Ok(Verdict::Pending);
    }
    // The leader appends an empty entry in place of a configuration change that comes too early.
    let entries = raft.storage().entries(index..index + 1, u64::MAX)?;
    let is_refused = entries.iter().any(|entry| entry.payload == Payload::Empty);
    if raft.storage().term(index)? == term && !is_refused {
        Ok(Verdict::Applied)
    } else {
        Ok(Verdict::Replaced)
    }
}
