//! Runs the simulator and reads what it finds.

use std::fmt;
use std::fs;
use std::path::{Path, PathBuf};
use std::process::Command;
use std::str::FromStr;
use std::time::{Duration, Instant};

use toolkit::copy::read_text;
use toolkit::failure::Failure;
use toolkit::process::{self, Bounds, Ended, Patience};
use toolkit::say;

use crate::catalogue::{Lab, Proof};
use crate::engine::Subject;
use crate::waiting::Waiting;

/// The maximum number of failures to shrink. The shortest result is shown.
const CANDIDATES: u32 = 6;

/// The maximum number of seeds in a sample. A sample is a short trial run that
/// [`Simulator::find_hang`] uses to look for hangs and crashes.
const SAMPLE: u64 = 200;
/// The time limit for the whole sample. Usually, the sample takes less than a second.
const SAMPLE_LIMIT: Duration = Duration::from_secs(5);
/// The time limit for a seed that runs alone. Usually, a seed takes a few milliseconds.
const SEED_LIMIT: Duration = Duration::from_secs(10);
/// After a search has timed out, further samples are run to look for a rare infinite loop. This is
/// the time limit for that phase: once it has passed, no new sample starts.
const LAST_LOOK_LIMIT: Duration = Duration::from_secs(180);
/// If a sample hangs or crashes, its seeds are run one by one to find the cause. This is the time
/// limit for that phase: once it has passed, no new seed starts.
const DIAGNOSIS_LIMIT: Duration = Duration::from_secs(60);
/// The memory limit for the sample, in bytes. An infinite loop can also allocate memory without
/// bound.
const SAMPLE_MEMORY: u64 = 4 << 30;

/// A simulator that was compiled with a particular version of the engine.
#[derive(Clone, Debug)]
pub(crate) struct Simulator {
    pub(crate) program: PathBuf,
    /// Where it writes its findings.
    pub(crate) folder: PathBuf,
    pub(crate) subject: Subject,
}

/// The first and the last seed of a search.
#[derive(Clone, Copy, Debug, PartialEq, Eq)]
pub(crate) struct Seeds {
    pub(crate) first: u64,
    pub(crate) last: u64,
}

impl fmt::Display for Seeds {
    fn fmt(&self, f: &mut fmt::Formatter<'_>) -> fmt::Result {
        write!(f, "{}..{}", self.first, self.last)
    }
}

impl FromStr for Seeds {
    type Err = String;

    fn from_str(text: &str) -> Result<Self, String> {
        let numbers = text.split_once("..");
        let numbers = numbers.and_then(|(a, b)| Some((a.parse().ok()?, b.parse().ok()?)));
        match numbers {
            Some((first, last)) if first <= last => Ok(Seeds { first, last }),
            _ => Err("--seeds takes the first and the last seed, as in 1..1000".to_owned()),
        }
    }
}

/// What to search for, and where.
#[derive(Clone, Debug, PartialEq, Eq)]
pub(crate) struct Hunt {
    pub(crate) seeds: Seeds,
    /// The settings that are the same in all runs, in the format of `cargo sim --lean`.
    pub(crate) lean: String,
    /// The only property whose violation counts. `None` means that all properties count.
    pub(crate) property: Option<String>,
}

impl Hunt {
    /// The search that finds a lab's bug, or `None` if only a test finds it.
    pub(crate) fn of(lab: &Lab) -> Option<Self> {
        match &lab.proof {
            Proof::Seen {
                property,
                lean,
                seeds,
            } => Some(Hunt {
                seeds: Seeds {
                    first: 1,
                    last: *seeds,
                },
                lean: lean.clone(),
                property: Some(property.clone()),
            }),
            Proof::Unseen { .. } => None,
        }
    }
}

/// The shortest failure that was found.
#[derive(Clone, Debug, PartialEq, Eq)]
pub(crate) struct Story {
    /// The text of the trace.
    pub(crate) trace: String,
    /// The property that was violated.
    pub(crate) property: String,
    /// The run as a link for the playground. `None` for the simulator of `raft-node`, which does
    /// not print links.
    pub(crate) link: Option<String>,
}

/// Returns the error for an operation that has timed out.
pub(crate) fn timed_out(work: &str, limit: Duration) -> Failure {
    let minutes = limit.as_secs_f64() / 60.0;
    let is_one = limit == Duration::from_secs(60);
    let unit = if is_one { "minute" } else { "minutes" };
    Failure::Failed(format!(
        "{work} was stopped after {minutes} {unit}. `--minutes {}` allows more time",
        3.0 * minutes
    ))
}

