//! `{{#program 10b}}` shows the reader's whole crate, with one collapsed section per file.
//! Each section names the program's folder, which the EPUB shows instead.

use std::path::Path;

use start::{Chapter, Sources};

use super::listing;
use crate::finding::{Problem, counted};

/// Returns the sections that replace the directive.
pub(super) fn expand(argument: &str, root: &Path) -> Result<String, Problem> {
    let wrong = |why: String| {
        Problem::new(
            format!("cannot show the program `{argument}`: {why}"),
            "name a chapter or a sitting, such as 04 or 10b",
        )
    };
    let chapter = Chapter::parse(argument).ok_or_else(|| wrong("there is none".into()))?;
    let sources = Sources::finished(root, chapter).map_err(|error| wrong(error.to_string()))?;
    let folder = chapter
        .finished(root)
        .map_err(|error| wrong(error.to_string()))?;
    let folder = folder.strip_prefix(root).unwrap_or(&folder);
    let folder = folder.to_string_lossy().replace('\\', "/");
    let files = sources.files.iter();
    let sections = files.map(|(name, text)| section(&folder, name, text));
    Ok(sections.collect())
}

fn section(folder: &str, name: &str, text: &str) -> String {
    let language = match name.rsplit_once('.') {
        Some((_, "rs")) => "rust",
        Some((_, "toml")) => "toml",
        _ => "text",
    };
    let lines: Vec<String> = text.lines().map(str::to_owned).collect();
    format!(
        "<details class=\"program\" data-folder=\"{folder}\">\n<summary><code>{}</code> ({})</summary>\n\n{}\n\n</details>\n",
        listing::escape(name),
        counted(lines.len(), "line"),
        listing::code_block(language, &lines)
    )
}
