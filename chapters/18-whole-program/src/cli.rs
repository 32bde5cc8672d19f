//! The command line.

use std::net::SocketAddr;
use std::path::PathBuf;
use std::process::ExitCode;

use clap::Parser;

use super::client::{self, Outcome};
use super::protocol::Request;
use super::{Result, inspect, start};

/// A replicated sum. Exit codes: 0 done, 1 failed, 2 wrong arguments, 3 outcome unknown.
#[derive(Parser)]
#[command(after_help = "`cargo test` runs this program in a simulation, with power failures.")]
enum Command {
    #[command(flatten)]
    Start(start::Start),
    /// Add NUMBER to the sum, through the node at ADDRESS
    Propose { address: SocketAddr, number: u64 },
    /// Show what the node at ADDRESS knows
    Status { address: SocketAddr },
    /// Take the node ID out of the cluster, through the node at ADDRESS
    Remove { address: SocketAddr, id: u64 },
    /// List the records in the DIRECTORY of a stopped node
    Inspect { directory: PathBuf },
}

/// Runs a node, or sends one request and prints its outcome.
pub async fn run() -> Result<ExitCode> {
    let (address, request) = match Command::parse() {
        Command::Start(start) => return start::run(start).await.map(|()| ExitCode::SUCCESS),
        Command::Inspect { directory } => {
            return inspect::run(&directory).map(|()| ExitCode::SUCCESS);
        }
        Command::Propose { address, number } => (address, Request::Add(number)),
        Command::Status { address } => (address, Request::Status),
        Command::Remove { address, id } => (address, Request::Remove(id)),
    };
    match client::ask(address, request).await {
        Outcome::Done(result) => println!("{result}"),
        Outcome::Failed(why) => return Err(why.into()),
        Outcome::Unknown => {
            eprintln!("no answer: the request may or may not take effect");
            return Ok(ExitCode::from(3));
        }
    }
    Ok(ExitCode::SUCCESS)
}
