//! The small store as a node of a cluster, with a shell on standard input.

pub mod compaction;
pub mod convert;
pub mod keyboard;
pub mod kv;
pub mod operations;
pub mod requests;
mod shell;
pub mod store;
pub mod watch;
pub mod watches;

#[allow(missing_docs, clippy::pedantic, reason = "generated code")]
pub mod proto {
    tonic::include_proto!("etcdserverpb");
}

use std::io::{Write, stdout};
use std::path::PathBuf;
use std::process::ExitCode;

use clap::Parser;
use proto::kv_server::KvServer;
use proto::watch_server::WatchServer;
use raft_node::Node;
use tonic::transport::{Server, server::TcpIncoming};
use tracing_subscriber::filter::LevelFilter;

/// A replicated key-value store for etcd's clients.
#[derive(Parser)]
#[command(arg_required_else_help = true, after_help = shell::HELP)]
struct Options {
    /// Where the node keeps its log and its snapshots
    directory: PathBuf,
    /// The address for other nodes; port 0 picks a free one
    #[arg(long, default_value = "127.0.0.1:0")]
    listen: String,
    /// The `--listen` address of a node whose cluster this one joins
    #[arg(long)]
    join: Option<String>,
    /// The address for clients
    #[arg(long, default_value = "127.0.0.1:2379")]
    clients: std::net::SocketAddr,
    #[command(flatten)]
    keyboard: keyboard::Keyboard,
}

#[tokio::main]
async fn main() -> ExitCode {
    let logger = tracing_subscriber::fmt().with_max_level(LevelFilter::WARN);
    logger.with_writer(std::io::stderr).init();
    if let Err(error) = run(Options::parse()).await {
        eprintln!("error: {error}");
        return ExitCode::FAILURE;
    }
    ExitCode::SUCCESS
}

async fn run(options: Options) -> shell::Result<()> {
    let clients = TcpIncoming::bind(options.clients)
        .map_err(|error| format!("cannot listen for clients at {}: {error}", options.clients))?;
    let address = clients.local_addr()?;
    let mut builder = Node::<store::Store>::open(options.directory).listen(options.listen);
    if let Some(member) = options.join {
        builder = builder.join(member);
    }
    let node = builder.start().await?;
    let server = Server::builder()
        .add_service(KvServer::new(kv::KvService(node.clone())))
        .add_service(WatchServer::new(watches::WatchService(node.clone())))
        .serve_with_incoming(clients.with_nodelay(Some(true)));
    tokio::spawn(server);
    eprintln!("waiting for a leader");
    node.joined().await?;
    writeln!(stdout(), "node {} at {}", node.id(), node.address())?;
    writeln!(stdout(), "clients at {address}")?;
    let member = node.clone();
    let announce = async |term| eprintln!("leading in term {term}");
    tokio::spawn(async move { member.while_leader(announce).await });
    options.keyboard.serve(&node).await?;
    node.stop().await;
    Ok(())
}
