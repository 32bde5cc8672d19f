//! Exercises for chapter 11. `cargo exercise check 11` tells you where to begin.
//!
//! Each module except [`disk`] is a task. Its doc comment says what to do, and `tests` checks its
//! claims. Task 11.2 uses `disk`.

// A starter has parameters that only the solution uses.
#![allow(unused_variables)]

pub mod disk;
pub mod prediction;
pub mod removal;
pub mod replace;
