//! Simulates up to a thousand nodes, and prints the measurements as CSV.

// All counts are far below 2^52.
#![allow(clippy::cast_precision_loss)]

use std::collections::BTreeSet;
use std::f64::consts::E;
use std::io::{self, Write};
use std::time::Duration;

use clap::{Parser, ValueEnum};
use raft_kv_gossip::simulation::{PERIOD, Simulation};
use raft_kv_gossip::swim::{INDIRECT_PINGS, Output, Swim};

const SIZES: [u64; 5] = [4, 16, 64, 256, 1000];
const NODES: u64 = 1000;
const CRASHES: u32 = 100;

/// Simulates gossip in virtual time. Use --release
#[derive(Parser)]
struct Cli {
    /// What to measure
    experiment: Experiment,

    /// The same seed gives the same numbers
    #[arg(long, default_value_t = 1)]
    seed: u64,
}

#[derive(Clone, Copy, Debug, ValueEnum)]
enum Experiment {
    /// The time until a crash is noticed
    Detection,
    /// False suspicions when messages are lost
    Suspicions,
    /// The bytes that a node sends
    Load,
    /// A partition that heals
    Partition,
}

fn main() -> io::Result<()> {
    let Cli { experiment, seed } = Cli::parse();
    let name = format!("{experiment:?}").to_lowercase();
    let out = &mut io::stdout();
    let (package, example) = (env!("CARGO_PKG_NAME"), env!("CARGO_BIN_NAME"));
    let command = format!("cargo run --release -p {package} --example {example}");
    writeln!(out, "# command: {command} -- {name} --seed {seed}")?;
    match experiment {
        Experiment::Detection => detection(out, seed),
        Experiment::Suspicions => suspicions(out, seed),
        Experiment::Load => load(out, seed),
        Experiment::Partition => partition(out, seed),
    }
}

/// A cluster that has run long enough to reach its steady-state load.
fn warmed_up(size: u64, loss: f64, seed: u64) -> Simulation {
    let mut simulation = Simulation::new(size, seed);
    simulation.loss = loss;
    simulation.run(20 * PERIOD, drop);
    simulation
}

/// Averages per node per period.
#[derive(Default)]
struct Rates {
    messages: f64,
    bytes: f64,
    suspicions: f64,
    /// The nodes that at least one node has declared gone.
    gone: BTreeSet<u64>,
}

fn rates(simulation: &mut Simulation, periods: u32) -> Rates {
    let one = 1.0 / f64::from(periods) / simulation.nodes().len() as f64;
    let mut rates = Rates::default();
    simulation.run(periods * PERIOD, |event| match event.output {
        Output::Send(_, message) => {
            rates.messages += one;
            rates.bytes += one * message.len() as f64;
        }
        Output::Suspect(_) => rates.suspicions += one,
        Output::Gone(id) => rates.gone.extend([id]),
        Output::Alive(_) => {}
    });
    rates
}

/// Runs until every node's member count equals the number of running nodes. Returns the time to the
/// first suspicion, and the time until the last node declares a peer gone.
fn converge(simulation: &mut Simulation) -> (Duration, Duration) {
    let (start, running) = (simulation.now(), simulation.nodes().len());
    let (mut first, mut last) = (Duration::MAX, Duration::ZERO);
    while simulation
        .nodes()
        .values()
        .any(|node| node.present() != running)
    {
        simulation.run(PERIOD, |event| match event.output {
            Output::Suspect(_) => first = first.min(event.at.saturating_sub(start)),
            Output::Gone(_) => last = event.at.saturating_sub(start),
            _ => {}
        });
    }
    (first, last)
}

