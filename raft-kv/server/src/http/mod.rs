//! The client port, the metrics port, and the pages of the peer port.
//!
//! [`listener`] accepts connections, and [`Router`] decides who answers each request.

mod batched;
pub mod gateway;
mod h2_authority;
mod header_timer;
mod health;
pub(crate) mod hosts;
pub mod listener;
pub mod peer_port;
mod requests;
pub(crate) mod router;
mod scrape;
#[cfg(test)]
mod tests;

pub use router::Router;
