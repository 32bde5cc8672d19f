//! Writes one student's results as Gradescope's `results.json`, with a test for each claim.
//!
//! The format is specified at <https://gradescope-autograders.readthedocs.io/en/latest/specs/>.

use serde_json::{Value, json};

use super::GradeOptions;
use super::scores::{ClaimScore, Score, TaskScore};

/// Gradescope requires a score, so this marks every place where it is incomplete.
const NOT_GRADED: &str = "NOT GRADED";

pub(super) fn results(score: &Score, options: &GradeOptions) -> String {
    let is_secret = options.secret.is_some();
    let tests = score.tasks.iter().flat_map(|task| {
        task.claims.iter().map(move |claim| {
            let mut test = test(task, claim, options.weights.of_claim(task));
            if is_secret && claim.test.starts_with("seeds-") {
                test["visibility"] = "after_published".into();
            }
            test
        })
    });
    // Students see the output at once. Both the total and the reason for an open claim could tell
    // them about the secret seeds. Gradescope itself hides the score while a test is hidden.
    let remarks = if is_secret {
        score.notes.clone()
    } else {
        score.remarks()
    };
    let summary = match score.not_graded {
        0 if is_secret => "The random runs are hidden until the marks are published.".to_owned(),
        0 => format!("{} of {} claims hold.", score.held, score.claims),
        open => format!(
            "{NOT_GRADED}: {open} of {} claims. This score is not final: it counts only the other \
             claims. Ask your teacher to grade the submission again.",
            score.claims
        ),
    };
    let versions = score
        .interpreters()
        .into_iter()
        .map(|it| format!("Run with {it}."));
    let output = [vec![summary], versions.collect(), remarks]
        .concat()
        .join("\n");
    let results = json!({
        "score": points(options.weights.earned(&score.tasks)),
        "output": output,
        // The default would render HTML from the student's file names.
        "output_format": "text",
        "extra_data": { "not_graded": score.not_graded },
        "tests": tests.collect::<Vec<_>>(),
    });
    format!("{results:#}\n")
}

fn test(task: &TaskScore, claim: &ClaimScore, worth: f64) -> Value {
    let name = format!("{} {}", task.task, claim.claim);
    let why = claim.why.as_deref().or(task.why.as_deref());
    if !claim.is_graded {
        return json!({
            "name": format!("{NOT_GRADED}: {name}"),
            // Without a status, a test that has no score would not stand out.
            "status": "failed",
            "output": why.unwrap_or_default(),
        });
    }
    json!({
        "name": name,
        "score": points(if claim.holds { worth } else { 0.0 }),
        "max_score": points(worth),
        "status": if claim.holds { "passed" } else { "failed" },
        "output": if claim.holds { "" } else { why.unwrap_or(task.state.words()) },
    })
}

/// Rounds to thousandths. A whole number has no decimal point.
fn points(number: f64) -> Value {
    let rounded = (number * 1000.0).round() / 1000.0;
    rounded.to_string().parse().unwrap_or_default()
}
