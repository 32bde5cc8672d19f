//! Two state machines for `raft-node`, for the exercises and diagrams of chapters 13 to 15.
//!
//! They have the rules of the pages' calculator and store, but their commands have no field names,
//! and the store never compacts.

pub mod calculator;
pub mod store;

// It only selects features, so cargo would call it unused.
use same_features as _;
