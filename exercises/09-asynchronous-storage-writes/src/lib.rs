//! Exercises for chapter 9. `cargo exercise check 09` tells you where to begin.
//!
//! Each module is a task. Its doc comment says what to do, and `tests` checks its claims.

// A starter has parameters and imports that only the solution uses.
#![allow(unused_imports, unused_mut, unused_variables)]

pub mod prediction;
pub mod story;
pub mod syncing;

// An answer still compiles after the last step of its task has changed its imports to `super`.
use test_nodes::page::ch09::{Result, node};
