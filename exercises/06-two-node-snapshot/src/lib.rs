//! Exercises for chapter 6. `cargo exercise check 06` tells you where to begin.
//!
//! Each module is a task. Its doc comment says what to do, and the tests in `tests/` check your
//! answer.

// The starter code has parameters and imports that are unused until you fill it in.
#![allow(
    unused_imports,
    unused_mut,
    unused_variables,
    clippy::unnecessary_wraps
)]

pub mod cut;
pub mod prediction;
pub mod story;
