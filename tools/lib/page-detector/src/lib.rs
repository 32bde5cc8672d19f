//! The failure detector of chapter 16 as a library, for its exercise and its diagram.
//!
//! These files refer to each other with `crate::`, so they have to be at the root of a crate.

#[path = "../../../../chapters/16-gossip/src/detector.rs"]
pub mod detector;
#[path = "../../../../chapters/16-gossip/src/network.rs"]
pub mod network;
#[path = "../../../../chapters/16-gossip/src/rumour.rs"]
pub mod rumour;
