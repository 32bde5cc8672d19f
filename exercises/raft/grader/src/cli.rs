//! The grader's command line. Its only user is `exercise-tool`, which documents the options.

use std::collections::BTreeMap;
use std::fmt::Write as _;
use std::io::{self, Write as _};
use std::path::PathBuf;
use std::process::ExitCode;
use std::sync::Mutex;
use std::sync::atomic::{AtomicUsize, Ordering};
use std::thread;
use std::time::{Duration, Instant};

use lexopt::{Arg, ValueExt as _};

use crate::Stage;
use crate::case::{Case, Presentation};
use crate::files;
use crate::random::mix;
use crate::report;
use crate::scenarios::SCENARIOS;
use crate::worker::{self, Finding, Job, NEWLINE, Outcome};

/// The number of seeds that a stage has.
const SEEDS: u64 = 300;
/// The seeds of one check. A teacher's score has a point for each such batch.
const BATCH: u64 = 100;
/// How many of the last lines that the engine printed are shown in the terminal.
const PRINTED_LINES: usize = 20;

#[derive(Clone, Copy, PartialEq, Eq)]
enum Format {
    Report,
    /// Only the trace of the run that the report would show.
    Trace,
    /// A line for each check of the stage as soon as it ends, even after a failure. Tabs separate
    /// its name, its claim, `pass`, `fail` or `unjudged`, its seconds, the likely mistake and the
    /// explanation. That of a single case also has the logs, and ends with the shortest run's trace.
    Scores,
    /// The lines of `Scores` for an engine that passes. Nothing is run.
    List,
}

struct Options {
    stage: Stage,
    only: Option<Case>,
    seeds: u64,
    /// The teacher's secret, from which the seeds are derived. Empty for the public seeds.
    secret: String,
    format: Format,
    /// Where a run is drawn. Its page has the same name, with `.html`.
    svg: Option<PathBuf>,
    /// How the user calls the tool, for the command that replays a run.
    tool: String,
    job: Job,
}

impl Options {
    /// The command that runs `case` again.
    fn replay(&self, case: Case) -> String {
        let engine = &self.job.file_arguments;
        format!("{} check {}{engine}", self.tool, case.arguments())
    }
}

/// A scenario, those of an earlier stage, or a batch of seeds.
struct Check {
    name: String,
    claim: String,
    cases: Vec<Case>,
}

pub(crate) fn main(parser: lexopt::Parser) -> ExitCode {
    match parse(parser)
        .map_err(|error| error.to_string())
        .and_then(|options| grade(&options))
    {
        Ok((text, passes)) => {
            // A closed pipe is not the grader's problem.
            let _ = io::stdout().write_all(text.as_bytes());
            ExitCode::from(u8::from(!passes))
        }
        Err(why) => {
            eprintln!("{why}");
            ExitCode::from(2)
        }
    }
}

fn parse(mut parser: lexopt::Parser) -> Result<Options, lexopt::Error> {
    let stage = Stage::numbered(&parser.value()?.string()?).ok_or("the stages are 1 to 6")?;
    let mut options = Options {
        stage,
        only: None,
        seeds: SEEDS,
        secret: String::new(),
        format: Format::Report,
        svg: None,
        tool: "cargo exercise".to_owned(),
        job: Job {
            program: None,
            cases: Vec::new(),
            presentation: Presentation::Shrunk,
            columns: 80,
            file_arguments: String::new(),
        },
    };
    while let Some(arg) = parser.next()? {
        match arg {
            Arg::Long("seed") => options.only = Some(Case::Seed(stage, parser.value()?.parse()?)),
            Arg::Long("scenario") => {
                let name = parser.value()?.string()?;
                let case = Case::named(&name).filter(|case| case.stage() <= stage);
                options.only = Some(case.ok_or_else(|| {
                    let own = SCENARIOS
                        .iter()
                        .filter(|it| it.stage == stage)
                        .map(|it| it.name);
                    format!(
                        "raft.{} has no scenario `{name}`. It has: {}",
                        stage.number(),
                        own.collect::<Vec<_>>().join(", ")
                    )
                })?);
            }
            Arg::Long("seeds") => options.seeds = parser.value()?.parse()?,
            // On standard input, the engine cannot read the secret as it can read an argument.
            Arg::Long("secret-from-input") => {
                options.secret = io::read_to_string(io::stdin()).map_err(|it| it.to_string())?;
            }
            Arg::Long("full") => options.job.presentation = Presentation::Full,
            Arg::Long("trace") => options.format = Format::Trace,
            Arg::Long("scores") => options.format = Format::Scores,
            Arg::Long("svg") => options.svg = Some(parser.value()?.into()),
            Arg::Long("columns") => options.job.columns = parser.value()?.parse()?,
            Arg::Long("list") => options.format = Format::List,
            Arg::Long("run") => options.job.program = Some(parser.value()?.string()?),
            Arg::Long("tool") => options.tool = parser.value()?.string()?,
            Arg::Long("replay-with") => {
                options.job.file_arguments = format!(" {}", parser.value()?.string()?);
            }
            _ => return Err(arg.unexpected()),
        }
    }
    // Shrinking each failure would take a slow language past the stage's time limit.
    if options.format == Format::Scores && options.job.program.is_some() && options.only.is_none() {
        options.job.presentation = Presentation::Unshrunk;
    }
    Ok(options)
}

