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
//! [`claims`] has the claims that later chapters must keep. Those that need the program's own types
//! are in the folder `shared`, which the tests include. The folder `our-copy` has tests that a
//! reader's crate need not pass.
#![allow(clippy::missing_panics_doc, reason = "a panic is how a test fails")]

pub mod claims;
mod cluster;
mod engine;
mod failure;
pub mod processes;
mod promises;
mod recording;
mod storage;
pub mod watch;

pub use cluster::{Cluster, Probe, Subject};
pub use engine::RawNode;
pub use failure::{Result, claim, violation};
pub use raft_kernel::*;
pub use storage::MemoryStorage;
