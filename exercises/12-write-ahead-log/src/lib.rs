//! Exercises for chapter 12. `cargo exercise check 12` tells you where to begin.
//!
//! Each module except [`format`](mod@format) is a task. Its doc comment says what to do, and
//! `tests` checks its claims. Task 12.3 uses `format`.

// A starter has parameters that only the solution uses.
#![allow(unused_variables)]

pub mod chain;
pub mod format;
pub mod group_commit;
pub mod recovery;
pub mod segments;