fn checks(options: &Options) -> Vec<Check> {
    let single = |case: Case| match case {
        Case::Scenario(it) => Check {
            name: it.name.to_owned(),
            claim: it.claim.to_owned(),
            cases: vec![case],
        },
        Case::Seed(..) => Check {
            name: case.to_string(),
            claim: "a run with random faults".to_owned(),
            cases: vec![case],
        },
    };
    if let Some(case) = options.only {
        return vec![single(case)];
    }
    // Each stage has its own score, but a student wants to know if an earlier stage has broken.
    let is_scored = matches!(options.format, Format::Scores | Format::List);
    let first = if is_scored {
        options.stage
    } else {
        Stage::Elections
    };
    let scenarios = SCENARIOS
        .iter()
        .filter(|it| (first..=options.stage).contains(&it.stage));
    let mut checks: Vec<_> = scenarios.map(|it| single(Case::Scenario(it))).collect();
    let mut size = BATCH;
    if !is_scored {
        // Each check starts a process, which takes a while in some languages.
        checks.dedup_by(|next, kept| {
            let stage = kept.cases[0].stage();
            let is_merged = stage < options.stage && stage == next.cases[0].stage();
            if is_merged {
                kept.cases.append(&mut next.cases);
            }
            is_merged
        });
        // Three batches would leave one of two cores idle for half of the time.
        size /= 2;
    }
    let secret = options
        .secret
        .bytes()
        .fold(0, |hash, byte| mix(hash, byte.into()));
    // A secret seed is cut to nine digits, so that it is easy to type and gives no other away.
    let seed = |number| {
        if options.secret.is_empty() {
            number
        } else {
            mix(secret, number) % 1_000_000_000
        }
    };
    for batch in 0..options.seeds.div_ceil(size) {
        let numbers = batch * size + 1..=options.seeds.min((batch + 1) * size);
        checks.push(Check {
            name: format!("seeds-{}-{}", numbers.start(), numbers.end()),
            claim: format!(
                "random runs {} to {} break no rule",
                numbers.start(),
                numbers.end()
            ),
            cases: numbers
                .map(|number| Case::Seed(options.stage, seed(number)))
                .collect(),
        });
    }
    checks
}

/// Runs the checks on all cores, and prints their scores if those are wanted. Otherwise, the
/// outcomes end with the first failure.
fn run(checks: &[Check], options: &Options) -> Result<Vec<Outcome>, String> {
    let (next, end) = (AtomicUsize::new(0), AtomicUsize::new(checks.len()));
    let outcomes = Mutex::new(BTreeMap::new());
    let work = || {
        loop {
            let place = next.fetch_add(1, Ordering::Relaxed);
            if place >= end.load(Ordering::Relaxed) {
                return;
            }
            let began = Instant::now();
            let result = worker::run(&Job {
                cases: checks[place].cases.clone(),
                ..options.job.clone()
            });
            match &result {
                Ok(outcome) if options.format == Format::Scores => {
                    let line = score(&checks[place], outcome, began.elapsed(), options);
                    // A closed pipe is not the grader's problem.
                    let _ = io::stdout().write_all(line.as_bytes());
                }
                Ok(Outcome::Passed) => {}
                _ => drop(end.fetch_min(place + 1, Ordering::Relaxed)),
            }
            if let Ok(mut outcomes) = outcomes.lock() {
                outcomes.insert(place, result);
            }
        }
    };
    let cores = thread::available_parallelism().map_or(1, usize::from);
    thread::scope(|scope| (0..cores.min(8)).for_each(|_| drop(scope.spawn(work))));
    let outcomes = outcomes.into_inner().map_err(|error| error.to_string())?;
    outcomes.into_values().take(end.into_inner()).collect()
}

