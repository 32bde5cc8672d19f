//! Prints chapter 9's story in the terminal, or compares the two loops.

#[path = "../../entry.rs"]
mod entry;

use std::process::ExitCode;

fn main() -> ExitCode {
    entry::choose("ch09-small", |_| true);
    ch09_asynchronous_storage_writes::cli::main()
}
