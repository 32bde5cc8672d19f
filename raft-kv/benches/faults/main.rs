//! Runs three members with TLS under load, injects faults, and records their metrics. Needs Linux.
//!
//! ```text
//! cargo bench -p raft-kv --bench faults -- incidents      needs strace
//! cargo bench -p raft-kv --bench faults -- soak [MINUTES]
//! ```

mod incidents;
mod load;
mod soak;
#[allow(dead_code, reason = "the tests use the rest")]
#[path = "../../tests/claims/support.rs"]
mod support;

use std::process::ExitCode;

const COMMAND: &str = concat!(
    "cargo bench -p ",
    env!("CARGO_PKG_NAME"),
    " --bench faults --"
);

/// The number of bytes in a MiB.
const MIB: f64 = 1_048_576.0;

#[tokio::main(flavor = "current_thread")]
async fn main() -> ExitCode {
    let mut words = std::env::args().skip(1).filter(|word| word != "--bench");
    match (
        words.next().as_deref(),
        words.next().map(|word| word.parse()),
    ) {
        (None | Some("incidents"), None) => incidents::run().await,
        (Some("soak"), None) => soak::run(60).await,
        (Some("soak"), Some(Ok(minutes @ 3..))) => soak::run(minutes).await,
        _ => {
            eprintln!("usage: {COMMAND} incidents | soak [MINUTES, at least 3]");
            return ExitCode::from(2);
        }
    }
    ExitCode::SUCCESS
}
