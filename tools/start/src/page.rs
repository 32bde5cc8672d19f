//! Finds the pages on which the reader writes code, and their fenced blocks.
//!
//! This does without a Markdown parser, so that `cargo start` compiles in seconds. If mdBook
//! renders other blocks than these, `cargo book follow` fails.

use std::io;
use std::path::Path;

use crate::chapter::{Chapter, letter};
use crate::sources::read_text;

pub(crate) const FOLDER: &str = "book/src";

/// The page of the reference whose listings let our copy of chapter 14 open older data. They count
/// as the end of the page [`BEFORE_OLDER_DATA`], but a reader can skip them.
pub const OLDER_DATA: &str = "reference/older-releases.md";
/// The page that [`OLDER_DATA`] continues.
pub const BEFORE_OLDER_DATA: &str = "14-history.md";

/// A page of a chapter in which the reader writes code.
#[derive(Debug, Clone, PartialEq, Eq)]
#[non_exhaustive]
pub struct Page {
    /// The whole chapter.
    pub chapter: Chapter,
    /// The chapter or sitting that ends with this page, and so has its program in `chapters/`.
    pub ends: Option<Chapter>,
    /// What readers call it: `04`, or `18b` if the chapter has several pages.
    pub name: String,
    /// The path of the Markdown file in the repository.
    pub file: String,
}

impl Page {
    /// Returns the pages in the order of the book. Fails if `SUMMARY.md` cannot be read.
    pub fn all(repository: &Path) -> io::Result<Vec<Self>> {
        let summary = read_text(&repository.join(FOLDER).join("SUMMARY.md"))?;
        let links = summary.split("](").skip(1);
        let files: Vec<(Chapter, &str)> = links
            .filter_map(|link| Some((Chapter::of_name(link)?, link.split_once(')')?.0)))
            .collect();
        let mut pages = Vec::new();
        for files in files.chunk_by(|a, b| a.0 == b.0) {
            for (index, &(chapter, file)) in (0..26).zip(files) {
                let whole = (usize::from(index) + 1 == files.len()).then_some(chapter);
                let mut name = chapter.to_string();
                name.extend((files.len() > 1).then(|| letter(index)));
                pages.push(Self {
                    chapter,
                    ends: whole.or(chapter.sitting(index.into())),
                    name,
                    file: format!("{FOLDER}/{file}"),
                });
            }
        }
        Ok(pages)
    }
}

pub(crate) struct Block<'a> {
    /// The line of the opening fence, counted from 1.
    pub(crate) line: usize,
    /// The text after the opening fence.
    pub(crate) info: &'a str,
    pub(crate) body: String,
}

/// Returns the fenced blocks, including those in lists and quotes.
pub(crate) fn blocks(text: &str) -> Vec<Block<'_>> {
    let mut blocks = Vec::new();
    let mut lines = text.lines().zip(1..);
    while let Some((opening, line)) = lines.next() {
        let bare = opening.trim_start_matches([' ', '>']);
        let info = bare.trim_start_matches(['`', '~']);
        let fence = &bare[..bare.len() - info.len()];
        if fence.len() < 3 || info.contains('`') {
            continue;
        }
        let indent = opening.len() - bare.len();
        let body = lines
            .by_ref()
            .map(|(text, _)| text.get(indent..).unwrap_or_default().trim_end())
            .take_while(|text| !text.starts_with(fence))
            .flat_map(|text| [text, "\n"])
            .collect();
        blocks.push(Block { line, info, body });
    }
    blocks
}
