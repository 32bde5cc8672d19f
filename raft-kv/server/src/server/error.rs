//! Why a member does not start.

use std::io;

use raft_node::StartErrorKind;

use super::directory::DirectoryError;

/// Why a member does not start. The text includes the remedy.
#[derive(Debug, thiserror::Error)]
#[non_exhaustive]
pub enum StartError {
    /// A client or metrics port cannot be opened.
    #[error("cannot listen for {users} at {address}: {error}. Choose another address with {flag}")]
    #[non_exhaustive]
    Listen {
        /// `clients` or `metrics`.
        users: &'static str,
        /// The flag that sets the address.
        flag: &'static str,
        /// The address, as `HOST:PORT`.
        address: String,
        /// The cause.
        error: io::Error,
    },
    /// The operating system has refused a thread or a socket.
    #[error("cannot start: {0}")]
    System(#[from] io::Error),
    /// The data directory cannot be used.
    #[error(transparent)]
    Directory(#[from] DirectoryError),
    /// The node does not start.
    #[error("{0}{remedy}", remedy = remedy(.0.kind()))]
    Node(#[from] raft_node::StartError),
    /// The node has stopped before the cluster accepted it.
    #[error(transparent)]
    Join(#[from] raft_node::Error),
    /// The node has stopped while it replayed its log.
    #[error("{}", .0.message())]
    Replay(#[from] tonic::Status),
    /// The log lacks entries that the member has acknowledged. Do not restart it with this data.
    #[error("the member has stopped: {0}")]
    LostEntries(raft_node::StopReason),
}

fn remedy(kind: StartErrorKind) -> &'static str {
    match kind {
        StartErrorKind::Listen => {
            ". Choose another address for the members with --listen-peer-urls"
        }
        StartErrorKind::ClusterExists => ": start it with --initial-cluster-state existing",
        StartErrorKind::NotAdmitted => {
            ". If this member should be in that cluster, run `etcdctl member add` and use \
             --initial-cluster-state existing, or start it with --join. Otherwise, correct its list \
             of peers"
        }
        _ => "",
    }
}
