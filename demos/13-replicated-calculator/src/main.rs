//! Runs one node, or a demonstration with three; see `--help` for usage.

#[path = "../../entry.rs"]
mod entry;

use std::process::ExitCode;

#[tokio::main]
async fn main() -> ExitCode {
    entry::choose("ch13-small -- --help", |_| true);
    ch13_replicated_calculator::cli::main().await
}
