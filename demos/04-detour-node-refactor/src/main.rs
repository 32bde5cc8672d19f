//! Prints the story of chapter 4.

#[path = "../../entry.rs"]
mod entry;

use std::process::ExitCode;

use ch01_single_node_cluster::cli;
use ch04_detour_node_refactor::story;

fn main() -> ExitCode {
    entry::choose("ch04-small", str::is_empty);
    cli::main(
        env!("CARGO_PKG_NAME"),
        "Chapter 4: the program of chapter 2, refactored into one type.",
        story::tell,
    )
}
