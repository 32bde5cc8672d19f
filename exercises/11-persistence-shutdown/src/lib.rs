//! Exercises for chapter 11. `cargo exercise check 11` tells you where to begin.
//!
//! Each module except [`disk`] is a task. Its doc comment says what to do, and `tests` checks its
//! claims. The second task uses `disk`.

// A starter has parameters that only the solution uses.
#![allow(unused_variables)]

pub mod disk;
pub mod log; // The book no longer uses this task.
pub mod prediction;
pub mod removal;
pub mod replace;
