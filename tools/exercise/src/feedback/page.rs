//! Lays out the page. It has no script, and needs no other file.

use std::collections::BTreeSet;
use std::fmt::Write as _;

use diagram::frame::{escape, escape_content};

use super::explanation;
use crate::failure::Failure;
use crate::grade::GradeOptions;
use crate::grade::scores::{Score, State, TaskScore};
use crate::{bank, stubs};

/// The last line of a page. A file without it is the teacher's, and is never removed.
pub(super) const SIGNATURE: &str = "<!-- Written by the Raft book's grader. -->\n";
/// The maximum number of pictures for a stage. With the usual seeds, a stage has fewer claims.
const MAX_PICTURES: usize = 12;

/// The page of the students `who`. `mark` is what their gradebook gets, in words.
pub(crate) fn page(
    who: &[&str],
    mark: Option<&str>,
    score: &Score,
    options: &GradeOptions,
) -> Result<String, Failure> {
    let mark = mark.or((score.not_graded > 0).then_some("No mark yet"));
    let mut body = mark.map_or(String::new(), |it| {
        format!("<p class=\"mark\">{}</p>\n", escape(it))
    });
    let _ = writeln!(body, "<p>Checks passed: {}.</p>", score.total());
    body += &overview(&score.tasks, options);
    for task in &score.tasks {
        body += &section(task, options)?;
    }
    body += &listings(&score.tasks);
    let html = format!(
        include_str!("page.html"),
        who = escape(&who.join(" & ")),
        diagram_style = diagram::STYLE,
        style = include_str!("page.css"),
        body = body,
    );
    Ok(html.replace(
        |it: char| it.is_control() && !it.is_whitespace(),
        "\u{fffd}",
    ) + SIGNATURE)
}

fn heading(task: &TaskScore) -> String {
    escape(&format!("{} {}", task.task, task.title))
}

/// The name of the file that was graded. If none was, it is not even certain whose the file is.
fn file(task: &TaskScore) -> Option<String> {
    let file = task
        .file
        .as_ref()
        .filter(|_| task.claims.iter().any(|it| it.is_graded))?;
    Some(escape(&file.to_string_lossy()))
}

fn overview(tasks: &[TaskScore], options: &GradeOptions) -> String {
    let has_weights = options.weights.are_given();
    let weight = if has_weights { "<th>Weight</th>" } else { "" };
    let mut html = format!("<table>\n<tr><th>Task</th><th>Checks</th>{weight}</tr>\n");
    for task in tasks {
        let (id, heading, score) = (&task.task, heading(task), task.in_words());
        let _ = write!(
            html,
            "<tr><td><a href=\"#{id}\">{heading}</a></td><td>{score}</td>"
        );
        if has_weights {
            let _ = write!(html, "<td>{}</td>", options.weights.of(task));
        }
        html += "</tr>\n";
    }
    html + "</table>\n"
}

fn section(task: &TaskScore, options: &GradeOptions) -> Result<String, Failure> {
    let mut html = format!("<h2 id=\"{}\">{}</h2>\n", task.task, heading(task));
    if let Some(file) = file(task) {
        let label = match task.state {
            State::NotBegun => "Found",
            _ => "Graded",
        };
        let _ = writeln!(html, "<p>{label}: <code>{file}</code></p>");
        if !task.others.is_empty() {
            let others = escape(&task.others.join(", "));
            let _ = writeln!(
                html,
                "<p>The best version counts. The others: {others}.</p>"
            );
        }
    }
    if let Some(version) = &task.interpreter {
        let _ = writeln!(html, "<p>Run with {}.</p>", escape(version));
    }
    html += match task.state {
        State::Missing => "<p>No answer to this task was found.</p>\n",
        State::NotBegun if task.why.is_some() => "",
        State::NotBegun => "<p>This file is the unchanged starter.</p>\n",
        State::Broken => "<p>It does not compile or start:</p>\n",
        State::NotGraded => {
            "<p>Not every check has a result yet. This is not a zero: \
             your teacher has been told why.</p>\n"
        }
        State::Tried => "",
    };
    if let Some(errors) = &task.doubtful_errors {
        html += "<p>If you do not get this error, tell your teacher which version of the language \
                 you use:</p>\n";
        html += &explanation::verbatim(errors, options);
    }
    match (task.state, &task.why) {
        (State::Broken, Some(why)) => html += &explanation::verbatim(why, options),
        (State::NotBegun, Some(why)) => {
            let _ = writeln!(html, "<p>{}</p>", escape(why));
        }
        (State::Tried | State::NotGraded, _) => html += &claims(task, options)?,
        _ => {}
    }
    Ok(html)
}

/// One mistake often fails several claims, so only the first failure is unfolded.
fn claims(task: &TaskScore, options: &GradeOptions) -> Result<String, Failure> {
    let mut html = String::new();
    let mut failed: Vec<_> = task.claims.iter().filter(|it| it.fails()).collect();
    failed.sort_by_key(|it| it.is_not_judged);
    for (place, claim) in failed.into_iter().enumerate() {
        let why = claim.why.as_deref().unwrap_or_default();
        let why = match &task.rerun {
            Some(rerun) => {
                explanation::of_run(why, (place < MAX_PICTURES).then_some(rerun), options)?
            }
            None if task.task.starts_with(bank::NAME) => explanation::statement(why, options),
            None => explanation::verbatim(why, options),
        };
        let verdict = if claim.is_not_judged {
            "Not judged"
        } else {
            "Fails"
        };
        let (open, claim) = (if place == 0 { " open" } else { "" }, escape(&claim.claim));
        let _ = writeln!(
            html,
            "<details{open}><summary><b class=\"fails\">{verdict}:</b> {claim}</summary>\n{why}</details>"
        );
    }
    for claim in &task.claims {
        if let Some(statement) = &claim.statement {
            let (claim, why) = (
                escape(&claim.claim),
                explanation::statement(statement, options),
            );
            let _ = writeln!(
                html,
                "<details open><summary><b>No verdict:</b> {claim}</summary>\n{why}</details>"
            );
        }
    }
    let passed: Vec<_> = task
        .claims
        .iter()
        .filter(|it| it.is_graded && !it.fails())
        .collect();
    if let Some(first) = passed.first() {
        let count = passed.len();
        let _ = if first.is_vacuous {
            let why = stubs::EXPLANATION;
            writeln!(
                html,
                "<details open><summary><b>{count} passed, but not counted</b></summary>\n<p>{why}</p><ul>"
            )
        } else {
            writeln!(
                html,
                "<details><summary><b>{count} passed</b></summary><ul>"
            )
        };
        for claim in passed {
            let _ = writeln!(html, "<li>{}</li>", escape(&claim.claim));
        }
        html += "</ul></details>\n";
    }
    Ok(html)
}

/// The files with their line numbers, because the student's own copies may have changed since.
fn listings(tasks: &[TaskScore]) -> String {
    let files = tasks.iter().filter_map(|it| file(it).zip(it.code.as_ref()));
    let mut html = String::new();
    for (file, code) in files.collect::<BTreeSet<_>>() {
        if html.is_empty() {
            html += "<h2>The files named above</h2>\n";
        }
        let _ = write!(
            html,
            "<details><summary><code>{file}</code></summary><pre class=\"wide listing\" tabindex=\"0\">"
        );
        for line in code.lines() {
            let _ = writeln!(html, "<span></span>{}", escape_content(line));
        }
        html += "</pre></details>\n";
    }
    html
}
