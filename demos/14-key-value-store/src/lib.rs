//! Chapter 14: a key-value store with revisions, ranges and transactions.
//!
//! [`small`] is the store that the exercises use: the chapter's, but with tuple variants and without
//! compaction. The complete store is the crate [`raft_kv_store`]. This crate re-exports it, and
//! [`cli`] is a shell for it.

pub mod cli;
mod reexports;
mod shell;
pub mod small;

pub use reexports::*;

// It only selects features, so cargo would call it unused.
use same_features as _;
