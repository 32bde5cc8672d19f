//! Prints chapter 7's story in the terminal.

#[path = "../../entry.rs"]
mod entry;

use std::process::ExitCode;

use ch06_two_node_snapshot::cli;
use ch07_detour_change_state_machine::story;

fn main() -> ExitCode {
    entry::choose("ch07-small", |_| true);
    cli::main(
        env!("CARGO_PKG_NAME"),
        "Chapter 7: a different state machine, and independent log compaction.",
        story::tell,
        story::tell_threads,
    )
}
