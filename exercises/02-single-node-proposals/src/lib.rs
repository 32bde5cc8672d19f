//! Exercises for chapter 2. `cargo exercise check 02` tells you where to begin.
//!
//! Each module is a task. Its doc comment says what to do, and the tests in `tests/` check your
//! answer.

// The starter code has parameters that are unused until you fill it in.
#![allow(unused_variables)]

pub mod bank;
pub mod prediction;
pub mod waiting;

// An answer may use this crate, but no starter does.
use test_nodes as _;
