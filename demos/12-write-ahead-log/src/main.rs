//! Runs the demo; see `--help` for usage. The page's program is in `chapters`.

#[path = "../../entry.rs"]
mod entry;

use std::process::ExitCode;

fn main() -> ExitCode {
    entry::choose("ch12-small -- --help", |_| true);
    ch12_write_ahead_log::cli::main(std::env::args_os())
}
