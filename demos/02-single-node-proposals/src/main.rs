//! Prints the story of chapter 2.

#[path = "../../entry.rs"]
mod entry;

use std::process::ExitCode;

use ch01_single_node_cluster::cli;
use ch02_single_node_proposals::story;

fn main() -> ExitCode {
    entry::choose("ch02-small", str::is_empty);
    cli::main(
        env!("CARGO_PKG_NAME"),
        "Chapter 2: commands become log entries, and a state machine applies them.",
        story::tell,
    )
}
