//! Discovery and repair on real members. The tests of `raft-kv-gossip` only simulate them.

mod cluster;
mod program;
#[path = "../../examples/repair/store.rs"]
mod store;
