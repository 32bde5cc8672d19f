//! Exercises for chapter 8. `cargo exercise check 08` tells you where to begin.
//!
//! Each module except `cluster` is a task. Its doc comment says what to do, and the tests in
//! `tests/` check your answer.

// The starter code has parameters and imports that are unused until you fill it in.
#![allow(
    unused_imports,
    unused_mut,
    unused_variables,
    clippy::unnecessary_wraps
)]

pub mod cluster;
pub mod prediction;
pub mod story;
pub mod two_leaders; // The book no longer uses this task.
pub mod votes;
