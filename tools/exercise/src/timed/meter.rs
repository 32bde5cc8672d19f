//! Measures how long a process and its descendants have computed or slept.

use std::collections::HashMap;
use std::time::{Duration, Instant};

use sysinfo::{Pid, Process, ProcessRefreshKind, ProcessStatus, ProcessesToUpdate, System};

/// The number of samples within a limit, and the bounds of their interval. A sample lists all
/// processes of the machine.
const SAMPLES: u32 = 20;
const INTERVALS: (Duration, Duration) = (Duration::from_millis(25), Duration::from_secs(1));
/// A program that has not used up its limit after this many times as long is given up on.
const STARVED: u32 = 100;

pub(super) struct Meter {
    limit: Option<Duration>,
    sampled: Instant,
    /// The processor time of each process at the last sample, in milliseconds.
    used: HashMap<Pid, u64>,
    computing: Duration,
    asleep: Duration,
    /// The sum of the intervals. Unlike a clock, it stands still while the machine does.
    watched: Duration,
}

impl Meter {
    pub(super) fn new(limit: Option<Duration>) -> Self {
        Meter {
            limit,
            sampled: Instant::now(),
            used: HashMap::new(),
            computing: Duration::ZERO,
            asleep: Duration::ZERO,
            watched: Duration::ZERO,
        }
    }

    /// Takes a sample if one is due, and returns whether to stop the program.
    pub(super) fn is_over(&mut self, process: u32) -> bool {
        let Some(limit) = self.limit else {
            return false;
        };
        let interval = (limit / SAMPLES).clamp(INTERVALS.0, INTERVALS.1);
        if self.sampled.elapsed() >= interval {
            self.sample(Pid::from_u32(process), interval);
            self.sampled = Instant::now();
        }
        self.charged() >= limit || self.is_starved()
    }

    pub(super) fn charged(&self) -> Duration {
        self.computing + self.asleep
    }

    pub(super) fn is_starved(&self) -> bool {
        let is_starved = |limit| self.charged() < limit && self.watched >= limit * STARVED;
        self.limit.is_some_and(is_starved)
    }

    pub(super) fn is_mostly_asleep(&self) -> bool {
        self.asleep > self.computing
    }

    fn sample(&mut self, root: Pid, interval: Duration) {
        let mut system = System::new().expect("sysinfo supports this operating system");
        let brief = ProcessRefreshKind::nothing().without_tasks();
        system.refresh_processes_specifics(ProcessesToUpdate::All, true, brief);
        let pids = tree(&system, root);
        let details = brief.with_cpu().with_tasks();
        system.refresh_processes_specifics(ProcessesToUpdate::Some(&pids), false, details);
        let before = std::mem::take(&mut self.used);
        let (mut computing, mut threads) = (Duration::ZERO, pids.clone());
        for process in pids.iter().filter_map(|pid| system.process(*pid)) {
            let (pid, used) = (process.pid(), process.accumulated_cpu_time());
            let earlier = before.get(&pid).copied().unwrap_or(0);
            computing += Duration::from_millis(used.saturating_sub(earlier));
            self.used.insert(pid, used);
            threads.extend(process.tasks().into_iter().flatten());
        }
        system.refresh_processes_specifics(ProcessesToUpdate::Some(&threads), false, brief);
        let mut found = threads.iter().filter_map(|pid| system.process(*pid));
        let is_awake = found.any(|thread| match thread.status() {
            ProcessStatus::Stop => true,
            // Only Linux tells whether a thread wants a processor.
            _ if !cfg!(target_os = "linux") => !computing.is_zero(),
            status => matches!(
                status,
                ProcessStatus::Run | ProcessStatus::UninterruptibleDiskSleep
            ),
        });
        if !is_awake {
            self.asleep += interval.saturating_sub(computing);
        }
        self.computing += computing;
        self.watched += interval;
    }
}

/// `root` and its descendants.
fn tree(system: &System, root: Pid) -> Vec<Pid> {
    let (mut found, mut next) = (vec![root], 0);
    while let Some(parent) = found.get(next).and_then(|pid| system.process(*pid)) {
        // On Windows, an orphan still names its dead parent, whose id may have been reused.
        let is_child = |it: &&Process| {
            it.parent() == Some(parent.pid()) && it.start_time() >= parent.start_time()
        };
        for child in system.processes().values().filter(is_child) {
            if !found.contains(&child.pid()) {
                found.push(child.pid());
            }
        }
        next += 1;
    }
    found
}
