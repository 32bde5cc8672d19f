//! Writes the results in `JUnit`'s XML format, which most test reporting tools can read. There is a
//! test suite for each student, and a test case for each claim.

use std::time::{Duration, SystemTime};

use quick_junit::{NonSuccessKind, Report, SerializeError, TestCase, TestCaseStatus, TestSuite};

use super::scores::{ClaimScore, Scores, State, TaskScore};

pub(crate) fn junit(scores: &Scores, now: SystemTime) -> Result<String, SerializeError> {
    let now = humantime::format_rfc3339_seconds(now).to_string();
    let mut report = Report::new("exercises");
    for score in &scores.students {
        let mut suite = TestSuite::new(&score.student);
        suite.add_properties(
            score
                .interpreters()
                .into_iter()
                .map(|it| ("interpreter", it)),
        );
        for task in &score.tasks {
            suite.add_test_cases(task.claims.iter().map(|claim| case(task, claim)));
        }
        suite.timestamp = now.parse().ok();
        suite.time = suite.test_cases.iter().map(|case| case.time).sum();
        report.add_test_suite(suite);
    }
    // XML forbids these two characters, but the library removes only control characters.
    Ok(report
        .to_string()?
        .replace(['\u{fffe}', '\u{ffff}'], "\u{fffd}"))
}

fn case(task: &TaskScore, claim: &ClaimScore) -> TestCase {
    let mut case = TestCase::new(&claim.claim, TestCaseStatus::success());
    case.set_classname(format!("{} {}", task.task, task.title));
    case.time = Duration::try_from_secs_f64(claim.seconds).ok();
    if !claim.holds {
        let (kind, words) = match task.state {
            _ if !claim.is_graded => (NonSuccessKind::Error, "not graded"),
            _ if claim.is_vacuous => (NonSuccessKind::Failure, "not counted"),
            _ if claim.is_not_judged => (NonSuccessKind::Failure, "not judged"),
            State::Missing => (NonSuccessKind::Failure, "not handed in"),
            State::NotBegun => (NonSuccessKind::Failure, "not begun"),
            State::Broken => (NonSuccessKind::Failure, "does not compile"),
            State::Tried | State::NotGraded => (NonSuccessKind::Failure, "does not hold"),
        };
        let why = claim.why.as_deref().or(task.why.as_deref());
        case.status = TestCaseStatus::non_success(kind);
        case.status.set_type(words).set_message(words);
        case.status.set_description(why.unwrap_or_default());
    }
    case
}
