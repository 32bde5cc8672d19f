//! Compares puts in a cluster with ten million keys and in one with ten thousand.

use std::path::Path;

use super::cluster::{Cluster, End, KEYS, Measured, Operation};
use super::table::row;
use super::{OURS, Result, print_method};

const MANY_KEYS: usize = 10_000_000;

/// The largest number of revisions in a run. The store indexes each full run in the background.
const RUN: usize = 100_000;

/// Each workload's number of clients and total puts per round. The concurrent workload writes a
/// whole run, so that every round includes the indexing work.
const LOADS: [(usize, usize); 2] = [(1, 2000), (64, RUN)];

/// The number of warm-up puts, which bring the index into the caches.
const WARM_UP: usize = 2 * RUN;

/// Measures puts. Their CPU time includes the background work that follows them.
async fn measure(cluster: &mut Cluster, clients: usize, puts: usize) -> Result<Measured> {
    let measuring = cluster.measure_until(End::Calls(puts), Operation::Put, clients);
    let mut measured = measuring.await?;
    measured.work += cluster.settle().await / f64::from(u32::try_from(measured.count)?);
    Ok(measured)
}

/// Measures both clusters in turn, and prints a table.
pub(crate) async fn run(directory: &Path, rounds: usize) -> Result<()> {
    let mut few = Cluster::start(OURS.as_ref(), &[], &directory.join("few")).await?;
    let mut many = Cluster::start(OURS.as_ref(), &[], &directory.join("many")).await?;
    many.fill(MANY_KEYS).await?;
    for cluster in [&mut many, &mut few] {
        measure(cluster, 64, WARM_UP).await?;
    }
    let method = format!("Both clusters run chapter 15's demo, warmed up with {WARM_UP} puts");
    print_method(rounds, &method, " keys");
    println!("measured,{MANY_KEYS} keys,{KEYS} keys,ratio");
    for (clients, puts) in LOADS {
        let mut results = [Vec::new(), Vec::new()];
        for _ in 0..rounds {
            for (cluster, results) in [&mut many, &mut few].into_iter().zip(&mut results) {
                results.push(measure(cluster, clients, puts).await?);
            }
        }
        let print = |name: &str, value: fn(&Measured) -> f64, unit: &str| {
            let [many, few]: [Vec<f64>; 2] = results
                .each_ref()
                .map(|all| all.iter().map(value).collect());
            row(name, &many, Some(&few), |value| {
                format!("{value:.0} {unit}")
            });
        };
        let plural = if clients == 1 { "" } else { "s" };
        let name = format!("puts with {clients} client{plural}");
        print(&name, |it| it.per_second, "per second");
        print(
            "… processor time of the members for each",
            |it| it.work,
            "µs",
        );
    }
    Ok(())
}
