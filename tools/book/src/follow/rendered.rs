//! Renders the chapters, and reads from their HTML what a reader sees: headings, captions and code.

use std::fs;
use std::path::{Path, PathBuf};
use std::rc::Rc;
use std::sync::LazyLock;

use anyhow::{Context, Result};
use regex::Regex;
use start::{BEFORE_OLDER_DATA, Chapter, OLDER_DATA};

use crate::finding::{Finding, Problem};
use crate::reader::instruction::Instruction;
use crate::reader::is_followed;
use crate::site;
use crate::workspace::Workspace;

pub(super) struct Page {
    /// `None` if the reader writes no crate on this page.
    pub(super) chapter: Option<Chapter>,
    /// The file name of the source.
    pub(super) name: String,
    /// The path of the source, relative to the root of the repository.
    pub(super) markdown: PathBuf,
    pub(super) blocks: Vec<Block>,
    /// The page of the reference that continues this one.
    pub(super) sequel: Option<Box<Page>>,
}

/// A block whose caption tells the reader to do something.
pub(super) struct Block {
    /// The nearest heading above the block.
    section: String,
    /// The position among the section's blocks, from 1.
    number: usize,
    pub(super) instruction: Instruction,
    pub(super) text: String,
}

impl Page {
    pub(super) fn finding(&self, block: &Block, problem: Problem) -> Finding {
        let what = format!(
            "section \"{}\", block {} ({}):\n{}",
            block.section, block.number, block.instruction, problem.what
        );
        Problem::new(what, problem.fix).at(&self.markdown, None)
    }
}

/// Renders the chapters into `folder`. Returns their pages in the order of the book, and the
/// problems with their listings.
pub(super) fn read(
    workspace: &Rc<Workspace>,
    folder: &Path,
    chapters: &[Option<Chapter>],
) -> Result<(Vec<Page>, Vec<Finding>)> {
    let chapter_of = |path: &Path| {
        let name = if path.with_extension("md") == Path::new(OLDER_DATA) {
            BEFORE_OLDER_DATA
        } else {
            path.to_str().filter(|it| is_followed(it))?
        };
        Some(Chapter::of_name(name)).filter(|it| chapters.contains(it))
    };
    let (rendered, findings) =
        site::render_only(workspace, folder, &|it| chapter_of(it).is_some())?;
    let mut pages = Vec::<Page>::new();
    for page in rendered {
        if let Some(chapter) = chapter_of(&page.html) {
            let html = fs::read_to_string(folder.join(&page.html))
                .with_context(|| format!("cannot read {}", page.html.display()))?;
            let page = Page {
                chapter,
                name: page.html.with_extension("md").display().to_string(),
                markdown: page.markdown,
                blocks: blocks(&html),
                sequel: None,
            };
            match pages.iter_mut().find(|it| it.name == BEFORE_OLDER_DATA) {
                Some(before) if page.name == OLDER_DATA => before.sequel = Some(page.into()),
                _ => pages.push(page),
            }
        }
    }
    Ok((pages, findings))
}

fn blocks(html: &str) -> Vec<Block> {
    static PART: LazyLock<Regex> = LazyLock::new(|| {
        let heading = "<h[1-6][^>]*>(?<heading>.*?)</h[1-6]>";
        let listing = r"<figcaption>(?<caption>[^<]*)</figcaption>\s*<pre[^>]*>(?<code>.*?)</pre>";
        Regex::new(&format!("(?s)<!--.*?-->|{heading}|{listing}")).expect("a constant pattern")
    });
    let mut blocks = Vec::new();
    let (mut section, mut number) = (String::new(), 0);
    for part in PART.captures_iter(html) {
        if let Some(heading) = part.name("heading") {
            (section, number) = (visible(heading.as_str()), 0);
        } else if let Some(caption) = part.name("caption")
            && let Some(instruction) = Instruction::of_caption(&visible(caption.as_str()))
        {
            number += 1;
            blocks.push(Block {
                section: section.clone(),
                number,
                instruction,
                // mdBook drops the last line break of a Rust listing.
                text: visible(&part["code"])
                    .lines()
                    .flat_map(|it| [it, "\n"])
                    .collect(),
            });
        }
    }
    blocks
}

/// Returns the text that a browser shows. mdBook hides the lines that it marks as `boring`.
fn visible(html: &str) -> String {
    static MARKUP: LazyLock<Regex> = LazyLock::new(|| {
        Regex::new(r#"(?s)<span class="boring">.*?</span>|<[^>]*>"#).expect("a constant pattern")
    });
    MARKUP
        .replace_all(html, "")
        .replace("&lt;", "<")
        .replace("&gt;", ">")
        .replace("&quot;", "\"")
        .replace("&#39;", "'")
        .replace("&amp;", "&")
}
