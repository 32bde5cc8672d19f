//! `{{#run ID | QUESTION | QUESTION}}` lets the reader run and change a story of `stories.rs`.
//!
//! The module of `tools/stories` has the story and its program, and `live/start.js` adds the button.
//! So this leaves no trace in print, in the EPUB, or without scripts.

use super::listing::escape;
use crate::finding::Problem;
use crate::playground::Files;

/// Returns the HTML that replaces the directive.
pub(super) fn expand(argument: &str, files: Option<&Files>) -> Result<String, Problem> {
    let (id, questions) = argument.split_once(" | ").ok_or_else(|| {
        let fix = "write {{#run ID | QUESTION}}";
        Problem::new("the story has no question to try", fix)
    })?;
    let [id, questions] = [id, questions].map(|it| escape(it).replace('"', "&quot;"));
    Ok(files.map_or_else(String::new, |files| {
        format!(
            "<div class=\"runner\" data-story=\"{id}\" data-files=\"{}/\" data-questions=\"{questions}\"></div>\n",
            files.folder()
        )
    }))
}
