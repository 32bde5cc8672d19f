//! Errors, with messages that tell the user what to do.

use std::fmt;

use crate::conf_change::ConfChangeError;
use crate::entry::Payload;
use crate::message::Message;
use crate::{Index, NodeId};

/// An error of the engine.
///
/// After most errors, the node continues as if the call had not been made. A
/// [fatal](Error::is_fatal) error stops the node. After [`Error::LostEntries`], the caller must
/// stop it.
#[derive(Debug)]
#[non_exhaustive]
pub enum Error {
    /// A setting is invalid. The text explains which one and why.
    InvalidConfig(String),
    /// The proposal was dropped before it was appended to any log, so this attempt has no effect.
    ProposalDropped {
        /// The reason.
        reason: DropReason,
        /// The payloads of the proposal.
        payloads: Vec<Payload>,
    },
    /// A read or a leadership transfer was dropped. It is safe to retry.
    RequestDropped(DropReason),
    /// The message is a response from a node that is not a member of the configuration.
    UnknownPeer(NodeId),
    /// The message violates the protocol, or is addressed to another node.
    InvalidMessage {
        /// What is wrong with the message.
        why: &'static str,
        /// The sender, according to the message.
        from: NodeId,
        /// The [name](crate::MessageBody::name) of the message.
        message: &'static str,
    },
    /// This node has lost entries after acknowledging them, and the leader has committed those
    /// entries.
    ///
    /// The end of the log is missing from the node's storage. **The caller must stop the node**,
    /// and the operator must replace it with one that has a new id. The engine does not stop by
    /// itself: the node would still vote, and could help to elect a leader that lacks committed
    /// entries.
    ///
    /// Act on the first report, and do not restart the node or let a supervisor do so. This error
    /// comes only from a leader that remembers the acknowledgement, so the next election hides the
    /// loss. [`Event::CommitBeyondLog`](crate::Event::CommitBeyondLog) can reveal one too, but many
    /// losses leave no evidence at all.
    LostEntries {
        /// The leader's commit index.
        committed: Index,
        /// The last index of this node's log.
        last_index: Index,
    },
    /// The configuration change is invalid.
    ConfChange(ConfChangeError),
    /// The node already has a log or a term, so it cannot bootstrap a cluster.
    AlreadyBootstrapped,
    /// The previous [`Ready`](crate::Ready) has not been advanced yet; see
    /// [`StorageWrites::Synchronous`](crate::StorageWrites::Synchronous).
    NotAdvanced,
    /// The acknowledgement belongs to the node with the given id, not to this node.
    ForeignAcknowledgement(NodeId),
    /// Leadership cannot be transferred to the given node, because it is not a voter.
    CannotTransfer(NodeId),
    /// Storage returned an error. The node has stopped.
    Storage(Box<dyn std::error::Error + Send + Sync>),
    /// An internal invariant was violated. The cause is a bug, inconsistent data from storage, or a
    /// mix-up of two nodes' disks. The node has stopped to prevent damage.
    Invariant(&'static str),
    /// The node has stopped because of an earlier error, which the text describes.
    Stopped(String),
}

impl Error {
    /// Returns `true` if the node has stopped. To continue, end its threads, [recover its
    /// storage](crate::RawNode::new), and create a new node.
    ///
    /// This is `false` for [`Error::LostEntries`], although the caller must stop the node then.
    pub fn is_fatal(&self) -> bool {
        matches!(
            self,
            Error::Storage(_) | Error::Invariant(_) | Error::Stopped(_)
        )
    }

    #[cold]
    pub(crate) fn invalid(why: &'static str, message: &Message) -> Self {
        Error::InvalidMessage {
            why,
            from: message.from,
            message: message.body.name(),
        }
    }
}

/// The reason why a proposal or another request was dropped.
#[derive(Clone, Copy, Debug, PartialEq, Eq)]
#[non_exhaustive]
pub enum DropReason {
    /// There is no known leader. Wait for an election.
    NoLeader,
    /// The leader is no longer a member of the configuration.
    NotAMember,
    /// Leadership is being transferred. Send the request to the new leader.
    TransferInProgress,
    /// Too much data is waiting to be committed or applied. Wait until some of it has been applied.
    TooMuchUncommitted,
    /// This node is not the leader, and [`forward_proposals`](crate::Config::forward_proposals) is
    /// off.
    NotForwarding,
    /// Too many reads are pending. Wait until some of them have been answered.
    TooManyReads,
    /// The proposal is empty.
    Nothing,
    /// The highest possible term or index has been reached.
    Exhausted,
}

impl fmt::Display for DropReason {
    fn fmt(&self, f: &mut fmt::Formatter<'_>) -> fmt::Result {
        f.write_str(match self {
            DropReason::NoLeader => "there is no leader yet",
            DropReason::NotAMember => "this leader has been removed from the cluster",
            DropReason::TransferInProgress => "leadership is being transferred",
            DropReason::TooMuchUncommitted => "too much uncommitted data",
            DropReason::NotForwarding => "this node is not the leader and does not forward",
            DropReason::TooManyReads => "too many pending reads",
            DropReason::Nothing => "it is empty",
            DropReason::Exhausted => "the log index or term is at its maximum",
        })
    }
}

impl fmt::Display for Error {
    fn fmt(&self, f: &mut fmt::Formatter<'_>) -> fmt::Result {
        match self {
            Error::InvalidConfig(what) => write!(f, "invalid configuration: {what}"),
            Error::ProposalDropped { reason, .. } => write!(f, "proposal dropped: {reason}"),
            Error::RequestDropped(reason) => write!(f, "request dropped: {reason}"),
            Error::UnknownPeer(id) => {
                write!(
                    f,
                    "node {id} is not in the configuration; its message is ignored"
                )
            }
            Error::InvalidMessage { why, from, message } => {
                write!(f, "invalid {message} from node {from}: {why}")
            }
            Error::LostEntries {
                committed,
                last_index,
            } => write!(
                f,
                "the leader has committed up to index {committed}, but this node's log ends at \
                 {last_index}: its storage has lost entries that it acknowledged"
            ),
            Error::ConfChange(error) => error.fmt(f),
            Error::AlreadyBootstrapped => {
                f.write_str("this node already has state; only a new node can bootstrap a cluster")
            }
            Error::NotAdvanced => {
                f.write_str("the last Ready must be advanced before the next can be taken")
            }
            Error::ForeignAcknowledgement(id) => {
                write!(f, "the acknowledgement is for work issued by node {id}")
            }
            Error::CannotTransfer(id) => {
                write!(
                    f,
                    "leadership cannot be transferred to node {id}: it is not a voter"
                )
            }
            Error::Storage(error) => write!(f, "storage: {error}"),
            Error::Invariant(what) => write!(f, "broken invariant: {what}"),
            Error::Stopped(why) => write!(f, "the node has stopped: {why}"),
        }
    }
}

impl std::error::Error for Error {
    fn source(&self) -> Option<&(dyn std::error::Error + 'static)> {
        match self {
            Error::Storage(error) => Some(error.as_ref()),
            Error::ConfChange(error) => Some(error),
            _ => None,
        }
    }
}

impl From<ConfChangeError> for Error {
    fn from(error: ConfChangeError) -> Self {
        Error::ConfChange(error)
    }
}
