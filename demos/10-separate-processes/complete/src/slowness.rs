//! Longer election timeouts in clusters with slow disks.
//!
//! A node does not respond while it is writing to its disk. If this takes longer than an election
//! timeout, the other nodes consider it dead. If all disks were that slow, every new leader would
//! lose its followers before they had stored its first entry.
//!
//! The nodes of a cluster usually have similar disks. So a slow node assumes that the other nodes
//! are equally slow. It slows down the clock of its engine for a while, which makes its election
//! timeout longer. If only one node is slow, the others keep their normal timeouts, and elect a new
//! leader if the slow node was the leader.

use std::time::Duration;

/// The shortest election timeout, in engine ticks.
const ELECTION_TICKS: u32 = 10;

/// The minimum ratio of the election timeout to the time that a node was busy. A vote takes two
/// writes, one on the candidate and one on the voter. The ratio is 3 rather than 2 because future
/// writes may be slower than the measured one.
const MARGIN: u32 = 3;

/// The maximum factor by which the clock is slowed down. Without this limit, a disk that hung for
/// minutes would lead to an election timeout of minutes.
const MAX_FACTOR: u64 = 10;

/// The number of real ticks for which the engine's clock remains slow.
const SLOW_TICKS: u64 = 300;

/// How slow this node was recently.
#[derive(Debug)]
pub(crate) struct Slowness {
    election_timeout: Duration,
    /// The number of real ticks per engine tick.
    factor: u64,
    /// The tick at which the clock returns to normal.
    until: u64,
}

impl Slowness {
    /// Creates the state for a node with this tick duration.
    pub(crate) fn new(tick: Duration) -> Self {
        Slowness {
            election_timeout: tick.saturating_mul(ELECTION_TICKS),
            factor: 1,
            until: 0,
        }
    }

    /// Handles tick number `now`. `late` is how overdue the tick is, which shows how long the node
    /// was busy. Returns `true` if the clock of the engine advances.
    pub(crate) fn tick(&mut self, now: u64, late: Duration) -> bool {
        let needed = late.saturating_mul(MARGIN).as_nanos();
        let needed = needed.div_ceil(self.election_timeout.as_nanos().max(1));
        let needed = u64::try_from(needed)
            .unwrap_or(MAX_FACTOR)
            .clamp(1, MAX_FACTOR);
        if needed > 1 && needed >= self.factor {
            (self.factor, self.until) = (needed, now.saturating_add(SLOW_TICKS));
        } else if now >= self.until {
            self.factor = 1;
        }
        now.is_multiple_of(self.factor)
    }
}
