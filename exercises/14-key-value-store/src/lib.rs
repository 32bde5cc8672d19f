//! Exercises for chapter 14. `cargo exercise check 14` tells you where to begin.
//!
//! Each module is a task. Its doc comment says what to do, and `tests` checks its claims.

// A starter has parameters, imports and functions that only the solution uses.
#![allow(dead_code, unused_imports, unused_variables)]
#![allow(clippy::needless_pass_by_value)]

pub mod compaction;
pub mod payment;
pub mod revisions;
pub mod revoke;
