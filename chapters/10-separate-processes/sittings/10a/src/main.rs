//! A replicated sum, with one process for each node.

pub mod connections;
pub mod node;
pub mod peers;
pub mod report;
pub mod server;
pub mod start;
pub mod state;
pub mod wire;

/// A result. Most errors are only ever printed, so their type does not matter.
pub type Result<T, E = Box<dyn std::error::Error + Send + Sync>> = std::result::Result<T, E>;

/// Runs the program.
#[tokio::main]
pub async fn main() -> Result<()> {
    start::run(clap::Parser::parse()).await
}
