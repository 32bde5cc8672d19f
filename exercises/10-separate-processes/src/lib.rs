//! Exercises for chapter 10. `cargo exercise check 10` tells you where to begin.
//!
//! Each module is a task. Its doc comment says what to do, and `tests` checks its claims.

// A starter has parameters that only the solution uses.
#![allow(unused_variables)]

pub mod backoff;
pub mod decoder;
pub mod failover;
pub mod prediction;
