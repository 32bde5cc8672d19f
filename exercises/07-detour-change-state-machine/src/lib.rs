//! Exercises for chapter 7. `cargo exercise check 07` tells you where to begin.
//!
//! Each module is a task. Its doc comment says what to do, and the tests in `tests/` check your
//! answer.

// The starter code has parameters and imports that are unused until you fill it in.
#![allow(dead_code, unused_imports, unused_mut, unused_variables)]

pub mod lock;
pub mod sessions;
pub mod story;

// An answer still compiles after the last step of its task has changed its imports to `super`.
use test_nodes::page::ch07::{Result, state};
