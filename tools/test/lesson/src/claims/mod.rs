//! The claims that one chapter introduces, and that all later versions of the program must keep.

pub mod replication;
pub mod restarts;
pub mod simulation;
pub mod snapshots;