fn detection(out: &mut impl Write, seed: u64) -> io::Result<()> {
    writeln!(
        out,
        "# title: The time until a crash is noticed\n# x: nodes\n# y: periods after the crash\n\
         # note: Means of {CRASHES} crashes for each size, without message loss. The theory and the first ping round each time up to whole periods.\n\
         nodes,theory,first ping,first suspicion,gone for all"
    )?;
    for size in SIZES {
        let mut sums = [0.0; 3];
        for crash in 0..u64::from(CRASHES) {
            let mut simulation = Simulation::new(size, seed.wrapping_mul(1000).wrapping_add(crash));
            simulation.run(2 * PERIOD, drop);
            simulation.crash(crash % size + 1);
            let (first, last) = converge(&mut simulation);
            let suspected = first.div_duration_f64(PERIOD);
            // The ping was sent one period before the suspicion. The theory counts whole periods.
            sums[0] += (suspected - 1.0).ceil().max(1.0);
            sums[1] += suspected;
            sums[2] += last.div_duration_f64(PERIOD);
        }
        let [pinged, suspected, gone] = sums.map(|sum| sum / f64::from(CRASHES));
        writeln!(
            out,
            "{size},{:.2},{pinged:.2},{suspected:.2},{gone:.1}",
            E / (E - 1.0)
        )?;
    }
    Ok(())
}

fn suspicions(out: &mut impl Write, seed: u64) -> io::Result<()> {
    writeln!(
        out,
        "# title: False suspicions among {NODES} healthy nodes\n# x: lost messages in percent\n\
         # y: suspicions per 100 000 pings\nloss in percent,paper,simulation"
    )?;
    let mut gone = Vec::new();
    for percent in [4, 6, 10, 16] {
        let loss = f64::from(percent) / 100.0;
        let rates = rates(&mut warmed_up(NODES, loss, seed), 100);
        // Section 3.1 of the paper, for a cluster without failed nodes.
        let fails = |messages| 1.0 - (1.0 - loss).powi(messages);
        let paper = fails(2) * fails(4).powf(INDIRECT_PINGS.get() as f64) * E / (E - 1.0);
        writeln!(
            out,
            "{percent},{:.0},{:.0}",
            paper * 1e5,
            rates.suspicions * 1e5
        )?;
        gone.push(format!("{} at {percent}%", rates.gone.len()));
    }
    writeln!(
        out,
        "# note: 100 periods for each loss rate. Healthy nodes that were declared gone: {}.",
        gone.join(", ")
    )
}

fn load(out: &mut impl Write, seed: u64) -> io::Result<()> {
    // Section 5 of the paper: two messages per period, of at most 135 bytes.
    const PAPER: u32 = 2 * 135;
    writeln!(
        out,
        "# title: The bytes that one node sends\n# x: nodes\n# y: bytes per node per period\n\
         # note: Means of 100 periods. Only SWIM's messages count, without encryption and headers.\n\
         nodes,paper (limit),no loss,5% loss,10% loss"
    )?;
    for size in SIZES {
        let bytes = |loss| rates(&mut warmed_up(size, loss, seed), 100).bytes;
        let [none, some, much] = [0.0, 0.05, 0.1].map(bytes);
        writeln!(out, "{size},{PAPER},{none:.0},{some:.0},{much:.0}")?;
    }
    Ok(())
}

fn partition(out: &mut impl Write, seed: u64) -> io::Result<()> {
    writeln!(
        out,
        "# note: {NODES} healthy nodes, 5% loss. A node counts those that it believes alive or \
         suspected, at the end of the interval. Messages and bytes are per node per period.\n\
         periods,network,lowest count,highest count,messages,bytes"
    )?;
    let mut simulation = warmed_up(NODES, 0.05, seed);
    let mut start = 0;
    for (network, cut_off, intervals) in [
        ("whole", 0, &[20][..]),
        ("split", NODES / 2, &[20; 4]),
        ("whole", 0, &[10, 10, 20, 40, 40]),
    ] {
        simulation.cut_off = (1..=cut_off).collect();
        for periods in intervals {
            let Rates {
                messages, bytes, ..
            } = rates(&mut simulation, *periods);
            let counts = simulation.nodes().values().map(Swim::present);
            let [low, high] = [counts.clone().min(), counts.max()].map(Option::unwrap_or_default);
            writeln!(
                out,
                "{start} to {},{network},{low},{high},{messages:.1},{bytes:.0}",
                start + periods
            )?;
            start += periods;
        }
    }
    Ok(())
}
