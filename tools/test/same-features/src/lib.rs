//! Lets the tests of chapters 13 to 17 share their compiled dependencies. This crate has no code.
//!
//! Cargo enables only the features that the selected packages need. If two chapters need different
//! features of a library, cargo compiles that library twice, and also every crate that depends on
//! it. So this crate's `Cargo.toml` enables all of these features, and the chapters depend on it.
//! The technique is known as a "workspace hack", and `cargo-hakari` documents it.
//!
//! `raft-kernel` and `raft-node` do not depend on this crate, so their users get no extra features.

// Otherwise, cargo warns that these are unused.
use {num_traits as _, rand as _, thiserror as _, tokio as _, tracing_subscriber as _};
