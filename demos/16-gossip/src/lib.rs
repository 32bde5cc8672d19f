//! Chapter 16: a small failure detector, and a store that replaces its failed voters.
//!
//! The detector of the small program in `chapters`, which `--bin detector` runs:
//!
//! | module | purpose |
//! |---|---|
//! | [`rumour`] | what nodes tell each other |
//! | [`detector`] | pings, indirect pings and suspicion |
//! | [`network`] | many detectors in virtual time |
//!
//! The complete gossip is the crate [`raft_kv_gossip`]. This crate re-exports it, and [`store`] and
//! [`cli`] add it to chapter 15's server.

#[path = "../../../chapters/16-gossip/src/detector.rs"]
pub mod detector;
#[path = "../../../chapters/16-gossip/src/network.rs"]
pub mod network;
#[path = "../../../chapters/16-gossip/src/rumour.rs"]
pub mod rumour;

#[cfg(feature = "store")]
pub mod cli;
#[cfg(feature = "store")]
mod demo;
#[cfg(feature = "store")]
mod reexports;
#[cfg(feature = "store")]
pub mod store;

#[cfg(feature = "store")]
pub use reexports::*;
