//! The claims of sitting 16b. `cargo exercise test 16b` checks them on your own crate.

#[allow(dead_code, unreachable_pub)]
#[path = "../src/main.rs"]
mod program;
// This lets the program say `crate::` as well as `super::`.
#[allow(unused_imports, clippy::wildcard_imports)]
use program::*;

#[path = "../../../tests/checks/pings.rs"]
mod pings;
#[path = "../../../tests/checks/suspicion.rs"]
mod suspicion;

use lesson::processes::Program;

const PROGRAM: Program = Program(env!("CARGO_BIN_EXE_ch16b-detector"));
