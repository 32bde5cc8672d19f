//! Writes the results as `scores.csv`, with a row for each student, for a spreadsheet.

use super::scores::{Score, Scores, State, TaskScore};
use super::table::shown;

/// Stands for a mark that is not known.
const OPEN: &str = "?";

pub(super) fn csv(scores: &Scores) -> String {
    let mut header = ["name", "id", "score", "out of", "percent", "status"]
        .map(text)
        .to_vec();
    for task in scores.students.iter().take(1).flat_map(|it| &it.tasks) {
        header.extend(["score", "status"].map(|it| text(&format!("{it} {}", task.task))));
    }
    header.extend(["notes", "submission"].map(text));
    if scores
        .students
        .iter()
        .any(|it| it.weighted_percent.is_some())
    {
        header.push(text("weighted percent"));
    }
    let stopped =
        (!scores.is_complete).then(|| vec![text("Grading was stopped before the next student")]);
    let students = scores.students.iter().map(row);
    let rows = [header].into_iter().chain(students).chain(stopped);
    // Without the byte-order mark, Excel does not read the file as UTF-8.
    rows.fold("\u{feff}".to_owned(), |all, row| {
        all + &row.join(",") + "\r\n"
    })
}

fn row(score: &Score) -> Vec<String> {
    let mark = |number: &dyn ToString, open: usize| match open {
        0 => number.to_string(),
        _ => OPEN.to_owned(),
    };
    let mut row = vec![
        text(&score.name),
        text(&score.id),
        mark(&score.held, score.not_graded),
        score.claims.to_string(),
        mark(&score.percent, score.not_graded),
        text(&status(&score.tasks)),
    ];
    for task in &score.tasks {
        row.push(mark(&task.held, task.not_graded()));
        row.push(text(&status(std::slice::from_ref(task))));
    }
    row.extend([text(&score.remarks().join(" | ")), text(&score.student)]);
    row.extend(score.weighted_percent.map(|it| mark(&it, score.not_graded)));
    row
}

fn status(tasks: &[TaskScore]) -> String {
    let held: usize = tasks.iter().map(|it| it.held).sum();
    let open: usize = tasks.iter().map(TaskScore::not_graded).sum();
    let has = |state| tasks.iter().any(|it| it.state == state);
    if open > 0 {
        return format!("not graded ({held} held, {open} open)");
    }
    let states = [State::Tried, State::Broken, State::NotBegun];
    let state = states.into_iter().find(|it| has(*it));
    state.unwrap_or(State::Missing).words().to_owned()
}

/// A field that a spreadsheet keeps as it is. Quotes do not stop it from computing `=1+1`, or from
/// reading `007` and `3-4` as a number and a date, but an apostrophe does.
fn text(field: &str) -> String {
    let field = shown(field);
    let is_word = field.starts_with(char::is_alphabetic)
        && !["true", "false"].contains(&field.to_lowercase().as_str());
    // A spreadsheet's numbers have 15 digits.
    let is_exact =
        field.len() <= 15 && field.parse::<u64>().is_ok_and(|it| it.to_string() == field);
    if is_word && field.chars().all(char::is_alphanumeric) || is_exact || field.is_empty() {
        return field;
    }
    let guard = if is_word { "" } else { "'" };
    format!("\"{guard}{}\"", field.replace('"', "\"\""))
}
