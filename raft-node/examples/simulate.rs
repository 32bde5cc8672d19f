//! Runs the simulated cluster with many seeds: `cargo sim-node`.

#[path = "simulate/short.rs"]
mod short;

use std::io::{IsTerminal, Write, stderr, stdout};
use std::ops::Range;
use std::path::{Path, PathBuf};
use std::process::ExitCode;
use std::sync::Mutex;
use std::sync::atomic::{AtomicU64, Ordering};
use std::thread;
use std::time::{Duration, Instant};

use raft_node::testing::simulation::{Broken, Tally, UpgradeTally, run, run_upgrade};

const HELP: &str = "\
Runs simulated clusters and checks the guarantees of raft-node. Every tenth seed also runs a
cluster in which nodes are upgraded and rolled back.

Usage: cargo sim-node [OPTIONS]

  --seeds A..B  run these seeds (default: 0..1000)
  --seed N      run one seed
  --trace       with --seed: print all events with their virtual time
  --short DIR   run short simulations instead, which end with a power failure or a damaged log, and
                write the shortest failure to DIR, as a trace for a diagram
  --property P  with --short: look for violations of this property only
  --help        print this help

Exit status: 0 if all checks pass, 1 if one fails, 2 for invalid options.
";

struct Options {
    seeds: Range<u64>,
    trace: bool,
    short: Option<PathBuf>,
    property: Option<String>,
}

fn parse_options(arguments: impl Iterator<Item = String>) -> Result<Option<Options>, String> {
    let mut options = Options {
        seeds: 0..1000,
        trace: false,
        short: None,
        property: None,
    };
    let mut is_one = false;
    let mut arguments = arguments;
    while let Some(argument) = arguments.next() {
        let (name, value) = match argument.split_once('=') {
            Some((name, value)) => (name.to_owned(), Some(value.to_owned())),
            None => (argument, None),
        };
        let mut value = || {
            value
                .clone()
                .or_else(|| arguments.next())
                .unwrap_or_default()
        };
        match name.as_str() {
            "--help" | "-h" => return Ok(None),
            "--trace" => options.trace = true,
            "--short" => options.short = Some(value().into()),
            "--property" => options.property = Some(value()),
            "--seed" => {
                let text = value();
                let seed: u64 = text.parse().map_err(|_| format!("invalid seed `{text}`"))?;
                let end = seed.checked_add(1).ok_or("the seed is too large")?;
                options.seeds = seed..end;
                is_one = true;
            }
            "--seeds" => {
                let text = value();
                let seeds = text
                    .split_once("..")
                    .and_then(|(from, to)| Some(from.parse().ok()?..to.parse().ok()?));
                let seeds = seeds.filter(|seeds| !seeds.is_empty());
                options.seeds = seeds.ok_or(format!(
                    "invalid range `{text}`, expected one such as 0..1000"
                ))?;
                is_one = false;
            }
            other => return Err(format!("unknown option `{other}`")),
        }
    }
    if options.trace && options.short.is_some() {
        return Err("--trace cannot be used with --short, which writes its own trace".to_owned());
    }
    if options.trace && !is_one {
        return Err("--trace requires --seed N: it prints thousands of lines per seed".to_owned());
    }
    if options.short.as_deref() == Some(Path::new("")) {
        return Err("--short requires a folder".to_owned());
    }
    if options.property.is_some() && options.short.is_none() {
        return Err("--property requires --short".to_owned());
    }
    if let Some(property) = options.property.as_deref()
        && !short::PROPERTIES.contains(&property)
    {
        return Err(format!(
            "unknown property `{property}`, expected one of: {}",
            short::PROPERTIES.join(", ")
        ));
    }
    Ok(Some(options))
}

