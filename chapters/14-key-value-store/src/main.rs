//! The small store as a node of a cluster, with a shell on standard input.

pub mod compaction;
mod shell;
pub mod store;

use std::io::{Write, stdout};
use std::path::PathBuf;
use std::process::ExitCode;

use clap::Parser;
use raft_node::Node;
use tracing_subscriber::filter::LevelFilter;

/// A replicated key-value store. Reads commands from standard input.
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
    let mut builder = Node::<store::Store>::open(options.directory).listen(options.listen);
    if let Some(member) = options.join {
        builder = builder.join(member);
    }
    let node = builder.start().await?;
    eprintln!("waiting for a leader");
    node.joined().await?;
    writeln!(stdout(), "node {} at {}", node.id(), node.address())?;
    shell::serve(&node).await?;
    node.stop().await;
    Ok(())
}
