//! The claims of chapter 15. `cargo exercise test 15c` checks them on your own crate.

#[allow(dead_code, unreachable_pub)]
#[path = "../src/main.rs"]
mod program;
// This lets the program say `crate::` as well as `super::`.
#[allow(unused_imports, clippy::wildcard_imports)]
use program::*;

// A call such as `service::…` leads to one of these files, which has its scenario.
#[path = "../../11-persistence-shutdown/tests/checks/data.rs"]
mod data;
#[path = "../../13-replicated-calculator/tests/checks/minority.rs"]
mod minority;
#[path = "../../14-key-value-store/tests/checks/store.rs"]
mod rules;
#[path = "../../13-replicated-calculator/tests/checks/service.rs"]
mod service;

#[path = "checks/client.rs"]
mod client;
#[path = "checks/put_and_range.rs"]
mod put_and_range;
#[path = "checks/previous.rs"]
mod sitting;
#[path = "checks/watching.rs"]
mod watching;

const PROGRAM: &str = env!("CARGO_BIN_EXE_small-etcd");