/// A problem that `Simulator::search_with_progress` found.
#[derive(Clone, Debug, PartialEq, Eq)]
pub(crate) enum Finding {
    /// The engine violates a property.
    Failure(Story),
    /// The engine is still busy with this seed after [`SEED_LIMIT`].
    EndlessLoop { seed: u64 },
    /// The engine crashed the simulator. `stderr` is the simulator's error output.
    Crash { seed: u64, stderr: String },
}

impl Simulator {
    /// Runs the search for at most `limit`, and shows progress. An infinite loop in the engine
    /// would use up all of this time. To catch most such loops early, a small sample of the seeds
    /// runs first. If the search reaches the limit, further samples look for a loop that only a few
    /// seeds trigger.
    pub(crate) fn search_with_progress(
        &self,
        hunt: &Hunt,
        limit: Duration,
    ) -> Result<Option<Finding>, Failure> {
        let Seeds { first, last } = hunt.seeds;
        let waiting = Waiting::for_work("Running the first seeds.");
        let hang = match self.subject {
            Subject::Engine => self.find_hang(hunt, first)?,
            // Skip the search for hangs: each run of `cargo sim-node` has a fixed number of steps.
            Subject::Node => None,
        };
        drop(waiting);
        if hang.is_some() {
            return Ok(hang);
        }
        say!(
            "\nSearching seeds {}. Each seed gives a different run of a small cluster.",
            hunt.seeds
        );
        let out = self.folder.join("stories");
        let patience = Patience {
            limit: Some(limit),
            remark: None,
        };
        let ended = process::run_in_sight(&mut self.searching(hunt, &out)?, patience)?;
        if ended.status.is_some() || ended.is_loud {
            return Ok(result(&ended, &out)?.map(Finding::Failure));
        }
        if self.subject == Subject::Node {
            return Err(timed_out("the search", limit));
        }
        let began = Instant::now();
        let _waiting = Waiting::for_work("Time limit reached. Looking for a run that never ends.");
        let mut next = first;
        while next <= last && began.elapsed() < LAST_LOOK_LIMIT {
            let found = self.find_hang(hunt, next)?;
            if found.is_some() {
                return Ok(found);
            }
            next = next.saturating_add(SAMPLE);
        }
        Err(timed_out("the search", limit))
    }

    /// Runs [`SAMPLE`] seeds starting at `first`, and returns the first seed that hangs or crashes
    /// the simulator. Fails if the simulator rejects the options in `hunt`.
    fn find_hang(&self, hunt: &Hunt, first: u64) -> Result<Option<Finding>, Failure> {
        let last = hunt.seeds.last.min(first.saturating_add(SAMPLE - 1));
        let all = self.run_sample(hunt, Seeds { first, last }, SAMPLE_LIMIT)?;
        if all.status.and_then(|status| status.code()) == Some(2) {
            let why = all.stderr.lines().next().unwrap_or_default();
            return Err(Failure::Usage(why.to_owned()));
        }
        if has_result(&all) {
            return Ok(None);
        }
        let began = Instant::now();
        for seed in (first..=last).take_while(|_| began.elapsed() < DIAGNOSIS_LIMIT) {
            let alone = Seeds {
                first: seed,
                last: seed,
            };
            let ended = self.run_sample(hunt, alone, SEED_LIMIT)?;
            if !has_result(&ended) {
                return Ok(Some(match ended.status {
                    None => Finding::EndlessLoop { seed },
                    Some(_) => Finding::Crash {
                        seed,
                        stderr: ended.stderr.trim().to_owned(),
                    },
                }));
            }
        }
        // The engine is merely slow, or the time for the diagnosis is up.
        Ok(None)
    }

    fn run_sample(&self, hunt: &Hunt, seeds: Seeds, limit: Duration) -> Result<Ended, Failure> {
        let hunt = Hunt {
            seeds,
            ..hunt.clone()
        };
        let mut command = self.command(&hunt, &self.folder.join("sample"));
        // A sample only looks for hangs and crashes. So print at most one property violation, and
        // do not shrink any.
        command.args(["--as-it-is", "--shortest-of", &SAMPLE.to_string()]);
        command.args(["--jobs", "2"]);
        let patience = Patience {
            limit: Some(limit),
            remark: None,
        };
        let bounds = Bounds {
            input: "",
            memory: SAMPLE_MEMORY,
        };
        process::run_bounded(&mut command, patience, bounds)
    }

    /// Searches, and returns the shortest failure that was found, if any.
    pub(crate) fn search(&self, hunt: &Hunt) -> Result<Option<Story>, Failure> {
        let out = self.folder.join("stories");
        let ended = process::run(&mut self.searching(hunt, &out)?, Patience::default())?;
        result(&ended, &out)
    }

