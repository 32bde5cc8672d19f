//! Exercises for chapter 4. `cargo exercise check 04` tells you where to begin.
//!
//! Each module is a task. Its doc comment says what to do, and the tests in `tests/` check your
//! answer.

// The starter code has parameters and imports that are unused until you fill it in.
#![allow(
    unused_imports,
    unused_variables,
    clippy::needless_pass_by_value,
    clippy::unnecessary_wraps
)]

pub mod execute;
pub mod owner;
pub mod prediction;
pub mod window;

// An answer still compiles after the last step of its task has changed its imports to `super`.
use test_nodes::page::ch04::{Result, node, state};
