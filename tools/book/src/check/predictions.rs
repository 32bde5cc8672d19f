//! Checks that every prediction hides its answer, and that no answer hides a step.

use std::fs;

use anyhow::{Context, Result};

use crate::finding::{Finding, Problem};
use crate::page;
use crate::site::Site;
use crate::workspace::Workspace;

const QUESTION: &str = "> **Predict.**";
const ANSWER: &str = "<details class=\"answer\">";
/// A block with one of these changes a file, so a reader who skips it is lost.
const STEPS: [&str; 5] = [",append=", ",create=", ",edit=", ",replace=", ",try="];

pub(crate) fn check(site: &Site, workspace: &Workspace) -> Result<Vec<Finding>> {
    let mut findings = Vec::new();
    for rendered in &site.pages {
        let path = workspace.root.join(&rendered.markdown);
        let text =
            fs::read_to_string(&path).with_context(|| format!("cannot read {}", path.display()))?;
        for (start, _) in text.match_indices(QUESTION) {
            if let Some(problem) = problem(&text[start..]) {
                findings.push(problem.at(&rendered.markdown, page::line_of(&text, start)));
            }
        }
    }
    Ok(findings)
}

/// `text` begins with the question.
fn problem(text: &str) -> Option<Problem> {
    let mut rest = text
        .lines()
        .skip_while(|line| line.starts_with('>') || line.trim().is_empty());
    if rest.next() != Some(ANSWER) {
        return Some(Problem::new(
            "the answer to this prediction is not hidden",
            format!("put it into {ANSWER}, directly below the question"),
        ));
    }
    rest.take_while(|line| *line != "</details>")
        .any(|line| line.starts_with("```") && STEPS.iter().any(|step| line.contains(step)))
        .then(|| {
            Problem::new(
                "the answer to this prediction hides a change to a file",
                "move the question below that listing",
            )
        })
}
