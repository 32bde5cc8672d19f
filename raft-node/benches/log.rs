//! Measures the log in isolation: whether write latency depends on the length of the log, and how
//! long recovery takes.
//!
//! `cargo bench -p raft-node --bench log` needs 2 GB of disk space in the working directory.

use std::time::{Duration, Instant};

use raft_kernel::{Entry, Index, Payload};
use raft_node::disk::RealDirectory;
use raft_node::wal::{Wal, WalSettings};

/// The lengths of the two logs that are compared, in entries.
const SHORT: Index = 1_000;
const LONG: Index = 10_000_000;

/// The length of the log that is recovered, in entries.
const RECOVERED: Index = 1_000_000;

const ROUNDS: usize = 9;
const WRITES: u32 = 100;

type Log = Wal<RealDirectory>;

/// Creates entries the size of a small command plus its session envelope.
fn entries(from: Index, count: Index) -> Vec<Entry> {
    let payload = Payload::Command(vec![7; 33].into());
    let entry = |index| Entry {
        term: 1,
        index,
        payload: payload.clone(),
    };
    (from..from + count).map(entry).collect()
}

fn log_with(length: Index, directory: &RealDirectory) -> Result<Log, Box<dyn std::error::Error>> {
    let mut log = Wal::open(directory.clone(), WalSettings::default())?;
    for from in (1..=length).step_by(1000) {
        log.append(&entries(from, 1000))?;
        log.sync()?;
    }
    Ok(log)
}

/// Returns the mean time to append and sync one entry.
fn write_time(log: &mut Log) -> Result<Duration, Box<dyn std::error::Error>> {
    let began = Instant::now();
    for _ in 0..WRITES {
        log.append(&entries(log.reader().last_index() + 1, 1))?;
        log.sync()?;
    }
    Ok(began.elapsed() / WRITES)
}

fn median(mut times: Vec<Duration>) -> Duration {
    times.sort_unstable();
    times[times.len() / 2]
}

fn main() -> Result<(), Box<dyn std::error::Error>> {
    // Avoid the system's temporary directory, which may be in memory.
    let place = tempfile::tempdir_in(".")?;
    let directory = |name: &str| RealDirectory::open(&place.path().join(name));
    let mut short = log_with(SHORT, &directory("short")?)?;
    let mut long = log_with(LONG, &directory("long")?)?;
    let (mut short_times, mut long_times, mut recoveries) = (vec![], vec![], vec![]);
    for _ in 0..ROUNDS {
        short_times.push(write_time(&mut short)?);
        long_times.push(write_time(&mut long)?);
    }
    let recovered = directory("recovered")?;
    drop(log_with(RECOVERED, &recovered)?);
    for _ in 0..ROUNDS {
        let began = Instant::now();
        let opened = Wal::open(recovered.clone(), WalSettings::default())?;
        recoveries.push(began.elapsed());
        assert_eq!(opened.reader().last_index(), RECOVERED);
    }
    println!("# note: Medians of {ROUNDS} rounds.");
    println!("# command: cargo bench -p raft-node --bench log");
    println!("measured,result");
    let row = |what: &str, times| println!("{what},{:.2?}", median(times));
    row("a durable write to a log of 1000 entries", short_times);
    row("a durable write to a log of 10 million entries", long_times);
    row("recovery of a million entries", recoveries);
    Ok(())
}
