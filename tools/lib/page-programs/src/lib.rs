//! The programs of chapters 10 to 12 as a library, for exercises and diagrams.
//!
//! A chapter's package has only a program, which other crates cannot import.

#![allow(clippy::missing_panics_doc, reason = "from `tokio::main`")]

#[path = "../../../../chapters/10-separate-processes/src/main.rs"]
pub mod ch10;
#[path = "../../../../chapters/11-persistence-shutdown/src/main.rs"]
pub mod ch11;
#[path = "../../../../chapters/12-write-ahead-log/src/main.rs"]
pub mod ch12;
