//! `{{#run ID …}}` lets the reader run and change a story of `stories.rs`. Each further line of the
//! directive is `QUESTION => ANSWER`.
//!
//! The module of `tools/stories` has the story and its program, and `live/start.js` adds the button.
//! So this leaves no trace in print, in the EPUB, or without scripts.

use super::listing::escape;
use crate::finding::Problem;
use crate::playground::Files;
use crate::publish::quotes;

/// Returns the HTML that replaces the directive.
pub(super) fn expand(argument: &str, files: Option<&Files>) -> Result<String, Problem> {
    let has_answers = |it: &(&str, &str)| it.1.lines().all(|line| line.contains(" => "));
    let parts = argument.split_once('\n').filter(has_answers);
    let (id, questions) = parts.ok_or_else(|| {
        let fix = "after the id, write each on its own line, as QUESTION => ANSWER";
        Problem::new("the story needs questions with answers", fix)
    })?;
    let questions = quotes::in_text(questions);
    let [id, questions] = [id, &questions].map(|it| escape(it.trim()).replace('"', "&quot;"));
    Ok(files.map_or_else(String::new, |files| {
        format!(
            "<div class=\"runner\" data-story=\"{id}\" data-files=\"{}/\" data-questions=\"{questions}\"></div>\n",
            files.folder()
        )
    }))
}
