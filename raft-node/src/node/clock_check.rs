//! Warns while the cluster's time stands still because some leader's clock was ahead.

use std::time::{Duration, Instant, SystemTime};

use crate::alert::alert;

/// Clocks may differ by this much without a warning.
const MAX_SKEW: Duration = Duration::from_secs(10);

/// How often the warning is repeated.
const REPEAT_INTERVAL: Duration = Duration::from_secs(600);

#[derive(Default)]
pub(super) struct ClockCheck {
    warned_at: Option<Instant>,
}

impl ClockCheck {
    /// Compares the time of the last command with the clock of this node, which leads.
    pub(super) fn compare(&mut self, cluster_time: SystemTime) {
        let ahead = cluster_time
            .duration_since(SystemTime::now())
            .unwrap_or_default();
        if ahead <= MAX_SKEW {
            self.warned_at = None;
        } else if self
            .warned_at
            .is_none_or(|at| at.elapsed() >= REPEAT_INTERVAL)
        {
            self.warned_at = Some(Instant::now());
            alert!(
                warn,
                "the cluster's time is {} s ahead of this leader's clock, so `Context::time` stands \
                 still until the clock catches up. Check the clocks of all members, and see the \
                 documentation of `raft_node::Context::time`",
                ahead.as_secs()
            );
        }
    }
}
