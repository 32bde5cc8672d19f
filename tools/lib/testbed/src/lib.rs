//! Runs the program of chapter 11 as a cluster of processes, and sees only what an operator sees:
//! the command line, exit codes and signals.
//!
//! [`build`] compiles a crate. A [`Program`] starts its processes, of which none outlives ours.
//! A [`Call`] is one command of a client, and a [`Cluster`] has the nodes. Neither waits for an
//! answer: their owner polls them in one loop, such as [`wait()`].

mod build;
mod cluster;
mod error;
mod group;
mod program;
mod status;
mod wait;

pub use build::build;
pub use cluster::{Cluster, Node, State};
pub use error::Error;
pub use program::{Call, Outcome, Program, reason};
pub use status::{Status, number_after};
pub use wait::wait;
