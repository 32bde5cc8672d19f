//! An operator does random things to three real members with small disks, while clients write.
//!
//! Whatever the operator does:
//!
//! 1. There is never more than one writable cluster.
//! 2. Nothing that was acknowledged is lost, unless a restore discards it.
//! 3. A healthy majority serves.
//!
//! A round starts a new cluster, upgrades it, and performs every action at least once. Its seed
//! determines the actions, but not the timing of the processes. With an odd seed the members use
//! `--initial-cluster`, and with an even one `--discover`.
//!
//! | variable | meaning |
//! |---|---|
//! | `SEED` | the seed of the first round; each further round adds 1. The default is 1 |
//! | `DURATION` | start further rounds for this many seconds. The default is 0 |
//! | `PREVIOUS_RELEASE` | the binary to upgrade from, which `.ci/previous-release` builds |
#![cfg(target_os = "linux")]

mod actions;
#[path = "../common/mod.rs"]
mod common;
mod hosts;
mod ledger;

use std::env;
use std::path::PathBuf;
use std::time::Instant;

use actions::Operator;

fn number(variable: &str, default: u64) -> u64 {
    env::var(variable).map_or(default, |text| {
        text.parse()
            .unwrap_or_else(|_| panic!("{variable} must be a number, not `{text}`"))
    })
}

// The clients have a thread of their own, because some actions block.
#[tokio::test(flavor = "multi_thread", worker_threads = 1)]
#[ignore = "takes long; run it with --ignored"]
async fn no_action_of_an_operator_splits_or_stops_the_cluster_or_loses_a_write() {
    let previous = env::var_os("PREVIOUS_RELEASE").map(PathBuf::from);
    if previous.is_none() {
        harness::needs::skip_part("the upgrade", "PREVIOUS_RELEASE is not set");
    }
    let (start, duration) = (Instant::now(), number("DURATION", 0));
    for seed in number("SEED", 1).. {
        let Some(mut operator) = Operator::new(seed, previous.clone()) else {
            return;
        };
        operator.run().await;
        if start.elapsed().as_secs() >= duration {
            break;
        }
    }
}
