//! Listings: a block that contains only `{{#include path:anchor}}` becomes a figure. Its caption is
//! the file's path, relative to the root of the repository.
//!
//! The caption is derived from the include, so it always names the right file. There are additional
//! rules for Rust: the workspace must compile the file, and a listing must not be too long.

use std::fs;
use std::path::{Path, PathBuf};

pub(super) use diagram::frame::escape_content as escape;

use super::anchor;
use crate::finding::Problem;
use crate::page::{self, Fence};
use crate::reader::instruction;
use crate::workspace::Workspace;

/// The maximum number of lines. A longer listing does not fit on a screen together with its
/// explanation.
pub(super) const MAX_LINES: usize = 40;

const HOW_TO_LIST: &str = "write only {{#include PATH:ANCHOR}} in the block, where PATH is a .rs \
     file of a workspace member, relative to the page";

/// Returns whether a block is a listing. Every Rust block is a listing. Any other block is a
/// listing if it contains only an include.
pub(crate) fn is_listing(fence: &Fence) -> bool {
    is_rust(fence) || included(fence).is_some()
}

/// Returns the figure that replaces the block.
pub(crate) fn expand(
    fence: &Fence,
    page_folder: &Path,
    workspace: &Workspace,
) -> Result<String, Problem> {
    let Some(argument) = included(fence) else {
        return Err(Problem::new("listing is not part of a crate", HOW_TO_LIST));
    };
    let listing = read(&argument, page_folder, workspace)?;
    if is_rust(fence) {
        check_rust(&listing, workspace)?;
        check_length(&listing)?;
    }
    let caption = listing
        .readers_name()
        .map_or_else(|| listing.caption(), instruction::only_to_read);
    Ok(figure(&caption, &fence.info, &listing.lines))
}

/// Lines of a file, with the file's path.
#[derive(Debug)]
pub(crate) struct Listing {
    file: PathBuf,
    /// The path relative to the root of the repository, with `/` as the separator.
    shown: String,
    anchor: Option<String>,
    lines: Vec<String>,
}

impl Listing {
    /// The lines. Those of an anchor lose their common indentation.
    pub(crate) fn lines(&self) -> &[String] {
        &self.lines
    }

    /// The file's path in the reader's crate, if it is part of that.
    fn readers_name(&self) -> Option<&str> {
        let (folder, in_chapter) = self.shown.strip_prefix("chapters/")?.split_once('/')?;
        let in_sitting = in_chapter
            .strip_prefix("sittings/")
            .and_then(|it| it.split_once('/'));
        start::Chapter::of_name(folder).map(|_| in_sitting.map_or(in_chapter, |it| it.1))
    }

    /// An example is shown in parts with no text between them, so each part's anchor names it.
    fn caption(&self) -> String {
        match &self.anchor {
            Some(anchor) if self.shown.contains("/examples/") => {
                format!("{}{}{anchor}", self.shown, instruction::SEPARATOR)
            }
            _ => self.shown.clone(),
        }
    }

    /// The file's path, relative to the root of the repository.
    pub(crate) fn shown(&self) -> &str {
        &self.shown
    }
}

/// Reads a listing. `argument` has the form `path`, `path:anchor` or `path:item`.
pub(crate) fn read(
    argument: &str,
    page_folder: &Path,
    workspace: &Workspace,
) -> Result<Listing, Problem> {
    let (path, anchor) = match argument.split_once(':') {
        Some((path, anchor)) => (path, Some(anchor.trim().to_string())),
        None => (argument, None),
    };
    let missing = |_| {
        Problem::new(
            format!("the included file {path} does not exist"),
            "correct the path; it is relative to the page's folder",
        )
    };
    let file = page_folder.join(path).canonicalize().map_err(missing)?;
    let Ok(inside) = file.strip_prefix(&workspace.root) else {
        return Err(Problem::new(
            format!("the included file {path} is outside the repository"),
            "include files of this repository only",
        ));
    };
    let shown = with_slashes(inside);
    let source = fs::read_to_string(&file).map_err(|error| {
        Problem::new(
            format!("the included file {shown} cannot be read: {error}"),
            "include a text file",
        )
    })?;
    let lines = match &anchor {
        None => anchor::whole(&source),
        Some(anchor) if is_line_range(anchor) => {
            return Err(Problem::new(
                format!("the include of {shown} uses line numbers (`{anchor}`)"),
                "name an anchor: the lines move when the file changes",
            ));
        }
        Some(items) if items.contains([' ', ':']) => anchor::cut_items(&source, items)?,
        Some(anchor) => anchor::cut(&source, anchor, &shown)?,
    };
    if lines.iter().all(|line| line.trim().is_empty()) {
        return Err(Problem::new(
            format!("the include of {argument} is empty"),
            "put the anchor around the lines to show",
        ));
    }
    Ok(Listing {
        file,
        shown,
        lines: match anchor {
            Some(_) => anchor::dedent(&lines),
            None => lines,
        },
        anchor,
    })
}