    /// The command that searches and writes the shortest failure to the folder `out`.
    fn searching(&self, hunt: &Hunt, out: &Path) -> Result<Command, Failure> {
        if out.is_dir() {
            // Remove the results of an earlier search.
            fs::remove_dir_all(out).map_err(|error| Failure::file("empty", out, &error))?;
        }
        let mut command = self.command(hunt, out);
        if self.subject == Subject::Engine {
            command.args(["--shortest-of", &CANDIDATES.to_string()]);
        }
        Ok(command)
    }

    fn command(&self, hunt: &Hunt, out: &Path) -> Command {
        let mut command = Command::new(&self.program);
        match self.subject {
            Subject::Engine => {
                command.args(["--seeds", &hunt.seeds.to_string(), "--lean", &hunt.lean]);
                command.arg("--out").arg(out);
            }
            Subject::Node => {
                // `cargo sim-node` takes a range with an exclusive end.
                let end = hunt.seeds.last.saturating_add(1);
                command.args(["--seeds", &format!("{}..{end}", hunt.seeds.first)]);
                command.arg("--short").arg(out);
            }
        }
        if let Some(property) = &hunt.property {
            command.args(["--property", property]);
        }
        command
    }
}

/// Whether the simulator neither hung nor crashed: it ended normally, or was stopped for printing
/// too much.
fn has_result(ended: &Ended) -> bool {
    let code = ended.status.and_then(|status| status.code());
    ended.is_loud || matches!(code, Some(0 | 1))
}

/// The failure that the simulator wrote to the folder `out`, if it found one.
fn result(ended: &Ended, out: &Path) -> Result<Option<Story>, Failure> {
    match ended.status.and_then(|status| status.code()) {
        Some(0) => Ok(None),
        Some(1) => {
            let story = Story::read(out)?;
            let link = link_in(&ended.stdout);
            Ok(Some(Story { link, ..story }))
        }
        _ => Err(Failure::Failed(format!(
            "the simulator stopped early: {}",
            ended.stderr.trim_end()
        ))),
    }
}

/// Finds the link to the playground in the output of `cargo sim`.
fn link_in(stdout: &str) -> Option<String> {
    let mut lines = stdout.lines();
    let link = lines.find_map(|line| line.split_once("playground.html#"));
    link.map(|(_, link)| link.trim().to_owned())
}

impl Story {
    /// Reads the single failure trace in `folder`.
    fn read(folder: &Path) -> Result<Self, Failure> {
        let failed = |error: &_| Failure::file("read the folder", folder, error);
        let names = fs::read_dir(folder).map_err(|error| failed(&error))?;
        let mut paths = names.filter_map(|name| name.ok().map(|it| it.path()));
        let trace = paths.find(|path| path.extension().is_some_and(|it| it == "trace"));
        let trace = trace.ok_or_else(|| {
            Failure::Failed(format!(
                "the simulator wrote no trace to {}",
                folder.display()
            ))
        })?;
        let trace = read_text(&trace)?;
        let property = trace
            .lines()
            .find_map(|line| line.strip_prefix("# property: "))
            .unwrap_or_default()
            .to_owned();
        Ok(Story {
            trace,
            property,
            link: None,
        })
    }

    /// Returns the trace with these header lines inserted after the format line.
    pub(crate) fn headed(&self, heading: &[(&str, String)]) -> String {
        let (format, rest) = self.trace.split_once('\n').unwrap_or((&self.trace, ""));
        let lines = heading
            .iter()
            .map(|(name, value)| format!("# {name}: {value}\n"));
        format!("{format}\n{}{rest}", lines.collect::<String>())
    }
}

#[cfg(all(test, unix))]
mod tests {
    use std::os::unix::fs::PermissionsExt as _;

    use super::*;

    /// A stand-in for the simulator that hangs if its seeds include 300.
    const PROGRAM: &str = "#!/bin/sh
first=${2%..*}
last=${2#*..}
if [ $first -le 300 ] && [ 300 -le $last ]; then
    sleep 600
fi
";

    #[test]
    fn a_rare_endless_loop_is_found_when_the_time_is_over() {
        let folder = tempfile::tempdir().unwrap();
        let program = folder.path().join("sim");
        fs::write(&program, PROGRAM).unwrap();
        fs::set_permissions(&program, fs::Permissions::from_mode(0o755)).unwrap();
        let simulator = Simulator {
            program,
            folder: folder.path().to_owned(),
            subject: Subject::Engine,
        };
        let hunt = Hunt {
            seeds: Seeds {
                first: 1,
                last: 1000,
            },
            lean: String::new(),
            property: None,
        };
        let finding = simulator.search_with_progress(&hunt, Duration::from_secs(2));
        assert_eq!(finding, Ok(Some(Finding::EndlessLoop { seed: 300 })));
    }
}
