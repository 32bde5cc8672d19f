//! Runs chapter 8's simulation and prints it.

#[path = "../../entry.rs"]
mod entry;

use std::process::ExitCode;

use ch08_running_cluster::cli;

fn main() -> ExitCode {
    entry::choose("ch08-small", |_| true);
    cli::main()
}
