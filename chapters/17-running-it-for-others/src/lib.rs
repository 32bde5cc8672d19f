//! Chapter 17: running the store for others.
//!
//! The chapter is about operating the program of the crate [`raft_kv`], which this crate re-exports.

pub use raft_kv::{backup, cli, tls};

/// What a member tells its operator.
pub mod observe {
    pub use raft_kv::logs;
}

// It only selects features, so cargo would call it unused.
use same_features as _;
