//! What `cargo run -p ch08-running-cluster -- --seed 1` prints.

use std::io::Write;

use ch01_single_node_cluster::Result;

use crate::{Setting, Simulated, Simulation};

/// The level of detail in the output.
#[derive(Clone, Copy, Debug, PartialEq, Eq)]
pub enum Detail {
    /// Elections, faults, installed snapshots, and proposals that were replaced or have an unknown
    /// outcome.
    Events,
    /// Everything that [`Detail::Events`] shows, and every message.
    Messages,
}

/// Runs a simulation with this setting, and prints what happens.
///
/// # Errors
/// Fails with a [`Failure`](crate::Failure) if a property is violated, or with an I/O error if the
/// output cannot be written.
pub fn tell<N: Simulated>(setting: Setting, detail: Detail, out: &mut dyn Write) -> Result<()> {
    let Setting {
        seed,
        drop,
        proposals,
    } = setting;
    writeln!(
        out,
        "Three nodes add {proposals} numbers. The seed is {seed}."
    )?;
    writeln!(out, "Each message is lost with a probability of {drop}.\n")?;
    let mut simulation = Simulation::<N>::new(setting)?;
    if detail == Detail::Messages {
        simulation.watch_messages();
    }
    loop {
        let step = simulation.step();
        for (time, news) in simulation.take_news() {
            writeln!(out, "{time:>11}  {news}")?;
        }
        if !step? {
            break;
        }
    }
    writeln!(
        out,
        "{:>11}  all nodes have the same state",
        simulation.now()
    )?;
    tell_end(&simulation, out)
}

fn tell_end<N: Simulated>(simulation: &Simulation<N>, out: &mut dyn Write) -> Result<()> {
    writeln!(out)?;
    for state in simulation.states() {
        writeln!(out, "{state}")?;
    }
    let (tally, traffic) = (simulation.tally(), simulation.network().traffic);
    let safety = simulation.safety();
    let rows = [
        ("messages sent", traffic.sent),
        ("  lost at random", traffic.dropped),
        ("  lost in a partition", traffic.cut_off),
        ("  sent to a crashed node", traffic.nobody_there),
        ("  delivered twice", traffic.twice),
        ("  delayed for a long time", traffic.late),
        ("  snapshots", traffic.snapshots),
        ("terms with a leader", safety.terms_led() as u64),
        ("partitions", tally.cuts),
        ("crashes", tally.stops),
        ("log compactions", safety.compactions()),
        ("snapshots installed", tally.installed),
        ("numbers proposed", tally.proposed),
        ("  acknowledged during faults", tally.in_the_storm),
        ("  acknowledged in total", tally.acknowledged),
        ("  unknown outcome", tally.unknown),
        ("repeated proposals", tally.retries),
        ("  after being replaced", tally.replaced),
        ("numbers in the log", safety.numbers() as u64),
    ];
    writeln!(out)?;
    for (name, count) in rows {
        writeln!(out, "{name:<32}{count:>6}")?;
    }
    let (steps, total) = (tally.steps, safety.total());
    writeln!(
        out,
        "\nAll checks passed after each of {steps} steps. The sum is {total} on every node,\n\
         and every acknowledged number is in the log exactly once."
    )?;
    Ok(())
}
