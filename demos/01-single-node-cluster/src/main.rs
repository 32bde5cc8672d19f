//! Prints the story of chapter 1.

#[path = "../../entry.rs"]
mod entry;

use std::process::ExitCode;

use ch01_single_node_cluster::{cli, story};

fn main() -> ExitCode {
    entry::choose("ch01-small", str::is_empty);
    cli::main(
        env!("CARGO_PKG_NAME"),
        "Chapter 1: a single node elects itself leader.",
        story::tell,
    )
}
