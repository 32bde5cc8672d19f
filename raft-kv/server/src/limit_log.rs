//! Leaves a trace of each limit that is reached: a warning in the log, and a metric.
//!
//! A client can run into a limit thousands of times a second, so the warnings are rate-limited.
//! Like the log, the counters belong to the process.

use std::collections::BTreeMap;
use std::fmt::Display;
use std::sync::{LazyLock, Mutex, MutexGuard, PoisonError};
use std::time::{Duration, Instant};

/// The minimum time between two warnings about the same limit.
const QUIET: Duration = Duration::from_secs(60);

/// The limits whose counters are published while they are still 0. Prometheus does not see an
/// increase in the first sample of a counter.
const PUBLISHED: [&str; 17] = [
    "answer_bytes",
    "answer_memory",
    "connections",
    "leases",
    "logins",
    "open_files",
    "peer_handshakes",
    "records",
    "request_bytes",
    "requests",
    "slow_reader",
    "streams",
    "tokens",
    "transaction_work",
    "users",
    "watch_backlog",
    "watches",
];

#[derive(Default)]
struct Trace {
    count: u64,
    warned: Option<Instant>,
}

impl Trace {
    /// Counts an occurrence, and returns whether to log it.
    fn add(&mut self, now: Instant) -> bool {
        self.count += 1;
        let is_due = self.warned.is_none_or(|warned| now >= warned + QUIET);
        if is_due {
            self.warned = Some(now);
        }
        is_due
    }
}

fn traces() -> MutexGuard<'static, BTreeMap<&'static str, Trace>> {
    static TRACES: LazyLock<Mutex<BTreeMap<&str, Trace>>> =
        LazyLock::new(|| Mutex::new(PUBLISHED.map(|limit| (limit, Trace::default())).into()));
    TRACES.lock().unwrap_or_else(PoisonError::into_inner)
}

/// Records that a limit was reached. `limit` is the label in `raft_kv_limit_reached_total`.
/// `message` gives the cause and the remedy, and is logged at most once a minute.
pub fn reached(limit: &'static str, message: impl Display) {
    let is_due = traces().entry(limit).or_default().add(Instant::now());
    if is_due {
        tracing::warn!(limit, "{message}");
    }
}

/// How often each limit was reached.
pub(crate) fn counts() -> Vec<(&'static str, u64)> {
    let traces = traces();
    traces
        .iter()
        .map(|(limit, it)| (*limit, it.count))
        .collect()
}

#[cfg(test)]
mod tests {
    use super::*;

    #[test]
    fn every_occurrence_is_counted_but_few_are_logged() {
        let (mut trace, now) = (Trace::default(), Instant::now());
        let logged = [now, now, now + QUIET / 2, now + QUIET].map(|at| trace.add(at));
        assert_eq!((logged, trace.count), ([true, false, false, true], 4));
    }
}
