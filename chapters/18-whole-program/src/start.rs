//! The ways to start a node.

use std::net::SocketAddr;
use std::path::PathBuf;
use std::time::Duration;

use raft_kernel::{NodeId, Storage};

use super::client::{self, Outcome};
use super::disk::Disk;
use super::node::Node;
use super::protocol::{ClusterId, Member, Request};
use super::system::{self, TcpListener};
use super::{Result, report, server};

const REFUSED: &str = "The cluster has refused this node, so delete its directory.";
const IN_DOUBT: &str = "Keep this node's directory: an earlier request may have got through. \
    To ask again, use `restart --via` with the address of its cluster's leader.";
const KEEP: &str = "Keep this node's directory: it has been a member.";
const TIMED_OUT: &str = "Keep this node's directory, and ask again with `restart --via`.";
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
        /// Ask the member at this address to admit the node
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
            join(None, member, via, REFUSED).await?;
            server::run(Node::new(disk)?, listener).await
        }
        Start::Restart { directory, via } => {
            let disk = Disk::open(&directory)?;
            let (_, listener) = listen(disk.member.id, disk.member.address).await?;
            let was_admitted = disk.storage.last_index()? > 0;
            match via {
                Some(via) if was_admitted => return rejoin(disk, listener, via).await,
                Some(via) => join(None, disk.member, via, IN_DOUBT).await?,
                None if was_admitted => {}
                None if disk.member.id == 1 => return Err(NOT_FOUNDED.into()),
                None => return Err(NOT_ADMITTED.into()),
            }
            server::run(Node::new(disk)?, listener).await
        }
    }
}

/// Opens a node's port. Returns the listener, and the identity that a new node there would have.
async fn listen(id: NodeId, address: SocketAddr) -> Result<(Member, TcpListener)> {
    let bound = system::bind(address).await;
    let (address, listener) = bound.map_err(|why| format!("cannot listen on {address}: {why}"))?;
    let process = std::process::id();
    let line = format!("node {id} listens on {address}, in process {process}");
    report::print(&line);
    let member = Member {
        id,
        address,
        incarnation: system::random(),
    };
    Ok((member, listener))
}

/// Asks to be admitted. This request can be repeated even after an unknown outcome.
/// `advice` is for a refusal of the first attempt.
async fn join(
    cluster: Option<ClusterId>,
    member: Member,
    via: SocketAddr,
    mut advice: &str,
) -> Result<()> {
    loop {
        match client::try_ask(cluster, via, Request::Join(member)).await {
            Ok(Outcome::Done(result)) => {
                report::print(&format!("joined: {result}"));
                return Ok(());
            }
            Ok(Outcome::Failed(why)) => return Err(format!("cannot join: {why}\n{advice}").into()),
            Ok(Outcome::Unknown) => {
                report::print(&format!("no answer through {via}; retrying"));
                // A later refusal may come from a member that has not heard of the admission yet.
                advice = IN_DOUBT;
            }
            Err(why) => return Err(format!("cannot join: {why}\n{TIMED_OUT}").into()),
        }
        tokio::time::sleep(Duration::from_secs(1)).await;
    }
}

/// Runs a node that has been a member, and meanwhile asks to be admitted again.
async fn rejoin(disk: Disk, listener: TcpListener, via: SocketAddr) -> Result<()> {
    let member = disk.member;
    let mut node = Node::new(disk)?;
    // The replay tells the node which cluster it belongs to.
    node.settle()?;
    let cluster = node.cluster();
    tokio::spawn(async move {
        // A failure does not stop the node, which may still be a member.
        if let Err(error) = join(cluster, member, via, KEEP).await {
            eprintln!("{error}\nThe node keeps running. Stop it before you try again.");
        }
    });
    server::run(node, listener).await
}
