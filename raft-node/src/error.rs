//! Errors that clients receive.

use std::fmt;

use raft_kernel::NodeId;

/// Why a proposal or a read failed.
///
/// A retry is safe after [`NotDone`](Error::NotDone). After [`Unknown`](Error::Unknown), a retry
/// may apply the command twice, unless it has the same [key](crate::once). An error describes only
/// its own attempt: if a retry after `Unknown` fails with `NotDone`, the outcome is still unknown.
#[derive(Clone, Debug, PartialEq, Eq)]
pub enum Error {
    /// The request had no effect, and never will.
    NotDone(Reason),
    /// The command may have been applied, or may still be applied later.
    Unknown(Reason),
}

/// The cause of an [`Error`].
#[derive(Clone, Debug, PartialEq, Eq)]
#[non_exhaustive]
pub enum Reason {
    /// No leader accepted or confirmed the request in time. Perhaps a majority of the members is
    /// unreachable, or an election is in progress.
    NoLeader,
    /// The cluster did not answer in time.
    TooSlow,
    /// The command is too large. The field is the size limit in bytes.
    TooLarge(usize),
    /// The node has too many pending commands or reads. The field is the limit.
    TooMany(usize),
    /// Accepting the command would make the total size of the node's pending commands too large.
    /// The field is the limit in bytes.
    TooMuch(usize),
    /// The session expired, because too many other sessions were used more recently.
    SessionEnded,
    /// The command was applied while this node was far behind, and its output was too large to keep
    /// until the node caught up.
    OutputLost,
    /// The command was serialized, but its serialized form cannot be deserialized again, or yields
    /// another command.
    Unreadable,
    /// A member runs a program that cannot read the command, or would misread it. Upgrade or remove
    /// that member.
    Incompatible {
        /// The member.
        node: NodeId,
        /// What its program cannot read.
        why: String,
    },
    /// The request cannot be fulfilled. The field says why.
    Impossible(String),
    /// The node has stopped. The field says why.
    Stopped(String),
    /// At least half of the voters have a [different state](crate::divergence) than this node, so
    /// its answer could be wrong. Another member may still answer. The field names the cure.
    Diverged(String),
}

impl fmt::Display for Reason {
    fn fmt(&self, f: &mut fmt::Formatter<'_>) -> fmt::Result {
        match self {
            Reason::NoLeader => {
                f.write_str("no leader found: check that a majority of the members is running")
            }
            Reason::TooSlow => f.write_str("the cluster did not answer in time"),
            Reason::TooLarge(limit) => write!(f, "the command exceeds the limit of {limit} bytes"),
            Reason::TooMany(limit) => write!(f, "the limit of {limit} pending requests is reached"),
            Reason::TooMuch(limit) => {
                write!(
                    f,
                    "the limit of {limit} bytes of pending commands is reached"
                )
            }
            Reason::SessionEnded => {
                f.write_str("the session expired while the command was pending")
            }
            Reason::OutputLost => {
                f.write_str("the output was too large to keep until this node caught up")
            }
            Reason::Unreadable => {
                f.write_str("the command cannot be decoded from its own encoding")
            }
            Reason::Incompatible { node, why } => write!(
                f,
                "the command is not safe for the program of node {node}: {why}. Run the same \
                 program on all members first"
            ),
            Reason::Impossible(why) => f.write_str(why),
            Reason::Stopped(why) => write!(f, "the node has stopped: {why}"),
            Reason::Diverged(why) => write!(f, "this node's state is outvoted: {why}"),
        }
    }
}

/// Starts the text of [`Error::NotDone`]. This is part of the protocol: the answer to a request to
/// leave is only a text, and nothing else in it says that the failure is certain.
pub(crate) const NOT_DONE: &str = "not done: ";

impl fmt::Display for Error {
    fn fmt(&self, f: &mut fmt::Formatter<'_>) -> fmt::Result {
        match self {
            Error::NotDone(reason) => write!(f, "{NOT_DONE}{reason}"),
            Error::Unknown(reason) => {
                write!(
                    f,
                    "outcome unknown: {reason}; the command may have been applied, or may be \
                     applied later"
                )
            }
        }
    }
}

impl std::error::Error for Error {}