fn run_seed(seed: u64, trace: bool) -> Result<(Tally, UpgradeTally), Broken> {
    let result = std::panic::catch_unwind(|| {
        let tally = run(seed, trace)?;
        let upgrades = seed.is_multiple_of(10).then(|| run_upgrade(seed, trace));
        Ok((tally, upgrades.transpose()?.unwrap_or_default()))
    });
    result.unwrap_or_else(|_| {
        let what = "the run has panicked, with the message above. To replay a failed assertion, \
                    set CARGO_PROFILE_RELEASE_DEBUG_ASSERTIONS=true";
        let what = what.to_owned();
        Err(Broken { seed, at: 0, what })
    })
}

/// Runs the seeds on all cores. Returns the totals, and the failure with the lowest seed, if any.
fn search(options: &Options) -> ((Tally, UpgradeTally), Option<Broken>) {
    let next = AtomicU64::new(options.seeds.start);
    let found = Mutex::new((<(Tally, UpgradeTally)>::default(), None::<Broken>));
    let began = Instant::now();
    let threads = thread::available_parallelism().map_or(1, usize::from);
    thread::scope(|scope| {
        for number in 0..threads {
            let (next, found) = (&next, &found);
            scope.spawn(move || {
                let mut last_report = Instant::now();
                loop {
                    let seed = next.fetch_add(1, Ordering::Relaxed);
                    if seed >= options.seeds.end {
                        return;
                    }
                    let result = run_seed(seed, options.trace);
                    let mut found = found
                        .lock()
                        .unwrap_or_else(std::sync::PoisonError::into_inner);
                    match result {
                        Ok((tally, upgrades)) => {
                            found.0.0.add(&tally);
                            found.0.1.add(&upgrades);
                        }
                        Err(broken) => {
                            // The other threads finish the seeds they have started, but start no
                            // new ones.
                            next.store(options.seeds.end, Ordering::Relaxed);
                            if found
                                .1
                                .as_ref()
                                .is_none_or(|other| broken.seed < other.seed)
                            {
                                found.1 = Some(broken);
                            }
                        }
                    }
                    drop(found);
                    if number == 0
                        && stderr().is_terminal()
                        && last_report.elapsed() > Duration::from_secs(1)
                    {
                        last_report = Instant::now();
                        let seconds = began.elapsed().as_secs();
                        let _ = write!(
                            stderr(),
                            "\r{seed} of {} after {seconds} s ",
                            options.seeds.end
                        );
                    }
                }
            });
        }
    });
    found
        .into_inner()
        .unwrap_or_else(std::sync::PoisonError::into_inner)
}

fn main() -> ExitCode {
    let options = match parse_options(std::env::args().skip(1)) {
        Ok(Some(options)) => options,
        Ok(None) => {
            // Ignore errors: the reader may have closed the pipe.
            let _ = write!(stdout(), "{HELP}");
            return ExitCode::SUCCESS;
        }
        Err(why) => {
            eprintln!("{why}. See `cargo sim-node --help`");
            return ExitCode::from(2);
        }
    };
    if let Some(folder) = &options.short {
        let found = short::search(options.seeds.clone(), options.property.as_deref(), folder);
        let (text, code) = match found {
            Ok(None) => (
                format!("seeds {:?}: all checks passed\n", options.seeds),
                ExitCode::SUCCESS,
            ),
            Ok(Some(broken)) => (format!("{broken}\n"), ExitCode::FAILURE),
            Err(why) => {
                eprintln!("{why}");
                return ExitCode::FAILURE;
            }
        };
        let _ = write!(stdout(), "{text}");
        return code;
    }
    let ((tally, upgrades), broken) = search(&options);
    let (text, code) = if let Some(broken) = broken {
        let seed = broken.seed;
        let text = format!("{broken}\nreplay: cargo sim-node --seed {seed} --trace\n");
        (text, ExitCode::FAILURE)
    } else {
        let counts = tally.counts().into_iter().chain(upgrades.counts());
        let counts = counts.map(|(what, count)| format!("{count:>12} {what}\n"));
        let text = format!("seeds {:?}: all checks passed\n", options.seeds);
        (text + &counts.collect::<String>(), ExitCode::SUCCESS)
    };
    let _ = write!(stdout(), "{text}");
    code
}
