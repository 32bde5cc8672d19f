//! What nodes and clients say to each other.

use std::net::SocketAddr;

use raft_kernel::{Message, NodeId};
use serde::{Deserialize, Serialize};

/// What a node receives on a connection.
#[derive(Debug, Serialize, Deserialize)]
pub enum Frame {
    /// A message from the node that listens at this address. It has no response.
    Raft(SocketAddr, Message),
    /// A client's request. The node sends at most one [`Response`].
    Client(Request),
}

/// What a client can ask for.
#[derive(Clone, Copy, Debug, Serialize, Deserialize)]
pub enum Request {
    /// Describe this node.
    Status,
    /// Add a number to the sum.
    Add(u64),
    /// Make this node a voter.
    Join(Member),
}

/// A node's answer to a [`Request`].
#[derive(Clone, Debug, PartialEq, Eq, Serialize, Deserialize)]
pub enum Response {
    /// The request has taken effect, with this result.
    Done(String),
    /// The request had no effect, and repeating it will not help.
    Refused(String),
    /// The request had no effect, but may succeed later.
    Retry(String),
    /// The request had no effect. Send it to the leader, at this address.
    Redirect(SocketAddr),
}

/// A node, as its cluster knows it.
#[derive(Clone, Copy, Debug, PartialEq, Eq, Serialize, Deserialize)]
pub struct Member {
    /// The id that the engine uses.
    pub id: NodeId,
    /// Where the node listens.
    pub address: SocketAddr,
    /// A random number, chosen when the node starts without any data.
    pub incarnation: u64,
}
