//! Runs the tests of a task, one for each claim.
//!
//! Each test runs in its own process, so an infinite loop or a crash affects no other claim. If a
//! test fails, the result contains the failure message and whatever the student's code printed. The
//! test harness's own output is dropped.

use std::path::Path;
use std::process::Command;
use std::time::Duration;

use catalogue::{Claim, Task};

use crate::failure::Failure;
use crate::process::{Ended, Patience};
use crate::timed::{self, UNBOUNDED};

/// The time limit for testing a claim. Usually, a test takes a fraction of a second.
pub(crate) const LIMIT: Duration = Duration::from_secs(5);
/// What `todo!` prints before its message.
const TODO: &str = "not yet implemented";
/// What `lesson::claim` prints after a check whose output has nothing to do with a later failure.
const PASSED: &str = "check passed: ";
/// How the message of `lesson::claim` begins if the failure belongs to another claim.
pub(crate) const NOT_JUDGED: &str =
    "This claim was not judged, because its test stopped earlier:\n";
/// The maximum number of lines to show from the student's output.
const MAX_LINES: usize = 20;
/// A panic in one of these folders comes from a test, not from the student's code.
const TEST_FOLDERS: [&str; 2] = ["/tests/", "/tools/test/"];

/// The result of testing a claim.
#[derive(Clone, Debug, PartialEq, Eq)]
pub(crate) enum Outcome {
    Holds,
    /// The code reached a `todo!` with this message.
    Open(String),
    /// The test's message, and what the student's code printed before the failure.
    Fails {
        why: String,
        printed: String,
    },
    /// A failure that belongs to another claim stopped the test. The claim earns no point.
    NotJudged {
        why: String,
        printed: String,
    },
    TooLong,
    /// The process ended without a result.
    Died(String),
    /// Skipped: the test of an earlier claim timed out, so this test would probably time out too.
    NotTried,
    /// The machine kept the test from finishing, for this reason.
    NotGraded(String),
}

/// A claim and its result.
pub(crate) type Tried<'a> = (&'a Claim, Outcome);

/// Tests the claims of a task. Stops at the first timeout, because a student is waiting.
pub(crate) fn try_all<'a>(task: &'a Task, program: &Path) -> Result<Vec<Tried<'a>>, Failure> {
    try_each(&task.about.claims, program)
}

/// Tests these claims in order, up to the first timeout.
pub(crate) fn try_each<'a>(claims: &'a [Claim], program: &Path) -> Result<Vec<Tried<'a>>, Failure> {
    let mut tried: Vec<Tried<'a>> = Vec::new();
    for claim in claims {
        let outcome = match tried.last() {
            Some((_, Outcome::TooLong | Outcome::NotTried)) => Outcome::NotTried,
            _ => try_one(claim, program)?,
        };
        tried.push((claim, outcome));
    }
    Ok(tried)
}

pub(crate) fn try_one(claim: &Claim, program: &Path) -> Result<Outcome, Failure> {
    let mut command = Command::new(program);
    command
        .args(["--exact", &claim.test])
        .env("RUST_BACKTRACE", "0");
    let patience = Patience {
        limit: Some(LIMIT),
        remark: None,
    };
    let ended = timed::run(&mut command, patience, UNBOUNDED)?.judged()?;
    Ok(outcome(&claim.test, &ended))
}

/// Lists the tests in a test binary.
pub(crate) fn tests(program: &Path) -> Result<Vec<String>, Failure> {
    let patience = Patience {
        limit: Some(LIMIT),
        remark: None,
    };
    let ended = timed::run(Command::new(program).arg("--list"), patience, UNBOUNDED)?.judged()?;
    let names = ended
        .stdout
        .lines()
        .filter_map(|line| line.strip_suffix(": test"));
    Ok(names.map(str::to_owned).collect())
}

fn outcome(test: &str, ended: &Ended) -> Outcome {
    let Some(status) = ended.status else {
        return Outcome::TooLong;
    };
    let has_line = |start: &str| ended.stdout.lines().any(|line| line.starts_with(start));
    if status.success() && has_line("test result: ok. 1 passed;") {
        return Outcome::Holds;
    }
    if status.success() && has_line("test result: ok. 0 passed;") {
        return Outcome::Died(format!("the test `{test}` is missing"));
    }
    let section = ended
        .stdout
        .split_once(&format!("---- {test} stdout ----\n"));
    match section.and_then(|(_, section)| failure(section)) {
        Some(outcome) => outcome,
        None => Outcome::Died(format!(
            "the test process ended without a result ({status}). Does your code exit the process?"
        )),
    }
}

