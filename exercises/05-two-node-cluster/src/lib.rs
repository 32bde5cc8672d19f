//! Exercises for chapter 5. `cargo exercise check 05` tells you where to begin.
//!
//! Each module but `stage` is a task. Its doc comment says what to do, and the tests in `tests/`
//! check your answer.

// The starter code has parameters and imports that are unused until you fill it in.
#![allow(unused_imports, unused_variables)]

pub mod client;
pub mod numbered;
pub mod prediction;
pub mod stage;
pub mod story;
pub mod verdict;

// An answer still compiles after the last step of its task has changed its imports to `super`.
use test_nodes::page::ch05::{Result, node};
