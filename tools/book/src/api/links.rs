//! Turns code spans into links to the engine's documentation. [`FILE`] lists them, and explains
//! its own format.
//!
//! The rule: nothing is guessed. A name such as `tick` means the engine's method in one sentence
//! and the reader's in the next, so each link has an entry for its page.

use std::collections::BTreeMap;
use std::fs;
use std::ops::Range;
use std::path::{Path, PathBuf};

use anyhow::{Context, Result};
use mdbook_driver::book::Book;
use mdbook_preprocessor::{Preprocessor, PreprocessorContext};
use pulldown_cmark::{BlockQuoteKind, Event, Tag};

use crate::finding::{Finding, Problem};
use crate::page;

pub(crate) const FILE: &str = "book/data/api-links.toml";
/// The addresses in [`FILE`] are relative to this folder of the site.
pub(crate) const PREFIX: &str = "api/raft_kernel/";

/// For each page, maps quotations to addresses in the documentation.
pub(crate) struct ApiLinks(BTreeMap<PathBuf, BTreeMap<String, String>>);

impl ApiLinks {
    /// Reads [`FILE`]. A book without that file has no links.
    pub(crate) fn read(root: &Path) -> Result<Self> {
        let path = root.join(FILE);
        if !path.exists() {
            return Ok(Self(BTreeMap::new()));
        }
        let failed = || format!("cannot read {FILE}");
        let text = fs::read_to_string(path).with_context(failed)?;
        toml::from_str(&text).map(Self).with_context(failed)
    }

    /// Reports the entries that match nothing on their pages, which are in the folder `source`.
    /// A build skips such entries, so that a reworded sentence cannot keep the book offline.
    pub(crate) fn stale(&self, source: &Path) -> Vec<Finding> {
        let mut findings = Vec::new();
        for (page, links) in &self.0 {
            let text = fs::read_to_string(source.join(page)).unwrap_or_default();
            let spans = spans_in_prose(&text);
            for quote in links.keys().filter(|it| find(it, &text, &spans).is_none()) {
                let problem = Problem::new(
                    format!("\"{quote}\" is not in the prose of {}", page.display()),
                    "quote the page's first mention of the engine's item, or delete the entry",
                );
                findings.push(problem.at(FILE, None));
            }
        }
        findings
    }
}

impl Preprocessor for ApiLinks {
    fn name(&self) -> &'static str {
        "api-links"
    }

    fn run(&self, _: &PreprocessorContext, mut book: Book) -> Result<Book> {
        book.for_each_chapter_mut(|chapter| {
            let page = chapter.source_path.as_ref();
            let Some((page, links)) = page.and_then(|it| self.0.get_key_value(it)) else {
                return;
            };
            let up = "../".repeat(page.components().count() - 1);
            let text = &mut chapter.content;
            let spans = spans_in_prose(text);
            let places: BTreeMap<_, _> = links
                .iter()
                .filter_map(|(quote, address)| Some((find(quote, text, &spans)?, address)))
                .map(|(span, address)| ((span.start, span.end), address))
                .collect();
            // From the end, so that the other places do not move.
            for ((start, end), address) in places.into_iter().rev() {
                text.insert_str(end, &format!("]({up}{PREFIX}{address})"));
                text.insert(start, '[');
            }
        });
        Ok(book)
    }
}

/// Returns the first of `spans` that is the first code span of `quote`, with the same words around
/// it.
fn find<'a>(quote: &str, text: &str, spans: &'a [Range<usize>]) -> Option<&'a Range<usize>> {
    let (before, rest) = quote.split_at(quote.find('`')?);
    spans
        .iter()
        .find(|span| text[..span.start].ends_with(before) && text[span.start..].starts_with(rest))
}

/// Returns the code spans that may become links. A link in a prediction could give the answer away,
/// and one in folded text would be missed.
fn spans_in_prose(text: &str) -> Vec<Range<usize>> {
    let mut spans = Vec::new();
    let mut skip_until = 0;
    let mut folds = 0;
    for (event, range) in page::parse(text) {
        match event {
            Event::Start(
                Tag::Heading { .. }
                | Tag::Link { .. }
                | Tag::Image { .. }
                | Tag::BlockQuote(Some(BlockQuoteKind::Tip)),
            ) => skip_until = range.end.max(skip_until),
            Event::Html(html) | Event::InlineHtml(html) => {
                folds += html.matches("<details").count();
                folds = folds.saturating_sub(html.matches("</details>").count());
            }
            Event::Code(_) if folds == 0 && range.start >= skip_until => spans.push(range),
            _ => {}
        }
    }
    spans
}
