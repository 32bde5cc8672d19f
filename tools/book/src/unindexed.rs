//! Keeps speaker's notes, figures' labels and the text behind live clusters out of the search index.
//!
//! mdBook indexes all text, even hidden text, and has no setting to exclude an element. It does
//! skip comments, so this text passes through mdBook inside comments, which [`restore`] unwraps.

use std::borrow::Cow;
use std::fs;
use std::path::Path;
use std::sync::LazyLock;

use anyhow::{Context, Result};
use pulldown_cmark::{Event, Parser, Tag};
use regex::{Captures, Regex};
use walkdir::WalkDir;

static ELEMENT: LazyLock<Regex> = LazyLock::new(|| {
    Regex::new(
        r#"(?s)<svg[\s>].*?</svg>|<form[\s>].*?</form>|<aside class="notes[ "].*?</aside>|<div class="live-text">.*?</div>"#,
    )
    .expect("a constant pattern")
});
static TEXT: LazyLock<Regex> =
    LazyLock::new(|| Regex::new(r">(\s*[^<>\s][^<>]*)<").expect("a constant pattern"));
static COMMENT: LazyLock<Regex> =
    LazyLock::new(|| Regex::new(r"<!--unindexed ([^<>]*) -->").expect("a constant pattern"));

/// Wraps the text of a page's notes, figures, forms and live clusters in comments.
pub(crate) fn hide(markdown: &str) -> String {
    let mut hidden = String::new();
    let mut copied = 0;
    for (event, range) in Parser::new(markdown).into_offset_iter() {
        if event == Event::Start(Tag::HtmlBlock) {
            hidden += &markdown[copied..range.start];
            copied = range.end;
            hidden += &ELEMENT.replace_all(&markdown[range], |element: &Captures<'_>| {
                TEXT.replace_all(&element[0], "><!--unindexed $1 --><")
                    .into_owned()
            });
        }
    }
    hidden + &markdown[copied..]
}

/// Wraps text, which must be escaped for HTML, in a comment.
pub(crate) fn text(escaped: &str) -> String {
    format!("<!--unindexed {escaped} -->")
}

/// Undoes [`hide`] and [`text`] in every page of the rendered site.
pub(crate) fn restore(site: &Path) -> Result<()> {
    for entry in WalkDir::new(site) {
        let path = entry?.into_path();
        if path.extension().is_some_and(|it| it == "html") {
            let failed = || format!("cannot rewrite {}", path.display());
            let page = fs::read_to_string(&path).with_context(failed)?;
            if let Cow::Owned(restored) = COMMENT.replace_all(&page, "$1") {
                fs::write(&path, restored).with_context(failed)?;
            }
        }
    }
    Ok(())
}
