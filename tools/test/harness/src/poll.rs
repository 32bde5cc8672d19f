//! Waits for a condition, and fails the test after [`TIMEOUT`].
//!
//! The asynchronous functions need the feature `full`.

use std::fmt::Display;
use std::time::{Duration, Instant};

use crate::TIMEOUT;

/// Calls `check` until it returns a value. `what` completes "still waiting for …".
#[cfg(feature = "full")]
pub async fn until<T>(what: &str, mut check: impl AsyncFnMut() -> Option<T>) -> T {
    let start = Instant::now();
    loop {
        match check().await {
            Some(value) => return value,
            None => tokio::time::sleep(pause(start, format!("still waiting for {what}"))).await,
        }
    }
}

/// Calls `attempt` until it succeeds. After a timeout, the test fails with the last error.
#[cfg(feature = "full")]
pub async fn eventually<T, E: Display>(mut attempt: impl AsyncFnMut() -> Result<T, E>) -> T {
    let start = Instant::now();
    loop {
        match attempt().await {
            Ok(value) => return value,
            Err(why) => tokio::time::sleep(pause(start, why)).await,
        }
    }
}

/// The functions for tests without an asynchronous runtime.
pub mod blocking {
    use std::fmt::Display;
    use std::thread::sleep;
    use std::time::Instant;

    use super::pause;

    /// Calls `check` until it returns a value. `what` completes "still waiting for …".
    #[track_caller]
    pub fn until<T>(what: &str, mut check: impl FnMut() -> Option<T>) -> T {
        eventually(|| check().ok_or_else(|| format!("still waiting for {what}")))
    }

    /// Calls `attempt` until it succeeds. After a timeout, the test fails with the last error.
    #[track_caller]
    pub fn eventually<T, E: Display>(mut attempt: impl FnMut() -> Result<T, E>) -> T {
        let start = Instant::now();
        loop {
            match attempt() {
                Ok(value) => return value,
                Err(why) => sleep(pause(start, why)),
            }
        }
    }
}

/// Returns the time until the next attempt, or panics after the timeout. The pauses grow, so that a
/// short wait ends promptly and a long one costs little processor time.
#[track_caller]
fn pause(start: Instant, why: impl Display) -> Duration {
    let waited = start.elapsed();
    assert!(waited < TIMEOUT, "timed out: {why}");
    (waited / 10).clamp(Duration::from_millis(5), Duration::from_millis(25))
}
