//! Exercises for chapter 13. `cargo exercise check 13` tells you where to begin.
//!
//! Each module is a task. Its doc comment says what to do, and `tests` checks its claims.

// A starter has parameters, imports and functions that only the solution uses.
#![allow(dead_code, unused_imports, unused_variables)]

pub mod raffle;
pub mod rate_limit;
pub mod retries;
