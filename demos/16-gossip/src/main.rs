//! Runs a member that gossips, or a command for operators: see `--help`.

#[path = "../../entry.rs"]
mod entry;

#[tokio::main]
async fn main() -> std::process::ExitCode {
    // The demo stores data even without arguments, so it must keep that command.
    entry::choose("detector -- --help", |first| {
        matches!(
            first,
            "none" | "crash" | "partition" | "measure" | "weekend"
        )
    });
    ch16_gossip::cli::main().await
}
