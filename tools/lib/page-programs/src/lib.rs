//! The programs of chapters 10 to 12 as a library, for their exercises.
//!
//! A chapter's package has only a program, which other crates cannot import.

#![allow(clippy::missing_panics_doc, reason = "from `tokio::main`")]

// A node prints nothing if `cfg!(test)` holds. Its lines come from another thread, and could land
// in the middle of the test results that `cargo exercise` reads.
macro_rules! cfg {
    (test) => {
        true
    };
    ($($condition:tt)*) => {
        std::cfg!($($condition)*)
    };
}

#[path = "../../../../chapters/10-separate-processes/src/main.rs"]
pub mod ch10;
#[path = "../../../../chapters/11-persistence-shutdown/src/main.rs"]
pub mod ch11;
#[path = "../../../../chapters/12-write-ahead-log/src/main.rs"]
pub mod ch12;
