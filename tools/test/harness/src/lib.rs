//! Shared code for the tests and benchmarks of this repository.
//!
//! | job | use |
//! |---|---|
//! | say that a test needs a tool or a privilege | [`needs`] |
//! | run a server in the background | [`Process`] |
//! | type into a program and read its lines | [`Console`] |
//! | run a program to its end | [`output`], or [`run`] if it takes input or may fail |
//! | unpack recorded files | [`unpack`] |
//! | find an address for a server | [`free_address`], [`Ports`] |
//! | wait for a condition | [`poll`] |
//! | keep a crate's modules free of cycles | [`layers`] |
//! | run out of disk space | `SmallDisk`, with the feature `full` |
//!
//! Packages list this crate as a development dependency without a version, which `cargo package`
//! leaves out.
#![allow(clippy::missing_panics_doc, reason = "a panic is how a test fails")]

mod console;
pub mod layers;
pub mod needs;
pub mod poll;
mod ports;
mod process;
#[cfg(all(unix, feature = "full"))]
mod small_disk;

use std::time::Duration;

pub use console::{Console, run};
pub use ports::{Ports, free_address};
pub use process::{Process, output, signal, unpack};
#[cfg(all(unix, feature = "full"))]
pub use small_disk::SmallDisk;

/// How long a test waits for something that must happen. It is generous, so that tests do not fail
/// on a busy machine.
pub const TIMEOUT: Duration = Duration::from_secs(60);
