//! Nodes that exchange messages, and a cluster that delivers them one at a time.

mod by_hand;
mod node;
mod proposals;

use std::fmt;

use raft_kernel::{Message, NodeId, Status, Storage};

use crate::{Result, Turn};
pub use by_hand::ByHand;
pub use node::Node;
#[cfg(feature = "snapshots")]
pub(crate) use node::{config, step};
pub use proposals::{Outcome, Promise, Proposal, Proposals, Ticket};

/// A node of a cluster.
///
/// If a method returns an error, the node has failed and must stop.
pub trait Replica: fmt::Display + Send + 'static {
    /// The type of the state machine's commands.
    type Command: Send + 'static;

    /// Tells the node that one tick has passed.
    fn tick(&mut self) -> Result<()>;
    /// Handles a message from another node.
    fn step(&mut self, message: Message) -> Result<()>;
    /// Submits a proposal, and reports the outcome through `promise` once it is known.
    fn propose(&mut self, proposal: Proposal<Self::Command>, promise: Promise) -> Result<()>;
    /// Runs one turn of the loop. Returns `None` if there is nothing to do.
    fn turn(&mut self, post: &mut dyn Post) -> Result<Option<Turn>>;
    /// The state of the engine: role, term, commit index and so on.
    fn status(&self) -> Status;
}

/// Delivers a node's messages to other nodes.
pub trait Post {
    /// Delivers a message, or returns an error at once. Never blocks.
    fn send(&mut self, message: Message) -> std::result::Result<(), Undelivered>;
}

/// The reason why a message was dropped instead of delivered.
#[derive(Clone, Copy, Debug, PartialEq, Eq)]
pub enum Undelivered {
    /// There is no node with this id.
    NobodyThere(NodeId),
    /// The inbox of the node with this id is full.
    InboxFull(NodeId),
}

impl Undelivered {
    /// The id of the node that the message was addressed to.
    pub fn to(self) -> NodeId {
        match self {
            Undelivered::NobodyThere(to) | Undelivered::InboxFull(to) => to,
        }
    }
}

/// Writes a node's state in one line, for its `Display` implementation. The numbers after
/// `committed`, `applied` and `snapshot` are indexes: everything up to that index is committed,
/// applied or in the snapshot, respectively.
pub(crate) fn write_status(
    status: &Status,
    storage: &impl Storage,
    f: &mut fmt::Formatter<'_>,
) -> fmt::Result {
    let (role, hard_state) = (status.soft_state.role, status.hard_state);
    write!(f, "node {}: {role}, term {}", status.id, hard_state.term)?;
    match (storage.first_index(), storage.last_index()) {
        (Ok(_), Ok(0)) => write!(f, ", log empty")?,
        (Ok(first), Ok(last)) if last < first => write!(f, ", log empty after {last}")?,
        (Ok(first), Ok(last)) => write!(f, ", log {first} to {last}")?,
        _ => {}
    }
    let (committed, applied) = (hard_state.commit, status.applied);
    write!(f, ", committed {committed}, applied {applied}")?;
    match storage.snapshot() {
        Ok(snapshot) if !snapshot.is_empty() => write!(f, ", snapshot {}", snapshot.index),
        _ => Ok(()),
    }
}
