//! The claims of chapter 16. `cargo exercise test 16c` checks them on your own crate.

#[allow(dead_code, unreachable_pub)]
#[path = "../src/main.rs"]
mod program;
// This lets the program say `crate::` as well as `super::`.
#[allow(unused_imports, clippy::wildcard_imports)]
use program::*;

#[path = "checks/pings.rs"]
mod pings;
#[path = "checks/sitting.rs"]
mod sitting;
#[path = "checks/suspicion.rs"]
mod suspicion;

use lesson::processes::Program;

const PROGRAM: Program = Program(env!("CARGO_BIN_EXE_detector"));
