//! The time between two attempts to connect.

use std::time::Duration;

use rand::RngExt;

/// The initial delay. It is shorter than a heartbeat interval, because most interruptions are that
/// short.
const FIRST: Duration = Duration::from_millis(50);

/// The maximum delay, so that a returning node is found within about a second.
const LONGEST: Duration = Duration::from_secs(1);

/// Exponential backoff with jitter. Nodes that lost the same peer at the same time should not all
/// reconnect at the same time.
#[derive(Clone, Debug)]
pub struct Backoff {
    next: Duration,
}

impl Default for Backoff {
    fn default() -> Self {
        Backoff { next: FIRST }
    }
}

impl Backoff {
    /// Returns the next delay: a random value between 50 % and 100 % of the base delay. The base
    /// delay doubles with each call, up to one second.
    pub fn wait(&mut self) -> Duration {
        let wait = self.next;
        self.next = (wait * 2).min(LONGEST);
        wait.mul_f64(rand::rng().random_range(0.5..=1.0))
    }

    /// Resets the delay after a successful connection.
    pub fn reset(&mut self) {
        self.next = FIRST;
    }
}
