//! Copies the course's solution into a form that `src/day/engine.rs` can `include!`.

use std::path::PathBuf;
use std::{env, fs, io};

const SOLUTION: &str = include_str!("../../exercises/raft/stages/6/solution.rs");

fn main() -> io::Result<()> {
    // A change to the solution recompiles this script, which also runs it again.
    println!("cargo::rerun-if-changed=build.rs");
    // `include!` accepts neither inner doc comments nor inner attributes.
    let is_inner = |line: &str| line.starts_with("//!") || line.starts_with("#![");
    let lines: Vec<&str> = SOLUTION.lines().filter(|it| !is_inner(it)).collect();
    let folder = PathBuf::from(env::var_os("OUT_DIR").expect("cargo sets OUT_DIR"));
    fs::write(folder.join("solution.rs"), lines.join("\n"))
}
