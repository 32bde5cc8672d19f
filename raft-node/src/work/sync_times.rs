//! Measures how long the disk takes to make the log durable.

use std::sync::Arc;
use std::sync::atomic::{AtomicU64, Ordering};
use std::time::Duration;

/// How long the syncs of a node's log have taken. Clones share the same counters.
#[derive(Clone, Debug, Default)]
pub struct SyncTimes(Arc<Counts>);

#[derive(Debug, Default)]
struct Counts {
    /// The number of syncs by duration: up to 1 ms, 1 to 2 ms, 2 to 4 ms, and so on. The last
    /// number counts all longer syncs.
    counts: [AtomicU64; SyncTimes::LIMITS + 1],
    nanoseconds: AtomicU64,
}

impl SyncTimes {
    /// The number of histogram bucket limits.
    const LIMITS: usize = 14;

    pub(crate) fn add(&self, took: Duration) {
        let fits = |limit: &Duration| took <= *limit;
        let place = limits().position(|limit| fits(&limit));
        let place = place.unwrap_or(SyncTimes::LIMITS);
        self.0.counts[place].fetch_add(1, Ordering::Relaxed);
        let nanoseconds = u64::try_from(took.as_nanos()).unwrap_or(u64::MAX);
        self.0.nanoseconds.fetch_add(nanoseconds, Ordering::Relaxed);
    }

    /// For each histogram bucket limit (1 ms, 2 ms, 4 ms, and so on up to 8.192 s), the number of
    /// syncs that took no longer than that limit.
    pub fn up_to(&self) -> Vec<(Duration, u64)> {
        let mut sum = 0;
        let counts = limits().zip(&self.0.counts);
        let counts = counts.map(|(limit, count)| {
            sum += count.load(Ordering::Relaxed);
            (limit, sum)
        });
        counts.collect()
    }

    /// The number of syncs.
    pub fn count(&self) -> u64 {
        let counts = self.0.counts.iter();
        counts.map(|count| count.load(Ordering::Relaxed)).sum()
    }

    /// The total duration of all syncs.
    pub fn total(&self) -> Duration {
        Duration::from_nanos(self.0.nanoseconds.load(Ordering::Relaxed))
    }
}

fn limits() -> impl Iterator<Item = Duration> {
    (0..SyncTimes::LIMITS).map(|doublings| Duration::from_millis(1 << doublings))
}

#[cfg(test)]
mod tests {
    use super::*;

    #[test]
    fn syncs_are_counted_by_duration() {
        let times = SyncTimes::default();
        for milliseconds in [1, 3, 4, 8192, 10_000] {
            times.add(Duration::from_millis(milliseconds));
        }
        let up_to = times.up_to();
        let count = |milliseconds| {
            let limit = Duration::from_millis(milliseconds);
            up_to.iter().find(|(it, _)| *it == limit).map(|it| it.1)
        };
        assert_eq!([1, 2, 4, 4096, 8192].map(count), [1, 1, 3, 3, 4].map(Some));
        assert_eq!(times.count(), 5);
        assert_eq!(times.total(), Duration::from_millis(18_200));
    }
}
