//! Write: a client that draws the right conclusions.
//!
//! The tests use the nodes in `tools/lib/test-nodes`, not your crate.
//!
//! A client wants one command to be applied exactly once. It may ask any node. There are three
//! possibilities: the command was applied, it was not applied, or the outcome is unknown. Decide
//! which node the client asks next, when it stops, and what it can conclude at that point.
//!
//! `ask(id)` proposes the command to that node and waits for a while. It returns `None` if there
//! was no answer in time, and otherwise one of the four outcomes in the page's table, or `Refused`:
//!
//! - `Outcome::Dropped { leader, .. }`, where `leader` is an `Option<NodeId>`. If the node knows
//!   the leader, ask that one next.
//! - `Outcome::Applied { index }`
//! - `Outcome::Replaced`
//! - `Outcome::Refused`, which is only for configuration changes, and does not occur here
//! - `Outcome::Unknown`

use raft_kernel::{Index, NodeId};
use test_nodes::cluster::Outcome;

/// What the client knows at the end.
#[derive(Clone, Copy, Debug, PartialEq, Eq)]
pub enum Conclusion {
    /// The command was applied as the entry at this index.
    Done(Index),
    /// The command was not applied, and never will be.
    NotDone,
    /// The outcome is unknown: the command may have been applied, or may be applied later or never.
    Unclear,
}

/// Asks each node in turn until the command is applied or a retry could apply it twice. Starts with
/// the first node in `members`, and makes at most `tries` attempts.
pub fn insist(
    members: &[NodeId],
    ask: &mut dyn FnMut(NodeId) -> Option<Outcome>,
    tries: usize,
) -> Conclusion {
    todo!("insist: ask, check the outcome, and decide whether to ask again, and which node")
}
