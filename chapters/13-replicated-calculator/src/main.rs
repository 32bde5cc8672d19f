//! A node of the replicated calculator.

pub mod calculator;
mod routes;
#[cfg(test)]
mod tests;

use std::error::Error;
use std::path::PathBuf;
use std::process::ExitCode;

use clap::Parser;
use raft_node::Node;
use tokio::net::TcpListener;
use tracing_subscriber::filter::LevelFilter;

/// A replicated calculator with an HTTP interface.
#[derive(Parser)]
#[command(arg_required_else_help = true)]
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
    #[arg(long, default_value = "127.0.0.1:8001")]
    http: String,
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

async fn run(options: Options) -> Result<(), Box<dyn Error>> {
    let clients = TcpListener::bind(&options.http)
        .await
        .map_err(|error| format!("cannot listen at {}: {error}", options.http))?;
    let mut builder = Node::open(options.directory).listen(options.listen);
    if let Some(member) = options.join {
        builder = builder.join(member);
    }
    let node = builder.start().await?;
    let address = clients.local_addr()?;
    tokio::spawn(axum::serve(clients, routes::routes(node.clone())).into_future());
    eprintln!("waiting for a leader");
    node.joined().await?;
    println!("node {} at {}", node.id(), node.address());
    println!("clients at http://{address}");
    Err(node.stopped_because().await.into())
}
