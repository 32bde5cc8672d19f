//! Shrinks a failure, describes it, and writes it to files.

use std::fs;
use std::path::PathBuf;

use super::options::{Options, Source};
use super::say;
use crate::check::Violation;
use crate::link::Link;
use crate::plan::Plan;
use crate::run::{RunOptions, run};
use crate::shrink::shrink;
use crate::story::trace;

/// The approximate step budget for shrinking a failure. This many steps take about a second.
const MAX_STEPS: u64 = 2_000_000;

/// The maximum length of a printed link in characters. Many programs cannot handle longer links.
const LONGEST_LINK: usize = 2000;

/// The report of a failure.
pub(super) struct Report {
    /// The original violation.
    found: Violation,
    events: usize,
    /// The number of runs that shrinking took, if the failure was shrunk.
    runs: Option<u32>,
    /// The shortest plan that was found.
    plan: Plan,
    trace: String,
}

impl Report {
    /// Shrinks a failure if requested, and creates its story: the trace of the run, as text.
    pub(super) fn of(options: &Options, plan: &Plan, violation: &Violation) -> Self {
        let only = options.only();
        let (short, seen, runs) = if options.shrinks {
            let shrunk = shrink(plan, violation, only, MAX_STEPS);
            (shrunk.plan, shrunk.violation, Some(shrunk.runs))
        } else {
            (plan.clone(), violation.clone(), None)
        };
        let run_options = RunOptions {
            story: true,
            only,
            ..RunOptions::default()
        };
        let story = run(&short, run_options).story.unwrap_or_default();
        Report {
            found: violation.clone(),
            events: plan.events.len(),
            runs,
            trace: trace(&short, Some(&seen), &story),
            plan: short,
        }
    }

    /// Returns the length of the story: the number of messages, then the number of lines. The seed
    /// breaks ties.
    pub(super) fn length(&self) -> (usize, usize, u64) {
        let is_message = |line: &&str| line.contains(" → ") || line.contains(" ↛ ");
        let messages = self.trace.lines().filter(is_message).count();
        (messages, self.trace.lines().count(), self.plan.seed)
    }

    /// Prints the report and writes it to files.
    pub(super) fn tell(&self, options: &Options) {
        let seed = self.plan.seed;
        say!("\n== seed {seed}: {}", self.found);
        if let Some(runs) = self.runs {
            say!(
                "shrunk in {runs} runs from {} events to {} events and {} mishaps",
                self.events,
                self.plan.events.len(),
                self.plan.mishaps.len(),
            );
        }
        say!("\n{}\n{}", self.plan, self.trace);
        write_files(options, &format!("seed-{seed}"), &self.plan, &self.trace);
        // The link must check the same property as this run. A violation of another property could
        // otherwise end the replay before it reaches this failure.
        let plan = Plan {
            only: options.only().or(self.plan.only),
            ..self.plan.clone()
        };
        let link = Link { plan, at: 0 }.to_string();
        if link.len() <= LONGEST_LINK {
            say!("open it in the playground: playground.html#{link}");
        }
        if let Source::Seeds(_) = options.source {
            let lean = match options.lean.to_string() {
                lean if lean.is_empty() => lean,
                lean => format!(" --lean \"{lean}\""),
            };
            say!("to repeat this run: cargo sim --seed {seed}{lean} --trace");
        }
    }
}

/// Writes a trace and a plan to files whose names begin with `name`, and prints their paths.
pub(super) fn write_files(options: &Options, name: &str, plan: &Plan, trace: &str) {
    for (name, contents) in [
        (format!("{name}.trace"), trace),
        (format!("{name}.plan.json"), &to_json(plan)),
    ] {
        match write(options, &name, contents) {
            Ok(path) => say!("written to {}", path.display()),
            Err(error) => eprintln!("{name} cannot be written: {error}"),
        }
    }
}

fn to_json(plan: &Plan) -> String {
    let json = serde_json::to_string_pretty(plan);
    json.unwrap_or_else(|error| format!("this plan cannot be written: {error}"))
}

fn write(options: &Options, name: &str, contents: &str) -> std::io::Result<PathBuf> {
    fs::create_dir_all(&options.out)?;
    let path = options.out.join(name);
    fs::write(&path, contents)?;
    Ok(path)
}
