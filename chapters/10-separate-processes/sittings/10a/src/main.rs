//! A replicated sum, with one process for each node.

pub mod node;
pub mod peers;
pub mod server;
pub mod start;
pub mod state;
#[cfg(test)]
mod stories;
pub mod wire;

use std::process::ExitCode;

use clap::Parser;

/// A result. Most errors are only ever printed, so their type does not matter.
pub type Result<T, E = Box<dyn std::error::Error + Send + Sync>> = std::result::Result<T, E>;

/// Runs the command that the arguments name.
#[tokio::main]
pub async fn main() -> ExitCode {
    if let Err(error) = start::run(start::Start::parse()).await {
        eprintln!("error: {error}");
        return ExitCode::FAILURE;
    }
    ExitCode::SUCCESS
}
