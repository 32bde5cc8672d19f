//! The command line.

pub mod cluster;
pub mod detector;
pub mod network;
pub mod node;
pub mod repair;
pub mod rumour;
pub mod tables;
pub mod weekend;

use std::io::{self, Write};

use clap::{Parser, Subcommand, value_parser};

/// Chapter 16: nodes detect failures, in virtual time.
#[derive(Parser)]
struct Options {
    #[command(subcommand)]
    command: Command,
    /// The percentage of the detectors' messages that the network drops
    #[arg(long, global = true, default_value_t = 0)]
    #[arg(value_parser = value_parser!(u8).range(..=100))]
    drop_percent: u8,
    /// The same seed gives the same run
    #[arg(long, global = true, default_value_t = 1)]
    seed: u64,
}

#[derive(Subcommand)]
enum Command {
    #[command(flatten)]
    Fault(tables::Fault),
    /// Run a Raft cluster through two failures
    Weekend { scenario: weekend::Scenario },
    /// Count the periods until a crash is known, in clusters of these sizes
    Measure {
        #[arg(required = true, value_parser = value_parser!(u64).range(2..=1000))]
        sizes: Vec<u64>,
    },
}

fn main() -> io::Result<()> {
    let options = Options::parse();
    let (seed, drop_percent) = (options.seed, options.drop_percent);
    let lines = match options.command {
        Command::Weekend { scenario } => {
            let outcome = weekend::run(scenario, seed, drop_percent);
            outcome.map_err(io::Error::other)?.lines
        }
        Command::Fault(fault) => tables::beliefs(fault, seed, drop_percent),
        Command::Measure { sizes } => tables::measure(&sizes, seed, drop_percent),
    };
    match writeln!(io::stdout(), "{}", lines.join("\n")) {
        Err(error) if error.kind() == io::ErrorKind::BrokenPipe => Ok(()),
        result => result,
    }
}

#[test]
fn a_late_suspicion_does_not_undo_a_refutation() {
    use rumour::{Rumour, State};

    let rumour = |state, refutations| Rumour {
        node: 3,
        state,
        refutations,
    };
    let suspicion = rumour(State::Suspected, 0);
    let refutation = rumour(State::Alive, 1);
    assert!(suspicion.overrides(Rumour::alive(3)));
    assert!(refutation.overrides(suspicion));
    assert!(!suspicion.overrides(refutation));
    assert!(rumour(State::Gone, 0).overrides(refutation));
}
