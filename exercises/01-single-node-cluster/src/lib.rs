//! Exercises for chapter 1. `cargo exercise check 01` tells you where to begin.
//!
//! Each module is a task. Its doc comment says what to do, and the tests in `tests/` check your
//! answer.

// The starter code has parameters and imports that are unused until you fill it in.
#![allow(unused_imports, unused_variables, clippy::unnecessary_wraps)]

pub mod prediction;
pub mod ready_loop;
pub mod restart;
