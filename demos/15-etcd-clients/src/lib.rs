//! Chapter 15: the key-value store behind etcd's API.
//!
//! The server that the chapter builds is in `chapters`. The complete server is the crate
//! [`raft_kv_server`]. This crate re-exports it, and runs it without TLS and gossip.

pub mod cli;
pub mod demo;
mod reexports;

pub use reexports::*;

// It only selects features, so cargo would call it unused.
use same_features as _;
