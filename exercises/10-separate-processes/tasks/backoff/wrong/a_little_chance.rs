//! Exponential backoff with jitter, capped at one second. Only a stable connection resets it.

use std::time::Duration;

/// The first pause. Most interruptions are short.
const FIRST: Duration = Duration::from_millis(50);
/// The longest pause. A peer that comes back is found within this time.
const LONGEST: Duration = Duration::from_secs(1);
/// A connection that lasts this long counts as stable.
const GOOD: Duration = Duration::from_secs(2);

/// The pauses between the attempts to reach one peer.
#[derive(Debug, Default)]
pub struct Backoff {
    /// The previous pause before jitter was applied, or zero if there has been none.
    last: Duration,
}

impl Backoff {
    /// Returns how long to wait before the next attempt.
    ///
    /// `lasted` is how long the last connection lasted, or zero if the attempt failed. `chance` is
    /// a new random number each time, from 0 up to but not including 1.
    pub fn pause(&mut self, lasted: Duration, chance: f64) -> Duration {
        self.last = if lasted >= GOOD {
            FIRST
        } else {
            (self.last * 2).clamp(FIRST, LONGEST)
        };
        // Add a few milliseconds of jitter.
        self.last.mul_f64(0.99 + chance / 100.0)
    }
}