/// Splits what a failed test printed into the student's output and the panic message.
pub(crate) fn failure(section: &str) -> Option<Outcome> {
    let mut printed = Vec::new();
    let mut place = None;
    let mut words: Vec<&str> = Vec::new();
    for line in section.lines() {
        if let Some(at) = panicked_at(line) {
            // Keep only the last panic: it is the one that failed the test.
            place = Some(at);
            words.clear();
        } else if line == "failures:" {
            break;
        } else if line.starts_with("note: run with `RUST_BACKTRACE=1`") {
            // Skip this note wherever it occurs. Rust prints it after the first panic, which is not
            // necessarily the panic that failed the test.
        } else if line.starts_with(PASSED) {
            printed.clear();
        } else if place.is_some() {
            words.push(line);
        } else {
            printed.push(line);
        }
    }
    let place = place?;
    let words = words.join("\n").trim().to_owned();
    if let Some(rest) = words.strip_prefix(TODO) {
        return Some(Outcome::Open(rest.trim_start_matches(": ").to_owned()));
    }
    let path = format!("/{}", place.replace('\\', "/"));
    let is_in_test = TEST_FOLDERS.iter().any(|folder| path.contains(folder));
    let why = if is_in_test {
        words
    } else {
        format!("your code panicked at {place}: {words}")
    };
    let skipped = printed.len().saturating_sub(MAX_LINES);
    let printed = printed[skipped..].join("\n").trim().to_owned();
    Some(Outcome::Fails { why, printed })
}

/// Extracts the source location from a line that reports a panic.
fn panicked_at(line: &str) -> Option<&str> {
    let (thread, place) = line.split_once(" panicked at ")?;
    thread
        .starts_with("thread '")
        .then(|| place.trim_end_matches(':'))
}

#[cfg(all(test, unix))]
mod tests {
    use super::*;
    use std::os::unix::process::ExitStatusExt as _;
    use std::process::ExitStatus;

    fn ended(code: i32, stdout: &str) -> Ended {
        Ended {
            status: Some(ExitStatus::from_raw(code << 8)),
            stdout: stdout.to_owned(),
            stderr: String::new(),
            is_loud: false,
        }
    }

    fn failed(section: &str) -> Outcome {
        let stdout = format!(
            "\nrunning 1 test\ntest a ... FAILED\n\nfailures:\n\n---- a stdout ----\n{section}\n\n\
             failures:\n    a\n\ntest result: FAILED. 0 passed; 1 failed\n"
        );
        outcome("a", &ended(101, &stdout))
    }

    const NOTE: &str =
        "note: run with `RUST_BACKTRACE=1` environment variable to display a backtrace";

    #[test]
    fn a_test_that_passes_holds() {
        let stdout = "running 1 test\ntest a ... ok\n\ntest result: ok. 1 passed; 0 failed\n";
        assert_eq!(outcome("a", &ended(0, stdout)), Outcome::Holds);
    }

    #[test]
    fn a_todo_is_open_work_and_not_a_failure() {
        for thread in ["thread 'a'", "thread 'a' (17)"] {
            let section = format!(
                "\n{thread} panicked at exercises/01-a/src/t.rs:5:5:\n\
                 not yet implemented: count the ticks\n{NOTE}"
            );
            assert_eq!(
                failed(&section),
                Outcome::Open("count the ticks".to_owned())
            );
        }
    }

    #[test]
    fn a_failure_has_the_tests_message_and_the_output_before_it() {
        let section = format!(
            "seen 3\n\nthread 'a' (17) panicked at exercises/01-a/tests/t.rs:5:5:\n\
             the vote is lost\nfor ever\n{NOTE}"
        );
        let expected = Outcome::Fails {
            why: "the vote is lost\nfor ever".to_owned(),
            printed: "seen 3".to_owned(),
        };
        assert_eq!(failed(&section), expected);
    }

    #[test]
    fn the_output_of_a_check_that_passed_is_left_out() {
        let section = "ignored a message\ncheck passed: 05 Send\nseen 3\n\
                       thread 'a' panicked at tests/lesson.rs:5:5:\nthe vote is lost";
        let expected = Outcome::Fails {
            why: "the vote is lost".to_owned(),
            printed: "seen 3".to_owned(),
        };
        assert_eq!(failed(section), expected);
    }

    #[test]
    fn a_panic_of_the_student_s_own_code_says_where() {
        let section = format!(
            "thread 'a' panicked at exercises/01-a/src/t.rs:5:9:\nindex out of bounds\n{NOTE}"
        );
        let Outcome::Fails { why, .. } = failed(&section) else {
            panic!("it fails")
        };
        assert_eq!(
            why,
            "your code panicked at exercises/01-a/src/t.rs:5:9: index out of bounds"
        );
    }

    #[test]
    fn if_a_test_catches_a_panic_its_own_message_counts() {
        let section = format!(
            "\nthread 'a' (17) panicked at exercises/01-a/src/t.rs:5:9:\nindex out of bounds\n{NOTE}\n\
             \nthread 'a' (17) panicked at exercises/01-a/tests/t.rs:7:5:\nevery node stops"
        );
        let expected = Outcome::Fails {
            why: "every node stops".to_owned(),
            printed: String::new(),
        };
        assert_eq!(failed(&section), expected);
    }

    #[test]
    fn a_process_that_ends_early_has_proven_nothing() {
        let outcome_of = |code, stdout| outcome("a", &ended(code, stdout));
        assert!(matches!(
            outcome_of(0, "running 1 test\n"),
            Outcome::Died(_)
        ));
        let none = "running 0 tests\n\ntest result: ok. 0 passed; 0 failed\n";
        assert!(matches!(outcome_of(0, none), Outcome::Died(_)));
    }
}
