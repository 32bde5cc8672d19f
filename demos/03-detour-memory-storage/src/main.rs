//! Prints the storage cases of chapter 3.

#[path = "../../entry.rs"]
mod entry;

use std::process::ExitCode;

fn main() -> ExitCode {
    entry::choose("ch03-small", str::is_empty);
    ch03_detour_memory_storage::cli::main()
}
