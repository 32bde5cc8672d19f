//! Extend: reconnect, but not all at once.
//!
//! This task stands alone: its tests use neither your crate nor our copy of it.
//!
//! A node has lost the connection to a peer. When should it try again? If it tries all the time, it
//! keeps both nodes busy. If it waits too long, the cluster waits for no reason. And when the peer
//! comes back after a power failure, all other nodes try to reconnect, but it can handle only a
//! few new connections at a time.
//!
//! Calculate the pauses between the attempts. The tests use a virtual clock, and check the
//! following:
//!
//! - After a short outage, the node reconnects within a tenth of a second.
//! - A peer that comes back after an hour is found within a second.
//! - An unreachable peer gets at most 150 connection attempts per minute. The same is true for a
//!   peer that accepts a connection and closes it.
//! - Five hundred nodes that lost a peer at the same moment reconnect at different moments.

use std::time::Duration;

/// The pauses between the attempts to reach one peer.
#[derive(Debug, Default)]
pub struct Backoff {
    // What state do you need between attempts?
}

impl Backoff {
    /// Returns how long to wait before the next attempt.
    ///
    /// `lasted` is how long the last connection lasted, or zero if the attempt failed. `chance` is
    /// a new random number each time, from 0 up to but not including 1.
    pub fn pause(&mut self, lasted: Duration, chance: f64) -> Duration {
        todo!("pause: short at first, then longer, but never too long, and different for each node")
    }
}
