//! The rows of the table, and the order in which they are measured.

use std::time::Duration;

use super::cluster::{Cluster, Dataset};
use super::load::{self, Operation, PAGE_KEYS, PAGES, Throughput};
use super::options::{Options, Program, Rows};
use super::security::Security;
use super::table::{Column, Table};
use super::{Result, faults, upkeep, watchers};

/// The sizes of values, in bytes.
const VALUE: usize = 1024;
const SMALL_VALUE: usize = 256;

/// The default numbers of rounds. Election timeouts are random, so the failover needs more. So do
/// rates, because a comparison of hashes slows down the round in which it happens.
const ROUNDS: u32 = 3;
const FAILOVER_ROUNDS: u32 = 5;
const RATE_ROUNDS: u32 = 9;

/// The duration of one round of puts or reads.
const ROUND_DURATION: Duration = Duration::from_millis(1500);

/// Measures the selected rows for stores with `keys` keys.
pub(crate) async fn measure(
    options: &Options,
    programs: &[Program],
    keys: usize,
    table: &mut Table,
) -> Result<()> {
    deployed(options, programs, keys, table).await?;
    if options.wants_more_than(&[Rows::SmallKeys, Rows::Tls, Rows::Users, Rows::Upkeep]) {
        let dataset = Dataset::new(keys, VALUE);
        let mut session = Session::start(options, programs, dataset, Security::None, table).await?;
        session.loads(options).await?;
        session.faults(options).await?;
    }
    if options.wants(Rows::SmallKeys) {
        let dataset = Dataset::new(keys / 5, SMALL_VALUE);
        let mut session = Session::start(options, programs, dataset, Security::None, table).await?;
        let puts = async |cluster: &mut Cluster, column: &mut Column<'_>| {
            load::run(cluster, Operation::Put, 64, Duration::from_secs(20)).await?;
            let name = "memory after 20 s of puts to small keys (MiB)";
            column.add(name, cluster.memory("VmRSS")?);
            Ok(())
        };
        session.repeat(1, puts).await?;
    }
    if options.wants(Rows::Upkeep) {
        for _ in 0..options.rounds.unwrap_or(ROUNDS) {
            // One cluster at a time, because members compare their hashes while they are idle.
            for (at, program) in programs.iter().enumerate() {
                let dataset = Dataset::new(keys, SMALL_VALUE).shuffled();
                let mut cluster = start(options, program, dataset, Security::None).await?;
                let result = upkeep::round(&mut cluster, &mut table.column(at)).await;
                result.map_err(|error| format!("{}: {error}", program.name))?;
            }
        }
    }
    Ok(())
}

/// Measures the rows with TLS and with users.
async fn deployed(
    options: &Options,
    programs: &[Program],
    keys: usize,
    table: &mut Table,
) -> Result<()> {
    use Operation::{LinearizableRead, List, Put, Txn};
    use Security::{MutualTls, Users};
    let rounds = options.rounds.unwrap_or(RATE_ROUNDS);
    for (rows, name, value, operation, clients) in [
        (Rows::Tls, "TLS: puts", SMALL_VALUE, Put, 64),
        (Rows::Tls, "TLS: transactions with 4 KiB", 4096, Txn, 64),
        (Rows::Tls, "TLS: gets", SMALL_VALUE, LinearizableRead, 64),
        (Rows::Tls, "TLS: lists of 500 keys of 2 kB", 2000, List, 8),
        (Rows::Users, "users: puts", SMALL_VALUE, Put, 64),
        (
            Rows::Users,
            "users: gets",
            SMALL_VALUE,
            LinearizableRead,
            64,
        ),
    ] {
        if options.wants(rows) {
            let security = if rows == Rows::Tls { MutualTls } else { Users };
            let dataset = Dataset::new(keys, value);
            let mut session = Session::start(options, programs, dataset, security, table).await?;
            let round = async |cluster: &mut Cluster, column: &mut Column<'_>| {
                let result = load::run(cluster, operation, clients, ROUND_DURATION).await?;
                add_throughput(column, name, &result);
                Ok(())
            };
            session.repeat(rounds, round).await?;
        }
    }
    if options.wants(Rows::Tls) {
        let dataset = Dataset::new(keys, SMALL_VALUE);
        let mut session = Session::start(options, programs, dataset, MutualTls, table).await?;
        let round = async |cluster: &mut Cluster, column: &mut Column<'_>| {
            let result = watchers::run(cluster, ROUND_DURATION).await?;
            add_throughput(column, "TLS: watch events", &result);
            Ok(())
        };
        session.repeat(rounds, round).await?;
    }
    Ok(())
}

fn add_throughput(column: &mut Column<'_>, name: &str, result: &Throughput) {
    column.add(&format!("{name} per second"), result.per_second);
    column.add_to_mean(
        &format!("{name} (processor µs each)"),
        result.cpu_time * 1e6,
    );
}

/// Starts a cluster, and creates its keys.
async fn start(
    options: &Options,
    program: &Program,
    dataset: Dataset,
    security: Security,
) -> Result<Cluster> {
    eprintln!("{}: loading {} keys", program.name, dataset.keys);
    let mut cluster = Cluster::start(program, dataset, security, &options.directory).await?;
    load::fill(&mut cluster).await?;
    if security == Security::Users {
        cluster.add_users().await?;
    }
    Ok(cluster)
}

