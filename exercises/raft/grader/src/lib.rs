//! The grader of the course "Write Raft yourself".
//!
//! `cargo exercise` compiles an engine's file together with a call of [`main`], and runs the
//! result. `raft-grader` is the same grader for an engine that is a program of its own.
//!
//! The rule: **only behaviour is judged.** The grader sees messages, writes, applied
//! entries and answers, and reports only what no correct engine could have done.
//!
//! | module | purpose |
//! |---|---|
//! | `cluster` | carries out *steps*, each one call of one node, and records them |
//! | `message` | a message of the course, or of the engine's own kind |
//! | `judge` | checks every output against the safety rules |
//! | `rule` | the rules, with their sections in the paper |
//! | `simulation` | produces steps: virtual time and a faulty network |
//! | `scenarios` | the named scenarios |
//! | `adversary`, `chaos` | the two kinds of random run |
//! | `liveness` | checks that a connected majority makes progress |
//! | `case` | runs a scenario or a seed, and examines its failure |
//! | `shrink` | removes the steps that a failure does not need |
//! | `story`, `report` | turn a run into a trace, and a failure into text |
//! | `language` | fits advice to the engine's language |
//! | `page` | turns a failure into a web page |
//! | `files` | writes and removes the picture and the page |
//! | `engine`, `worker`, `watchdog` | survive an engine that panics, hangs or crashes its process |
//! | `program` | the program `raft-grader`, for engines in any language |
//! | `cli` | the list of checks, and the output |

mod adversary;
mod case;
mod chaos;
mod cli;
mod cluster;
mod engine;
mod files;
mod judge;
mod language;
mod liveness;
mod message;
mod nodes;
mod page;
#[cfg(feature = "programs")]
mod program;
mod random;
mod report;
mod rule;
mod scenarios;
mod shrink;
mod simulation;
mod story;
mod watchdog;
mod worker;

use std::process::ExitCode;

use course_api::Node;

#[cfg(feature = "programs")]
pub use program::standalone;

/// Grades the engine `N` as the command line says. The exit code is 0 if it passes, 1 if it
/// fails, and 2 if it could not be graded.
pub fn main<N: Node + 'static>() -> ExitCode {
    if std::env::args_os()
        .nth(1)
        .is_none_or(|it| it != worker::ARGUMENT)
    {
        return cli::main(lexopt::Parser::from_env());
    }
    worker::work(|channel| {
        watchdog::start(channel.clone());
        Box::new(|io, id, peers, disk| Box::new(N::start(io, id, peers, disk)))
    })
}

/// A stage of the course. Each adds faults and rules to those before it.
#[derive(Clone, Copy, Debug, PartialEq, Eq, PartialOrd, Ord)]
enum Stage {
    Elections = 1,
    Replication,
    Safety,
    Persistence,
    Snapshots,
    Clients,
}

impl Stage {
    const ALL: [Stage; 6] = [
        Stage::Elections,
        Stage::Replication,
        Stage::Safety,
        Stage::Persistence,
        Stage::Snapshots,
        Stage::Clients,
    ];

    fn numbered(number: &str) -> Option<Stage> {
        Stage::ALL
            .into_iter()
            .find(|stage| number.parse() == Ok(stage.number()))
    }

    fn number(self) -> u8 {
        self as u8
    }
}
