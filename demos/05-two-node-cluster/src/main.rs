//! Prints the story of chapter 5.

#[path = "../../entry.rs"]
mod entry;

use std::process::ExitCode;

use ch01_single_node_cluster::cli;
use ch05_two_node_cluster::story;

fn main() -> ExitCode {
    entry::choose("ch05-small", |_| true);
    cli::main(
        env!("CARGO_PKG_NAME"),
        "Chapter 5: a second node joins the cluster, and the nodes exchange messages.",
        story::tell,
    )
}
