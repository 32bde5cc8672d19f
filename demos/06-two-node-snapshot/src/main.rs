//! Prints chapter 6's story in the terminal.

#[path = "../../entry.rs"]
mod entry;

use std::process::ExitCode;

use ch06_two_node_snapshot::{cli, story};

fn main() -> ExitCode {
    entry::choose("ch06-small", |_| true);
    cli::main(
        env!("CARGO_PKG_NAME"),
        "Chapter 6: a snapshot replaces the beginning of the log.",
        story::tell,
        story::tell_threads,
    )
}
