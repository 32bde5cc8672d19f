//! Tests claims about untrusted code in a way that prevents the code from faking the result.
//!
//! An answer can print whatever a test harness prints, `test result: ok` included, and it can end
//! the process with exit code 0. So the grader trusts neither the harness's output nor the exit
//! code. Instead, it adds an extra test, the *witness*, to each task. The witness reads a secret
//! and a claim's name from standard input, calls the claim's test function, and prints the secret
//! when that function returns. Each claim gets a new secret, and the witness consumes the input
//! before any of the answer's code runs. The claim holds only if the secret appears in the output.
//!
//! One gap remains, because the answer runs in the witness's process. The answer cannot contain
//! `unsafe` code, but on Linux it could open its own memory as a file and search it for the secret.
//! Such an attempt is easy to spot in the answer's file.

use std::env;
use std::fmt::Write as _;
use std::path::Path;
use std::process::Command;
use std::thread;
use std::time::{Duration, Instant};

use catalogue::{Claim, Task};

use crate::claims::{self, Outcome};
use crate::failure::Failure;
use crate::process::{Bounds, Ended, Patience};
use crate::timed;

/// The name of the witness's test.
pub(crate) const WITNESS: &str = "witness_of_the_grader::tells";
/// The memory limit for a claim, in bytes.
const MEMORY: u64 = 2 << 30;
/// The environment variables that a test program inherits. All others are removed, because they may
/// contain private data.
const ENVIRONMENT: [&str; 2] = ["PATH", "SystemRoot"];

/// A tested claim with its outcome and the time that the test took.
#[derive(Debug)]
pub(crate) struct Trial<'a> {
    pub(crate) claim: &'a Claim,
    pub(crate) outcome: Outcome,
    pub(crate) took: Duration,
}

/// The code of the witness, which is appended to a task's tests.
pub(crate) fn witness_code(task: &Task) -> String {
    let mut calls = String::new();
    for Claim { test, .. } in &task.about.claims {
        // Writing to a String cannot fail.
        let _ = writeln!(calls, "            {test:?} => super::{test}(),");
    }
    format!(
        r#"
mod witness_of_the_grader {{
    #[test]
    fn tells() {{
        let words = std::io::read_to_string(std::io::stdin()).expect("a claim and a secret");
        let (claim, secret) = words.split_once(' ').expect("a claim and a secret");
        match claim {{
{calls}            _ => panic!("there is no claim {{claim}}"),
        }}
        println!("\n{{secret}}");
    }}
}}
"#
    )
}

/// Tests the claims of a task in parallel, each in its own process. So the task takes about as long
/// as its slowest claim, and an infinite loop does not use up the time limit of other claims.
pub(crate) fn try_all<'a>(
    task: &'a Task,
    program: &Path,
    limit: Duration,
    scratch: &Path,
) -> Result<Vec<Trial<'a>>, Failure> {
    in_parallel(&task.about.claims, |claim| {
        try_one(claim, program, limit, scratch)
    })
}

/// Calls `test` for each item, on a thread of its own.
pub(crate) fn in_parallel<'a, Item: Sync, Tested: Send>(
    items: &'a [Item],
    test: impl Fn(&'a Item) -> Result<Tested, Failure> + Sync,
) -> Result<Vec<Tested>, Failure> {
    thread::scope(|scope| {
        let items = items.iter();
        let running: Vec<_> = items.map(|item| scope.spawn(|| test(item))).collect();
        let trials = running.into_iter().map(|trying| {
            let broke_down = |_| Err(Failure::Failed("a test thread panicked".to_owned()));
            trying.join().unwrap_or_else(broke_down)
        });
        trials.collect()
    })
}

fn try_one<'a>(
    claim: &'a Claim,
    program: &Path,
    limit: Duration,
    scratch: &Path,
) -> Result<Trial<'a>, Failure> {
    let secret = secret()?;
    let input = format!("{} {secret}", claim.test);
    let began = Instant::now();
    let judge = |ended: Ended| outcome(&secret, &ended);
    let outcome = run(
        program,
        &["--exact", WITNESS],
        &input,
        limit,
        scratch,
        judge,
    )?;
    Ok(Trial {
        claim,
        outcome,
        took: began.elapsed(),
    })
}

/// Runs the tests that `filter` selects, with limits on time, memory and output. `judge` is called
/// only if the machine has let the run finish.
pub(crate) fn run(
    program: &Path,
    filter: &[&str],
    input: &str,
    limit: Duration,
    scratch: &Path,
    judge: impl Fn(Ended) -> Outcome,
) -> Result<Outcome, Failure> {
    let mut command = Command::new(program);
    command.args(filter).arg("--nocapture");
    command.current_dir(scratch).env_clear();
    let known = ENVIRONMENT
        .iter()
        .filter_map(|name| Some((name, env::var_os(name)?)));
    command.envs(known).env("RUST_BACKTRACE", "0");
    for name in ["TMPDIR", "TMP", "TEMP"] {
        command.env(name, scratch);
    }
    // By default, glibc reserves a lot of address space for each thread, and this space counts
    // towards the memory limit. So limit the number of malloc arenas.
    command.env("MALLOC_ARENA_MAX", "2");
    let bounds = Bounds {
        input,
        memory: MEMORY,
    };
    let patience = Patience {
        limit: Some(limit),
        remark: None,
    };
    let mut attempt = || {
        let timed = timed::run(&mut command, patience, bounds)?;
        let outcome = match timed.disturbance {
            Some(why) => Outcome::NotGraded(why.to_owned()),
            None => judge(timed.ended),
        };
        Ok((outcome, timed.is_held_up))
    };
    match attempt()? {
        // A few tests have deadlines in real time, so the load may have caused this failure.
        (Outcome::Fails { .. }, true) => attempt().map(|(outcome, _)| outcome),
        (outcome, _) => Ok(outcome),
    }
}

fn secret() -> Result<String, Failure> {
    let mut bytes = [0; 16];
    getrandom::fill(&mut bytes).map_err(|error| {
        Failure::Failed(format!(
            "cannot get random numbers from the system: {error}"
        ))
    })?;
    Ok(format!("{:032x}", u128::from_ne_bytes(bytes)))
}

/// Judges a test program, which passes only if it has printed `proof`.
pub(crate) fn outcome(proof: &str, ended: &Ended) -> Outcome {
    let Some(status) = ended.status else {
        return if ended.is_loud {
            Outcome::Died("it was stopped because it printed too much output".to_owned())
        } else {
            Outcome::TooLong
        };
    };
    if status.success() && ended.stdout.contains(proof) {
        return Outcome::Holds;
    }
    if !status.success()
        && let Some(outcome) = claims::failure(&ended.stderr)
    {
        return outcome;
    }
    let mut said = ended.stderr.lines().rev();
    let last = said.find(|line| !line.trim().is_empty() && !line.starts_with("note: "));
    let last = last.map_or(String::new(), |line| {
        format!(" Its last line of output: {line}")
    });
    Outcome::Died(format!(
        "the process ended before the test did ({status}).{last}"
    ))
}
