//! Tests the program of a chapter, or a reader's copy of it, without changing a line of it.
//!
//! A program that sends too early, or forgets a sync, prints the same as a correct one. So a
//! chapter's `tests/lesson.rs` compiles the program against wrappers that watch what it does:
//!
//! | line in the test | what the test then sees |
//! |---|---|
//! | `extern crate lesson as raft_kernel;` | each `Ready`, and each write to the storage |
//! | `extern crate lesson_tokio as tokio;` | each message, when the node queues it |
//! | `extern crate lesson_std as std;` | which bytes and names would survive a power failure |
//!
//! [`Cluster`] plays the network, and checks every message against what its sender has stored.
//! Where the program has a simulation of its own, the engine records it and gives it bugs to find.
//! The claims themselves are in `tests/checks` of the chapter that introduces them.
#![allow(clippy::missing_panics_doc, reason = "a panic is how a test fails")]

mod cluster;
mod engine;
mod failure;
pub mod processes;
mod promises;
pub mod recording;
mod storage;
pub mod threads;
pub mod watch;

pub use cluster::{Cluster, Probe, Subject};
pub use engine::RawNode;
pub use failure::{Result, claim, covers, covers_all_before, given, skip, violation};
pub use raft_kernel::*;
pub use storage::MemoryStorage;
