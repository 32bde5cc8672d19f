//! Marks up code and output for reading, in the same way for the site, for print and for the EPUB.
//!
//! This is not part of the preprocessor, because `cargo book follow` needs the blocks as they are
//! written. `book.css` styles the marks, and the syntax highlighter keeps them.

mod diff;
mod line;
mod output;
mod words;

use std::sync::LazyLock;

use regex::{Captures, Regex};

use super::page::pattern;
use line::Line;

pub(crate) use output::GUILLEMETS;

/// Returns the page with its blocks marked up, except for its folded whole program. That would make
/// the page much larger, so `listings.js` wraps the lines of a file when a reader opens it.
pub(super) fn mark(page: &str) -> String {
    static BLOCK: LazyLock<Regex> = LazyLock::new(|| {
        pattern(r#"(?s)<details class="program">.*?</details>|<pre><code [^<]*</code></pre>"#)
    });
    let mark = |found: &Captures<'_>| block(&found[0]).unwrap_or_else(|| found[0].to_owned());
    BLOCK.replace_all(page, mark).into_owned()
}

/// Takes the block apart without capture groups, which are slow on long text.
fn block(html: &str) -> Option<String> {
    let (mut class, rest) = html
        .strip_prefix("<pre><code class=\"")?
        .split_once("\">")?;
    let text = unescape(rest.split_once('<')?.0);
    let lines = text.split_inclusive('\n');
    let lines: Vec<Line> = match class.split(' ').next()? {
        "language-diff" => {
            // listings.js highlights it in the language of its file instead.
            class = "nohighlight changes";
            diff::lines(&text)
        }
        "language-console" => lines.map(output::recorded).collect(),
        "language-text" => lines.map(output::plain).collect(),
        "language-rust" | "language-go" | "language-python" => lines.map(Line::code).collect(),
        _ => lines.map(Line::command).collect(),
    };
    let code: String = lines.into_iter().map(Line::into_html).collect();
    let legend = output::legend(&code);
    Some(format!(
        "<pre><code class=\"{class}\">{code}</code>{legend}</pre>"
    ))
}

/// Reverses mdBook's escaping of text.
fn unescape(html: &str) -> String {
    html.replace("&lt;", "<")
        .replace("&gt;", ">")
        .replace("&amp;", "&")
}
