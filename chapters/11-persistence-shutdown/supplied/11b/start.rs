//! The ways to start a node.

use std::net::SocketAddr;
use std::path::PathBuf;
use std::time::Duration;

use raft_kernel::{NodeId, Storage};
use tokio::net::TcpListener;

use super::client::{self, Outcome};
use super::disk::Disk;
use super::node::Node;
use super::protocol::{Member, Request};
use super::{Result, report, server};

const NOT_FOUNDED: &str = "this node has never stored an entry; delete its directory";
const NOT_ADMITTED: &str = "this node may never have been admitted; pass --via to ask again";

/// The commands that run a node.
#[derive(clap::Subcommand)]
pub enum Start {
    /// Create a cluster, and run its node 1
    Bootstrap {
        /// Where to listen, such as 127.0.0.1:4001
        address: SocketAddr,
        /// A directory for the node's data, which must not exist yet
        directory: PathBuf,
    },
    /// Run a new node, and add it to a cluster
    Join {
        /// Where to listen, such as 127.0.0.1:4002
        address: SocketAddr,
        /// A directory for the node's data, which must not exist yet
        directory: PathBuf,
        /// An id that this cluster has never used
        #[arg(long, value_parser = clap::value_parser!(u64).range(1..))]
        id: NodeId,
        /// The address of any member
        #[arg(long)]
        via: SocketAddr,
    },
    /// Run a node again, with the id and the address that it has stored
    Restart {
        /// The node's directory
        directory: PathBuf,
        /// If `join` did not finish, ask the member at this address to admit the node
        #[arg(long)]
        via: Option<SocketAddr>,
    },
}

/// Starts a node, and runs it until it fails.
pub async fn run(start: Start) -> Result<()> {
    match start {
        Start::Bootstrap { address, directory } => {
            let (member, listener) = listen(1, address).await?;
            let mut node = Node::new(Disk::create(&directory, member)?)?;
            node.bootstrap()?;
            server::run(node, listener).await
        }
        Start::Join {
            address,
            directory,
            id,
            via,
        } => {
            let (member, listener) = listen(id, address).await?;
            // Store the incarnation before the cluster learns it.
            let disk = Disk::create(&directory, member)?;
            join(member, via).await?;
            server::run(Node::new(disk)?, listener).await
        }
        Start::Restart { directory, via } => {
            let disk = Disk::open(&directory)?;
            let (_, listener) = listen(disk.member.id, disk.member.address).await?;
            // A node whose id was refused has a directory too, and must never vote under that id.
            if disk.storage.last_index()? == 0 {
                match via {
                    Some(via) => join(disk.member, via).await?,
                    None if disk.member.id == 1 => return Err(NOT_FOUNDED.into()),
                    None => return Err(NOT_ADMITTED.into()),
                }
            }
            server::run(Node::new(disk)?, listener).await
        }
    }
}

/// Opens a node's port. Returns the listener, and the identity that a new node there would have.
async fn listen(id: NodeId, address: SocketAddr) -> Result<(Member, TcpListener)> {
    let listener = TcpListener::bind(address).await;
    let listener = listener.map_err(|error| format!("cannot listen on {address}: {error}"))?;
    // If the port was 0, the system has chosen one.
    let address = listener.local_addr()?;
    let process = std::process::id();
    let line = format!("node {id} listens on {address}, in process {process}");
    report::print(&line);
    let member = Member {
        id,
        address,
        incarnation: rand::random(),
    };
    Ok((member, listener))
}

/// Asks to be admitted. This request can be repeated even after an unknown outcome.
async fn join(member: Member, via: SocketAddr) -> Result<()> {
    loop {
        match client::ask(via, Request::Join(member)).await {
            Outcome::Done(result) => {
                report::print(&format!("joined: {result}"));
                return Ok(());
            }
            Outcome::Failed(why) => return Err(format!("cannot join: {why}").into()),
            Outcome::Unknown => report::print(&format!("no answer through {via}; retrying")),
        }
        tokio::time::sleep(Duration::from_secs(1)).await;
    }
}
