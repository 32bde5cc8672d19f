//! The demo's options and exit codes.
//!
//! `cluster` also tests `raft-kv-gossip` on real members, which that crate's own tests do not have.

mod cluster;
mod program;

harness::the_demo_names_the_pages_program!();