fn check_rust(listing: &Listing, workspace: &Workspace) -> Result<(), Problem> {
    let shown = &listing.shown;
    if listing.file.extension().is_none_or(|it| it != "rs") {
        return Err(Problem::new(
            format!("listing is not part of a crate: {shown} is not a .rs file"),
            HOW_TO_LIST,
        ));
    }
    if let Some(reason) = workspace.why_not_compiled(&listing.file) {
        return Err(Problem::new(
            format!("listing is not part of a crate: {shown} is not compiled, {reason}"),
            HOW_TO_LIST,
        ));
    }
    if listing.anchor.is_none() && listing.readers_name().is_none() {
        return Err(Problem::new(
            format!("listing of the whole file {shown}"),
            "name an anchor, as in PATH:ANCHOR, and show only the lines that matter",
        ));
    }
    Ok(())
}

fn check_length(listing: &Listing) -> Result<(), Problem> {
    let shown = &listing.shown;
    let length = listing.lines.len();
    if length > MAX_LINES {
        return Err(Problem::new(
            format!("listing of {length} lines of {shown}, more than {MAX_LINES}"),
            "show it in parts, each with its own anchor and its own explanation",
        ));
    }
    Ok(())
}

fn is_rust(fence: &Fence) -> bool {
    matches!(fence.language(), "rust" | "rs")
}

/// The argument of the include, if the block contains nothing else.
fn included(fence: &Fence) -> Option<String> {
    let body = fence.body.trim();
    match page::directives(body).as_slice() {
        [only] if only.name == "include" && only.range == (0..body.len()) => {
            Some(only.argument.clone())
        }
        _ => None,
    }
}

fn is_line_range(anchor: &str) -> bool {
    anchor
        .split(':')
        .all(|part| part.chars().all(|c| c.is_ascii_digit()))
}

/// mdBook hides lines of Rust that begin with `# `, and replaces `##` with `#`. Double the `#`, so
/// that the code is shown verbatim.
fn protect_from_hiding(line: &mut String) {
    let start = line.len() - line.trim_start().len();
    let rest = &line[start..];
    if rest == "#" || rest.starts_with("# ") || rest.starts_with("##") {
        line.insert(start, '#');
    }
}

/// Returns a code block with a caption. `info` is the text after the opening fence.
pub(super) fn figure(caption: &str, info: &str, lines: &[String]) -> String {
    let (caption, code) = (escape(caption), code_block(info, lines));
    // The blank line after the caption ends the HTML block, so the fence is parsed as Markdown.
    format!(
        "<figure class=\"listing\">\n<figcaption>{caption}</figcaption>\n\n{code}\n\n</figure>\n"
    )
}

pub(super) fn code_block(info: &str, lines: &[String]) -> String {
    let mut lines = lines.to_vec();
    if matches!(info.split([',', ' ']).next(), Some("rust" | "rs")) {
        lines.iter_mut().for_each(protect_from_hiding);
    }
    let fence = fence_longer_than_any_in(&lines);
    format!("{fence}{info}\n{}\n{fence}", lines.join("\n"))
}

pub(crate) fn fence_longer_than_any_in(lines: &[String]) -> String {
    let ticks = |line: &String| {
        let rest = line.trim_start();
        rest.len() - rest.trim_start_matches('`').len()
    };
    let longest = lines.iter().map(ticks).max().unwrap_or(0);
    "`".repeat(3.max(longest + 1))
}

fn with_slashes(path: &Path) -> String {
    let parts: Vec<_> = path.iter().map(|part| part.to_string_lossy()).collect();
    parts.join("/")
}

#[cfg(test)]
mod tests {
    use super::*;

    #[test]
    fn attributes_show_and_no_line_is_hidden() {
        for (source, written) in [
            ("#[derive(Debug)]", "#[derive(Debug)]"),
            ("    #![allow(dead_code)]", "    #![allow(dead_code)]"),
            ("# a comment in a string", "## a comment in a string"),
            ("  #", "  ##"),
            ("##", "###"),
        ] {
            let mut line = source.to_string();
            protect_from_hiding(&mut line);
            assert_eq!(line, written);
        }
    }

    #[test]
    fn code_with_a_fence_in_it_stays_one_block() {
        let lines = ["/// ```".to_string(), "````".to_string()];
        assert_eq!(fence_longer_than_any_in(&lines), "`````");
    }
}
