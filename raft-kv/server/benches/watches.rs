//! Measures how much watches slow down writes.
//!
//! `cargo bench -p raft-kv-server` starts a member in this process, with its files under the
//! working directory, and writes one key repeatedly. The measurements are interleaved, so that
//! background load affects them all equally.

use std::error::Error;
use std::fs;
use std::path::Path;
use std::sync::Arc;
use std::sync::atomic::{AtomicUsize, Ordering};
use std::time::{Duration, Instant};

use raft_kv_server::limits::REQUEST_TIMEOUT;
use raft_kv_server::member::Member;
use raft_kv_server::watch::{Hub, Limits, News};
use raft_kv_store::api::{Command, Keys, Put};
use raft_node::Node;

/// The number of times that each measurement is repeated.
const ROUNDS: usize = 9;

/// The number of sequential writes in a measurement.
const WRITES: usize = 300;

/// How long watches may take to see all events.
const TIMEOUT: Duration = Duration::from_secs(60);

/// The watches during a measurement.
struct Load {
    name: &'static str,
    clients: usize,
    /// The number of watches per client.
    watches: i64,
    is_same_key: bool,
}

const LOADS: [Load; 3] = [
    Load {
        name: "no watches",
        clients: 0,
        watches: 0,
        is_same_key: false,
    },
    Load {
        name: "10 000 watches of other keys",
        clients: 100,
        watches: 100,
        is_same_key: false,
    },
    Load {
        name: "1000 watches of the same key",
        clients: 1000,
        watches: 1,
        is_same_key: true,
    },
];

/// Returns the duration of each write, in microseconds, and the time from the last write until the
/// watches had seen all events.
async fn measure(
    member: &Member,
    hub: &Hub,
    load: &Load,
) -> Result<(Vec<f64>, Duration), Box<dyn Error>> {
    let seen = Arc::new(AtomicUsize::new(0));
    let mut clients = Vec::new();
    for client in 0..load.clients {
        let mut events = hub.subscribe();
        for watch in 0..load.watches {
            let key = if load.is_same_key {
                "key".to_owned()
            } else {
                format!("other/{client}/{watch}")
            };
            let keys = Keys {
                key: key.into(),
                ..Keys::default()
            };
            events.watch(watch, keys, events.newest() + 1)?;
        }
        let seen = Arc::clone(&seen);
        clients.push(tokio::spawn(async move {
            while let Ok(News::Events(_, events)) = events.next().await {
                seen.fetch_add(events.len(), Ordering::Relaxed);
            }
        }));
    }
    let mut times = Vec::new();
    for _ in 0..WRITES {
        let put = Put {
            key: "key".into(),
            value: vec![0; 100].into(),
            ..Put::default()
        };
        let began = Instant::now();
        member.write(Command::Put(put)).await?;
        times.push(began.elapsed().as_secs_f64() * 1e6);
    }
    let written = Instant::now();
    let expected = if load.is_same_key {
        load.clients * WRITES
    } else {
        0
    };
    while seen.load(Ordering::Relaxed) < expected {
        if written.elapsed() > TIMEOUT {
            return Err("the watches did not see all events".into());
        }
        tokio::time::sleep(Duration::from_millis(1)).await;
    }
    let rest = written.elapsed();
    for client in clients {
        client.abort();
        // Ignore the error that the abort causes.
        let _ = client.await;
    }
    Ok((times, rest))
}

fn percentile(times: &mut [f64], percent: usize) -> f64 {
    times.sort_unstable_by(f64::total_cmp);
    times[times.len() * percent / 100]
}

async fn run(directory: &Path) -> Result<(), Box<dyn Error>> {
    let node = Node::open(directory)
        .patience(REQUEST_TIMEOUT)
        .start()
        .await?;
    let member = Member::new(node).await?;
    let hub = Hub::start(member.reader().clone(), Limits::default());
    let mut all = LOADS.map(|_| (Vec::new(), Duration::ZERO));
    for _ in 0..ROUNDS {
        for (load, (times, longest)) in LOADS.iter().zip(&mut all) {
            let (new, rest) = measure(&member, &hub, load).await?;
            times.extend(new);
            *longest = rest.max(*longest);
        }
    }
    println!(
        "# note: {} writes of 100 bytes for each row, one at a time, on one member with {} processors. \
         The last column is the longest time from the last write until all watches had all events.",
        ROUNDS * WRITES,
        std::thread::available_parallelism().map_or(1, usize::from)
    );
    println!("# command: cargo bench -p {}", env!("CARGO_PKG_NAME"));
    println!("during the writes,median,99th percentile,watches done after");
    for (load, (mut times, longest)) in LOADS.iter().zip(all) {
        println!(
            "{},{:.0} µs,{:.0} µs,{:.0} ms",
            load.name,
            percentile(&mut times, 50),
            percentile(&mut times, 99),
            longest.as_secs_f64() * 1e3
        );
    }
    member.node().stop().await;
    Ok(())
}

#[tokio::main]
async fn main() -> Result<(), Box<dyn Error>> {
    // Avoid the system's temporary directory, which may be in memory.
    let directory = format!("bench-{}", std::process::id());
    let directory = Path::new(&directory);
    let measured = run(directory).await;
    fs::remove_dir_all(directory)?;
    measured
}
