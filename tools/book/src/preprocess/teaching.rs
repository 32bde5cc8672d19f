//! `{{#timetable}}` and `{{#misconceptions NN}}` show tables for teachers. `catalogue` creates
//! them from the exercises and the chapters' pages, so they are always up to date.

use crate::finding::Problem;
use crate::workspace::Workspace;

const HOW_TO_FIX: &str = "make sure that `cargo exercise list` shows all exercises, and that each \
     chapter's page states its duration, as in **Minutes:** 25.";

/// Returns a table of the time that each chapter takes.
pub(crate) fn timetable(workspace: &Workspace) -> Result<String, Problem> {
    catalogue::timetable(&workspace.root).map_err(|what| Problem::new(what, HOW_TO_FIX))
}

/// Returns a collapsed table of the misconceptions behind wrong answers to the chapter's exercises.
/// The result is empty if the chapter has no exercises.
pub(crate) fn misconceptions(chapter: &str, workspace: &Workspace) -> Result<String, Problem> {
    let number = chapter.parse().map_err(|_| {
        Problem::new(
            format!("`{chapter}` is not the number of a chapter"),
            "write {{#misconceptions 01}}",
        )
    })?;
    let table = catalogue::misconceptions(&workspace.root, number)
        .map_err(|what| Problem::new(what, HOW_TO_FIX))?;
    if table.is_empty() {
        return Ok(table);
    }
    // After a blank line, the content of an HTML block is Markdown again.
    Ok(format!(
        "<details>\n<summary>Misconceptions behind wrong answers to the exercises</summary>\n\n\
         {table}\n</details>\n"
    ))
}
