//! `{{#problems practice}}` asks problems, and `{{#problems quiz}}` makes a teacher's sheets.

use playground::problems::{self, Quiz};

use super::playground::place;
use crate::finding::Problem;
use crate::playground::Files;

/// Returns the HTML that replaces the directive. Print and the EPUB get one fixed sheet to practise on.
pub(super) fn expand(kind: &str, files: Option<&Files>) -> Result<String, Problem> {
    let sheets = match kind {
        "practice" => Quiz::new("the printed book", 1).map(|it| it.sheets),
        "quiz" => Ok(Vec::new()),
        _ => Err(format!("there are no problems named `{kind}`")),
    };
    let sheets = sheets.map_err(|why| Problem::new(why, "write `practice` or `quiz`"))?;
    let (tasks, answers): (String, String) = sheets.iter().flatten().map(list_items).unzip();
    let sheet = format!(
        "<ol>{tasks}</ol>\n<details><summary>Answers</summary><ol>{answers}</ol></details>\n"
    );
    let content = if sheets.is_empty() { "" } else { &sheet };
    Ok(place(files, &format!(" data-kind=\"{kind}\""), content))
}

/// Returns the task and its answer.
fn list_items(problem: &problems::Problem) -> (String, String) {
    let problems::Problem {
        situation,
        question,
        answer,
        reason,
        ..
    } = problem;
    let row = |(log, id): (&Vec<usize>, u64)| {
        let entries: Vec<_> = log.iter().map(|term| format!("t{term}")).collect();
        format!("\n   n{id} {}", entries.join(" "))
    };
    let rows: String = problem.logs().iter().zip(1..).map(row).collect();
    (
        format!("<li><p>{situation} {question}</p><pre>index  1  2  3  4  5{rows}</pre></li>\n"),
        format!("<li><b>{answer}.</b> {reason}</li>\n"),
    )
}
