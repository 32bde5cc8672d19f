//! Demonstrates the store, or runs commands on a store in a file: see `--help`.

#[path = "../../entry.rs"]
mod entry;

use std::process::ExitCode;

fn main() -> ExitCode {
    // Both programs take a path, and would store their data there.
    entry::choose("small-store -- --help", |_| false);
    ch14_key_value_store::cli::main()
}
