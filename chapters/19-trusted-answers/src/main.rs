//! A replicated sum, with one process for each node.

pub mod cli;
pub mod client;
pub mod connections;
pub mod contents;
pub mod directory;
pub mod disk;
pub mod format;
pub mod inspect;
pub mod label;
pub mod log;
pub mod membership;
pub mod node;
pub mod peers;
pub mod protocol;
pub mod reads;
pub mod record;
pub mod report;
pub mod server;
pub mod sessions;
#[cfg(test)]
pub mod sim;
pub mod start;
pub mod state;
#[cfg(not(test))]
pub mod system;
pub mod wire;

use std::process::ExitCode;

#[cfg(test)]
use sim::system;

/// A result. Most errors are only ever printed, so their type does not matter.
pub type Result<T, E = Box<dyn std::error::Error + Send + Sync>> = std::result::Result<T, E>;

/// Runs the program.
#[tokio::main]
pub async fn main() -> ExitCode {
    cli::run().await.unwrap_or_else(|error| {
        eprintln!("error: {error}");
        ExitCode::FAILURE
    })
}
