//! Chapter 13: a replicated calculator with an HTTP interface.
//!
//! The program that the chapter builds is in `chapters`. This is the demo. Its state machine has
//! the same rules, but its commands have no field names, and it stores them by position.
//!
//! | module | purpose |
//! |---|---|
//! | [`calculator`] | the state machine |
//! | [`routes`] | the HTTP handlers |
//! | [`answer`] | answers as text or JSON |
//! | [`problem`] | errors as answers |
//! | [`key`] | the `Idempotency-Key` header |
//! | [`status`] | the status of a node |
//! | [`address`] | checks addresses |
//! | [`server`] | connections, and their limits |
//! | [`client`] | asks another node over HTTP |
//! | [`ending`] | what ends the program |
//! | [`running`] | the life of a node |
//! | [`cli`] | the command line |
//! | [`demo`] | three nodes on this machine |

pub mod address;
pub mod answer;
pub mod calculator;
pub mod cli;
pub mod client;
pub mod demo;
pub mod ending;
pub mod key;
pub mod problem;
pub mod routes;
pub mod running;
pub mod server;
pub mod status;

// It only selects features, so cargo would call it unused.
use same_features as _;
