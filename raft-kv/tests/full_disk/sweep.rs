//! Runs one trial for each call that a member makes.

use std::collections::BTreeMap;
use std::panic::{AssertUnwindSafe, catch_unwind};
use std::path::{Path, PathBuf};
use std::process::Command;
use std::sync::{LazyLock, Mutex};
use std::thread;

use crate::common::support::output;
use crate::trial::Trial;

/// Calls in the form `CALL FILE N`, for the Nth call of this kind on this file.
pub(crate) type Calls = Vec<String>;

/// The number of trials that a test runs at once. A trial mostly waits.
const WORKERS: usize = 3;

/// A test ends after this many failed trials.
const MAX_FAILURES: usize = 3;

/// The compiled `fail_once.c`, or why this system cannot use it.
static WRAPPER: LazyLock<Result<PathBuf, &str>> = LazyLock::new(|| {
    output(Command::new("cc").arg("--version")).map_err(|_| "there is no C compiler")?;
    let source = Path::new(env!("CARGO_MANIFEST_DIR")).join("tests/full_disk/fail_once.c");
    let wrapper = Path::new(env!("CARGO_TARGET_TMPDIR")).join("fail_once");
    output(Command::new("cc").arg(source).arg("-o").arg(&wrapper)).unwrap();
    match Command::new(&wrapper).arg("true").status().unwrap().code() {
        Some(0) => Ok(wrapper),
        Some(77) => Err("this system has no seccomp notifications"),
        other => panic!("fail_once has ended with {other:?}"),
    }
});

/// Numbers the lines of a trace. The log fills its next pages with zeros, one write for each page,
/// so this keeps only the first two and the last two of consecutive writes to the log.
fn number(trace: &str) -> Calls {
    let lines: Vec<_> = trace.lines().collect();
    let (mut counts, mut calls) = (BTreeMap::new(), Calls::new());
    for run in lines.chunk_by(PartialEq::eq) {
        for (position, line) in run.iter().enumerate() {
            let count = counts.entry(line).or_insert(0);
            *count += 1;
            if *line != "write *.log" || position < 2 || position + 2 >= run.len() {
                calls.push(format!("{line} {count}"));
            }
        }
    }
    calls
}

/// Runs `work` without a fault, and then with each of its calls failing. Returns the calls that
/// were made to fail, or `None` if the sweep was skipped or limited to one call.
pub(crate) fn sweep(options: &str, work: impl AsyncFn(&mut Trial) + Sync) -> Option<Calls> {
    let wrapper = WRAPPER
        .as_ref()
        .inspect_err(|why| harness::needs::skip(why))
        .ok()?;
    let test = thread::current().name().unwrap_or_default().to_owned();
    let run = |fault: &str, files: Option<&[String]>| {
        let runtime = tokio::runtime::Builder::new_current_thread()
            .enable_all()
            .build();
        runtime.unwrap().block_on(async {
            let mut trial = Trial::new(wrapper, options, fault, files);
            work(&mut trial).await;
            trial.finish().await
        })
    };
    let usual = run("", None);
    if let Ok(fault) = std::env::var("FAULT") {
        assert!(
            run(&fault, Some(&usual.files)).has_failed,
            "the member made no such call"
        );
        return None;
    }

    let calls = number(&usual.trace);
    let remaining = Mutex::new(calls.iter());
    let (failed, failures) = (Mutex::new(Calls::new()), Mutex::new(Vec::new()));
    let next = || {
        let may_go_on = failures.lock().unwrap().len() < MAX_FAILURES;
        remaining.lock().unwrap().next().filter(|_| may_go_on)
    };
    let work_through = || {
        while let Some(fault) = next() {
            // The number of calls depends a little on timing, so a trial may not get to this one.
            let is_reached = || (0..2).any(|_| run(fault, Some(&usual.files)).has_failed);
            match catch_unwind(AssertUnwindSafe(is_reached)) {
                Ok(true) => failed.lock().unwrap().push(fault.clone()),
                Ok(false) => eprintln!("{test}: not reached: {fault}"),
                Err(_) => failures.lock().unwrap().push(format!(
                    "FAULT='{fault}' cargo test -p {} --test full_disk {test} -- --ignored",
                    env!("CARGO_PKG_NAME")
                )),
            }
        }
    };
    thread::scope(|scope| {
        for _ in 0..WORKERS {
            scope.spawn(work_through);
        }
    });
    let (failed, failures) = (failed.into_inner().unwrap(), failures.into_inner().unwrap());
    assert!(failures.is_empty(), "to replay:\n{}", failures.join("\n"));
    eprintln!(
        "{test}: {} of {} calls were made to fail",
        failed.len(),
        calls.len()
    );
    assert!(
        failed.len() >= calls.len() * 3 / 4,
        "too few calls were reached"
    );
    Some(failed)
}