/// Returns the output, and whether the exit code is 0.
fn grade(options: &Options) -> Result<(String, bool), String> {
    let checks = checks(options);
    if options.format == Format::List {
        let line = |check| score(check, &Outcome::Passed, Duration::ZERO, options);
        return Ok((checks.iter().map(line).collect(), true));
    }
    let outcomes = run(&checks, options)?;
    let last = match outcomes.last() {
        Some(Outcome::Found(finding)) => Some(finding),
        Some(Outcome::Unjudged(why)) if options.format != Format::Scores => {
            return Err(format!("the engine was not judged. {why}"));
        }
        _ => None,
    };
    match options.format {
        Format::Scores | Format::List => Ok((String::new(), true)),
        Format::Trace => match last {
            Some(finding) if !finding.trace.is_empty() => Ok((finding.trace.clone(), true)),
            Some(finding) => Err(format!(
                "this failure has no run to show:\n{}",
                finding.summary
            )),
            None => Err(
                "nothing fails. To see a run that passes, add --full and a seed or a scenario"
                    .to_owned(),
            ),
        },
        Format::Report => {
            let has_run = last.is_some_and(|finding| !finding.trace.is_empty());
            if let Some(path) = options.svg.as_ref().filter(|_| !has_run) {
                files::remove(path);
            }
            let passes = last.is_none_or(|finding| !finding.is_failure);
            let mut text = overview(&checks, outcomes.len() - usize::from(!passes), options);
            if let Some(finding) = last {
                text += &explanation(
                    checks[outcomes.len() - 1].cases[finding.place],
                    finding,
                    options,
                );
            }
            Ok((text, passes))
        }
    }
}

/// Lists the checks, of which the first `passed` have passed. Those of an earlier stage share a
/// line, and so do the seeds.
fn overview(checks: &[Check], passed: usize, options: &Options) -> String {
    let mut rows: Vec<(&str, String, String)> = Vec::new();
    for (place, check) in checks.iter().enumerate() {
        let mark = match place.cmp(&passed) {
            std::cmp::Ordering::Less => "holds",
            std::cmp::Ordering::Equal => "FAILS",
            std::cmp::Ordering::Greater => "  ?  ",
        };
        let (name, claim) = match check.cases[0] {
            _ if options.only.is_some() => (check.name.clone(), check.claim.clone()),
            Case::Seed(..) => (
                format!("{} seeds", options.seeds),
                "runs with random faults break no rule".to_owned(),
            ),
            Case::Scenario(it) if it.stage < options.stage => (
                format!("raft.{}", it.stage.number()),
                "its scenarios still pass".to_owned(),
            ),
            Case::Scenario(_) => (check.name.clone(), check.claim.clone()),
        };
        match rows.last_mut() {
            Some(row) if row.1 == name && place == passed => row.0 = mark,
            Some(row) if row.1 == name => {}
            _ => rows.push((mark, name, claim)),
        }
    }
    let width = rows.iter().map(|row| row.1.len()).max().unwrap_or(0);
    rows.iter()
        .fold(String::new(), |mut text, (mark, name, claim)| {
            let _ = writeln!(text, "  {mark}  {name:width$}  {claim}");
            text
        })
}

fn printed(finding: &Finding) -> String {
    let mut text = String::new();
    if !finding.printed.is_empty() {
        text += "\nThe last lines that your code printed (io.note puts a line into the diagram):\n";
        let earlier = finding.printed.len().saturating_sub(PRINTED_LINES);
        for line in finding.printed.range(earlier..) {
            let _ = writeln!(text, "  {}", line.text);
        }
    }
    text
}

fn explanation(case: Case, finding: &Finding, options: &Options) -> String {
    let mut text = format!("\n{}{}", finding.summary, finding.picture);
    text += &printed(finding);
    if finding.trace.is_empty() {
        return text;
    }
    let replay = options.replay(case);
    let _ = writeln!(text, "\nReplay:  {replay}");
    if options.job.presentation != Presentation::Full {
        text += "         (add --full for the run before it was shortened)\n";
    }
    if let Some(path) = &options.svg {
        let html = finding.page.complete(&finding.printed, &replay);
        text += &files::write(path, &finding.trace, &html);
    }
    text
}

fn score(check: &Check, outcome: &Outcome, took: Duration, options: &Options) -> String {
    let (result, mistake, why) = match outcome {
        Outcome::Passed => ("pass", "", String::new()),
        Outcome::Found(it) => {
            let replay = options.replay(check.cases[it.place]);
            let why = if options.only.is_some() {
                let logs = it
                    .picture
                    .rfind(report::LOGS)
                    .map_or("", |at| &it.picture[at..]);
                format!(
                    "{}{logs}{}Replay: {replay}\n{}",
                    it.summary,
                    printed(it),
                    it.trace
                )
            } else {
                format!("{}Replay: {replay}", it.summary)
            };
            ("fail", it.mistake.as_str(), why)
        }
        Outcome::Unjudged(why) => ("unjudged", "", why.clone()),
    };
    let (seconds, why) = (took.as_secs_f64(), why.replace('\n', NEWLINE));
    format!(
        "{}\t{}\t{result}\t{seconds:.2}\t{mistake}\t{why}\n",
        check.name, check.claim
    )
}
