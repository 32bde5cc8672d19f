//! The ways to start a node.

use std::net::SocketAddr;

use raft_kernel::NodeId;
use tokio::net::TcpListener;

use super::node::{Addresses, Node};
use super::{Result, server};

/// The commands that run a node.
#[derive(clap::Parser)]
pub enum Start {
    /// Run node ID of a cluster whose addresses are fixed
    Node {
        /// Which node this is, counted from 1
        id: NodeId,
        /// Where the nodes listen
        #[arg(default_values = ["127.0.0.1:4001", "127.0.0.1:4002", "127.0.0.1:4003"])]
        addresses: Vec<SocketAddr>,
    },
}

/// Starts a node, and runs it until it fails.
pub async fn run(start: Start) -> Result<()> {
    let Start::Node { id, addresses } = start;
    let voters: Vec<NodeId> = (1..).take(addresses.len()).collect();
    let addresses: Addresses = (1..).zip(addresses).collect();
    let own = addresses.get(&id).ok_or("this id has no address")?;
    let listener = TcpListener::bind(own).await;
    let listener = listener.map_err(|error| format!("cannot listen on {own}: {error}"))?;
    let mut node = Node::new(id, addresses)?;
    node.bootstrap(&voters)?;
    server::run(node, listener).await
}
