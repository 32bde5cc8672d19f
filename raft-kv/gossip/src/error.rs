//! Why gossip does not start, or a command fails.

use std::io;
use std::net::SocketAddr;
use std::path::PathBuf;

use raft_node::store::StoreError;

use crate::source::MAX_ADDRESSES;
use crate::wire::MIN_KEY;

/// Why gossip does not start, or a command fails. The text includes the remedy.
#[derive(Debug, thiserror::Error)]
#[non_exhaustive]
#[expect(missing_docs, reason = "each text says what its variant means")]
pub enum Error {
    #[error("cannot read {0}: {1}")]
    Unreadable(PathBuf, io::Error),
    #[error("{0} is larger than 1 MiB")]
    TooLarge(PathBuf),
    #[error("the gossip key in {0} is too short: it needs at least {MIN_KEY} random bytes")]
    ShortKey(PathBuf),
    /// A line of this file is not an address. The text says which, and why.
    #[error("{0}, {1}")]
    InvalidHost(PathBuf, String),
    #[error("cannot resolve {0}: {1}")]
    Unresolved(String, io::Error),
    #[error("--discover names more than {MAX_ADDRESSES} addresses")]
    TooManyAddresses,
    #[error("cannot listen for gossip at {0}: {1}. Choose another peer address")]
    Listen(String, io::Error),
    #[error("cannot use {0}: {1}")]
    Directory(PathBuf, io::Error),
    #[error(transparent)]
    Store(#[from] StoreError),
    #[error("--discover found two different clusters, at {} and at {}. List only one of them", .0.join(", "), .1.join(", "))]
    TwoClusters(Vec<String>, Vec<String>),
    #[error("no node is listed")]
    NoNodes,
    #[error(
        "{0} does not answer. Check that it is the peer address of a running node, that UDP is allowed, \
             and that --gossip-key-file is an exact copy of that node's"
    )]
    Silent(SocketAddr),
    #[error("{0} already belongs to a cluster")]
    HasCluster(SocketAddr),
    #[error("{0} has not found a cluster yet. To create a new one, run `init`")]
    NoCluster(SocketAddr),
    #[error("{0} has not confirmed the new cluster. Check its log")]
    Unconfirmed(SocketAddr),
}
