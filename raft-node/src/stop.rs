//! Why a node stops.

use std::fmt;

/// Why a node has stopped. Its text has the details.
#[derive(Clone, Debug, PartialEq, Eq)]
pub struct StopReason {
    pub(crate) kind: StopKind,
    pub(crate) message: String,
}

/// The cause of a [`StopReason`].
#[derive(Clone, Copy, Debug, Default, PartialEq, Eq)]
#[non_exhaustive]
pub enum StopKind {
    /// [`stop`](crate::Node::stop) was called, or all handles were dropped.
    #[default]
    Requested,
    /// [`leave`](crate::Node::leave) has succeeded. Keep the directory for as long as it says.
    Left,
    /// The node is no longer a member. Keep its directory until the others have a leader without it.
    Removed,
    /// This program cannot read the cluster's data. Start the node with another one.
    Incompatible,
    /// The disk is full. Free some space, and start the node again.
    StorageFull,
    /// The log, the vote or a snapshot cannot be read or written, or the directory is gone.
    Storage,
    /// The state machine has panicked, returned an error, or migrated to a state that cannot be stored.
    StateMachine,
    /// Any other cause.
    Other,
    /// The state differs from that of the other members: see [`divergence`](crate::divergence).
    Diverged,
    /// The log lacks entries that this node has acknowledged. It does not start again with this
    /// directory. Replace it with a new node.
    LostEntries,
}

impl StopReason {
    pub(crate) fn new(kind: StopKind, message: impl Into<String>) -> Self {
        let message = message.into();
        StopReason { kind, message }
    }

    /// The cause.
    pub fn kind(&self) -> StopKind {
        self.kind
    }

    /// Whether the node has stopped without being asked to.
    pub fn is_failure(&self) -> bool {
        !matches!(self.kind, StopKind::Requested | StopKind::Left)
    }
}

impl fmt::Display for StopReason {
    fn fmt(&self, f: &mut fmt::Formatter<'_>) -> fmt::Result {
        f.write_str(&self.message)
    }
}

impl std::error::Error for StopReason {}
