//! Detects a disk that is too slow for the tick duration of the cluster, and suggests a longer
//! tick.
//!
//! A node does nothing else during a write. If the write takes longer than an election timeout, the
//! other nodes consider the node dead. After a slow write, the loop of chapter 10 uses a longer
//! election timeout, but only for a while. Once the timeout is back to normal, the next slow write
//! may cause another election.

use std::path::{Path, PathBuf};
use std::time::{Duration, Instant};

use tokio::runtime::Handle;
use tokio::task::JoinHandle;
use tokio::time::sleep;

/// The shortest election timeout in ticks.
const ELECTION_TICKS: u32 = 10;

/// The minimum ratio of the election timeout to the write latency. A vote takes two writes, one on
/// the candidate and one on the voter. The ratio is 3 rather than 2 because future writes may be
/// slower than the measured one.
const MARGIN: u32 = 3;

/// The number of election timeouts after which a write is considered hung rather than just slow.
const HANGING: u32 = 10;

/// The longest tick that the program accepts.
const MAX_TICK: Duration = Duration::from_secs(10);

/// Measures the duration of writes.
#[derive(Debug)]
pub struct Pace {
    disk: PathBuf,
    election_timeout: Duration,
    /// Whether a slow write was already reported.
    has_warned: bool,
}

impl Pace {
    /// Prepares to measure the writes to `disk` in a cluster with this tick duration.
    pub fn new(disk: &Path, tick: Duration) -> Self {
        Pace {
            disk: disk.to_owned(),
            election_timeout: tick.saturating_mul(ELECTION_TICKS),
            has_warned: false,
        }
    }

    /// Performs a write, and logs a warning if it takes too long. Only the first slow write is
    /// reported, but every write that hangs is reported.
    pub fn watch<T>(&mut self, write: impl FnOnce() -> T) -> T {
        let hanging = self.report_hanging();
        let began = Instant::now();
        let written = write();
        if let Some(hanging) = hanging {
            hanging.abort();
        }
        if let Some(warning) = self.judge(began.elapsed()) {
            tracing::warn!("{warning}");
        }
        written
    }

    /// Returns the warning for a write with this duration, if there is one.
    fn judge(&mut self, took: Duration) -> Option<String> {
        if took <= self.election_timeout || std::mem::replace(&mut self.has_warned, true) {
            return None;
        }
        Some(format!(
            "the disk is slow: a write to {} took {took:.1?}, and an election timeout is {:?}. If \
             that happens often, healthy leaders will be replaced. Start all nodes with \
             --tick-ms {}, or use a faster disk",
            self.disk.display(),
            self.election_timeout,
            tick_for(took).as_millis(),
        ))
    }

    /// Starts a task that logs a warning if the write hangs. Returns `None` outside of a runtime.
    fn report_hanging(&self) -> Option<JoinHandle<()>> {
        let (disk, limit) = (
            self.disk.clone(),
            self.election_timeout.saturating_mul(HANGING),
        );
        Some(Handle::try_current().ok()?.spawn(async move {
            sleep(limit).await;
            tracing::warn!(
                "the disk is stalled: a write to {} has not finished after {limit:?}. This node \
                 is blocked until it does",
                disk.display()
            );
        }))
    }
}

/// Returns a suitable tick duration for disks with this write latency: a multiple of 10 ms, capped
/// at `MAX_TICK`.
pub fn tick_for(write: Duration) -> Duration {
    let tick = write.saturating_mul(MARGIN) / ELECTION_TICKS;
    let steps = tick.min(MAX_TICK).as_micros().div_ceil(10_000);
    Duration::from_millis(10) * u32::try_from(steps).unwrap_or(1)
}
