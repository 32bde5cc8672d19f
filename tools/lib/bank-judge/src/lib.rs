//! Judges the project "Your own bank". It checks nothing that `book/src/bank.md` does not specify.
//!
//! Each [`Promise`] has a scene, which is played on a new cluster. A `stage` provides the moves,
//! `rules` decides whether the answers are right, and `statement` explains a failure.
//!
//! The rule: a wrong answer or a crash breaks a promise at once. Silence does so only if it recurs
//! in every attempt, while the same cluster promptly adds to its sum.

mod customer;
mod promises;
mod rules;
mod scenes;
mod stage;
mod statement;

use std::fs;
use std::path::{Path, PathBuf};

use testbed::Program;
use toolkit::failure::Failure;

pub use promises::{MILESTONES, PROMISES, Promise};
use stage::{Stage, Stop};

const ATTEMPTS: usize = 3;

/// What the judge has found out about one promise.
#[derive(Clone, Debug)]
#[non_exhaustive]
pub enum Verdict {
    /// The scene was played to its end.
    Kept,
    /// The bank is at fault.
    Broken(Report),
    /// The scene could not be staged, perhaps because the machine is too slow.
    Undecided(Report),
}

/// The evidence for a verdict.
#[derive(Clone, Debug)]
#[non_exhaustive]
pub struct Report {
    /// Plain text, whose lines must not be joined.
    pub statement: String,
    /// Has the nodes' files and output, and the whole statement.
    pub folder: PathBuf,
}

/// Tests one promise of the bank in `executable`, in a new folder inside `scratch`.
/// A bank that breaks the first of [`PROMISES`] is no bank, and must earn nothing for the others.
///
/// Fails after Ctrl-C, or if `scratch` cannot be written.
pub fn judge(executable: &Path, scratch: &Path, promise: &Promise) -> Result<Verdict, Failure> {
    let (mut attempts, mut ignored) = (0, 0);
    loop {
        attempts += 1;
        let program = Program::new(executable, scratch)?;
        let mut stage = Stage::new(&program);
        let (why, is_broken) = match stage.found().and_then(|()| (promise.scene)(&mut stage)) {
            Ok(()) => return Ok(Verdict::Kept),
            Err(Stop::Interrupted) => return Err(Failure::Stopped),
            Err(Stop::Broken(why)) => (why, true),
            Err(Stop::Unstaged(why)) => (why, false),
            Err(Stop::Ignored(why)) => {
                ignored += 1;
                (why, ignored == ATTEMPTS)
            }
        };
        if !is_broken && attempts < ATTEMPTS {
            continue;
        }
        let statement = stage.close();
        let Promise { text, help, .. } = promise;
        // On a full disk, this fails, so a node that has stopped for that reason costs no points.
        let file = program.folder().join("statement.txt");
        fs::write(&file, format!("{text}.\n\n{}\n{why}\n", statement.whole()))
            .map_err(|error| Failure::file("write", &file, &error))?;
        let (verdict, ending): (fn(Report) -> Verdict, _) = if is_broken {
            (
                Verdict::Broken,
                format!("The promise: {text}.\nSee {help}."),
            )
        } else {
            let advice = "The nodes' output, or `cargo finale`, may show why.\n\
                          If this computer is busy, try again later.";
            (
                Verdict::Undecided,
                format!("No verdict in {ATTEMPTS} attempts. {advice}"),
            )
        };
        return Ok(verdict(Report {
            statement: format!("{}\n{why}\n\n{ending}", statement.excerpt()),
            folder: program.keep(),
        }));
    }
}
