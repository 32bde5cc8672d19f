//! Runs the demo; see `--help` for usage. The page's program is in `chapters`.

#[path = "../../entry.rs"]
mod entry;

use std::process::ExitCode;

fn main() -> ExitCode {
    entry::choose("ch11-small -- --help", |_| true);
    ch11_persistence_shutdown::cli::main(std::env::args_os())
}