/// One cluster of each program, all with the same keys.
struct Session<'a> {
    clusters: Vec<Cluster>,
    table: &'a mut Table,
}

impl<'a> Session<'a> {
    async fn start(
        options: &Options,
        programs: &[Program],
        dataset: Dataset,
        security: Security,
        table: &'a mut Table,
    ) -> Result<Self> {
        let mut clusters = Vec::new();
        for program in programs {
            clusters.push(start(options, program, dataset.clone(), security).await?);
        }
        Ok(Session { clusters, table })
    }

    /// Runs `round` on each cluster in turn, `rounds` times.
    async fn repeat(
        &mut self,
        rounds: u32,
        round: impl AsyncFn(&mut Cluster, &mut Column<'_>) -> Result<()>,
    ) -> Result<()> {
        for _ in 0..rounds {
            for (program, cluster) in self.clusters.iter_mut().enumerate() {
                let mut column = self.table.column(program);
                let result = round(cluster, &mut column).await;
                result.map_err(|error| format!("{}: {error}", column.program()))?;
            }
        }
        Ok(())
    }

    /// Measures the rows that need healthy clusters.
    async fn loads(&mut self, options: &Options) -> Result<()> {
        let rounds = options.rounds.unwrap_or(ROUNDS);
        if options.wants(Rows::Memory) {
            self.repeat(1, memory_after_loading).await?;
        }
        if options.wants(Rows::Pages) {
            self.repeat(rounds, pages).await?;
        }
        if options.wants(Rows::Lease) {
            self.repeat(rounds, lease).await?;
        }
        let rounds = options.rounds.unwrap_or(RATE_ROUNDS);
        if options.wants(Rows::Puts) {
            self.repeat(rounds, puts).await?;
        }
        if options.wants(Rows::Reads) {
            self.repeat(rounds, reads).await?;
        }
        if options.wants(Rows::Memory) && options.wants_more_than(&[Rows::Memory]) {
            self.repeat(1, memory_after_loads).await?;
        }
        Ok(())
    }

    /// Measures the rows that kill members.
    async fn faults(&mut self, options: &Options) -> Result<()> {
        if options.wants(Rows::Restart) {
            let rounds = options.rounds.unwrap_or(ROUNDS);
            self.repeat(rounds, restart).await?;
        }
        if options.wants(Rows::Failover) {
            let rounds = options.rounds.unwrap_or(FAILOVER_ROUNDS);
            self.repeat(rounds, failover).await?;
        }
        Ok(())
    }
}

async fn memory_after_loading(cluster: &mut Cluster, column: &mut Column<'_>) -> Result<()> {
    cluster.settle().await?;
    let name = "memory after loading the keys (MiB)";
    column.add(name, cluster.memory("VmRSS")?);
    column.add("… without mapped files (MiB)", cluster.memory("RssAnon")?);
    Ok(())
}

async fn memory_after_loads(cluster: &mut Cluster, column: &mut Column<'_>) -> Result<()> {
    cluster.settle().await?;
    let name = "memory after all these requests (MiB)";
    column.add(name, cluster.memory("VmRSS")?);
    Ok(())
}

async fn pages(cluster: &mut Cluster, column: &mut Column<'_>) -> Result<()> {
    let cost = load::list(cluster).await?;
    let name = format!("processor time for {PAGES} pages of {PAGE_KEYS} keys (ms)");
    column.add(&name, cost.all_pages * 1e3);
    column.add(
        "… for each page after the first (ms)",
        cost.later_page * 1e3,
    );
    Ok(())
}

async fn lease(cluster: &mut Cluster, column: &mut Column<'_>) -> Result<()> {
    let latencies = load::renew_and_put(cluster).await?;
    let (renewals, puts) = latencies
        .into_iter()
        .map(|(renewal, put)| (milliseconds(renewal), milliseconds(put)))
        .unzip();
    column.add_median("latency of a lease renewal (ms)", renewals);
    column.add_median("latency of a put (ms)", puts);
    Ok(())
}

async fn puts(cluster: &mut Cluster, column: &mut Column<'_>) -> Result<()> {
    for (clients, with) in [(1, "1 client"), (64, "64 clients"), (256, "256 clients")] {
        let puts = load::run(cluster, Operation::Put, clients, ROUND_DURATION).await?;
        column.add(&format!("puts per second with {with}"), puts.per_second);
        let name = format!("processor time for each put with {with} (µs)");
        column.add_to_mean(&name, puts.cpu_time * 1e6);
    }
    Ok(())
}

async fn reads(cluster: &mut Cluster, column: &mut Column<'_>) -> Result<()> {
    let reads = load::run(cluster, Operation::LinearizableRead, 64, ROUND_DURATION).await?;
    let name = "linearizable reads per second with 64 clients";
    column.add(name, reads.per_second);
    Ok(())
}

async fn restart(cluster: &mut Cluster, column: &mut Column<'_>) -> Result<()> {
    let time = faults::restart(cluster).await?;
    column.add("restart until the first read (ms)", milliseconds(time));
    Ok(())
}

async fn failover(cluster: &mut Cluster, column: &mut Column<'_>) -> Result<()> {
    let pause = faults::failover(cluster).await?;
    let name = "pause of writes after the leader is killed (ms)";
    column.add(name, milliseconds(pause));
    Ok(())
}

fn milliseconds(duration: Duration) -> f64 {
    duration.as_secs_f64() * 1e3
}
