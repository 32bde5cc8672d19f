//! Runs a member, or a demonstration with three: see `--help`.

#[path = "../../entry.rs"]
mod entry;

use std::process::ExitCode;

// Use mimalloc to save memory: glibc's allocator keeps freed memory separately for each thread that
// applies commands.
#[global_allocator]
static ALLOCATOR: mimalloc::MiMalloc = mimalloc::MiMalloc;

#[tokio::main]
async fn main() -> ExitCode {
    // The demo stores data even without arguments, so it must keep that command.
    entry::choose("small-etcd -- --help", |first| {
        !matches!(first, "" | "help" | "restore")
    });
    ch15_etcd_clients::cli::main().await
}
