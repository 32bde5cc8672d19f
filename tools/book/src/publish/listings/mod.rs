//! Marks up code and output for reading, in the same way for the site, for print and for the EPUB.
//!
//! This is not part of the preprocessor, because `cargo book follow` needs the blocks as they are
//! written. `listings.css` styles the marks, and the syntax highlighter keeps them.

mod caption;
mod diff;
mod line;
mod output;
mod words;

use std::sync::LazyLock;

use regex::{Captures, Regex};

use super::page::pattern;
use crate::reader::instruction::Instruction;
use caption::Captions;
use line::Line;

pub(super) use line::keep_operators_whole;
pub(crate) use output::GUILLEMETS;

const TITLE: &str = "<h1 ";

/// Returns the page with its blocks marked up, except for its folded whole program. That would make
/// the page much larger, so `listings.js` wraps the lines of a file when a reader opens it.
pub(super) fn mark(page: &str) -> String {
    static PART: LazyLock<Regex> = LazyLock::new(|| {
        let program = r#"(?s:<details class="program".*?</details>)"#;
        let block = r"(?:<figcaption>[^<]*</figcaption>\s*)?<pre><code [^<]*</code></pre>";
        pattern(&format!("{TITLE}|{program}|{block}"))
    });
    let mut captions = Captions::default();
    let mark = |found: &Captures<'_>| {
        // In print.html, each title begins another page.
        if &found[0] == TITLE {
            captions = Captions::default();
        }
        block(&found[0], &mut captions).unwrap_or_else(|| found[0].to_owned())
    };
    PART.replace_all(page, mark).into_owned()
}

/// Takes the block apart without capture groups, which are slow on long text.
fn block(html: &str, captions: &mut Captions) -> Option<String> {
    let (caption, html) = match html.strip_prefix("<figcaption>") {
        Some(rest) => {
            let (caption, rest) = rest.split_once("</figcaption>")?;
            (Some(unescape(caption)), rest.trim_start())
        }
        None => (None, html),
    };
    let (class, rest) = html
        .strip_prefix("<pre><code class=\"")?
        .split_once("\">")?;
    let text = unescape(rest.split_once('<')?.0);
    let (place, text) = match class {
        "language-diff" if caption.is_some() => diff::split_off_place(&text),
        _ => (None, text.as_str()),
    };
    let is_step = caption
        .as_deref()
        .and_then(Instruction::of_caption)
        .is_some();
    let (class, lines) = marked(class, text, is_step);
    let caption = caption.map_or_else(String::new, |it| captions.next(&it, place));
    let code: String = lines.into_iter().map(Line::into_html).collect();
    let legend = output::legend(&code);
    Some(format!(
        "{caption}<pre><code class=\"{class}\">{code}</code>{legend}</pre>"
    ))
}

/// Returns the block's new classes, and its lines. A step is a block that the reader acts on.
fn marked(class: &str, text: &str, is_step: bool) -> (String, Vec<Line>) {
    let lines = text.split_inclusive('\n');
    let typed = if is_step { " to-type" } else { "" };
    let (kind, lines) = match class.split(' ').next().unwrap_or_default() {
        // listings.js highlights it in the language of its file instead.
        "language-diff" => return ("nohighlight changes".to_owned(), diff::lines(text)),
        "language-console" => (" terminal", output::session(text, is_step)),
        "language-sh" | "language-bash" | "language-powershell" => {
            (" terminal", lines.map(output::input).collect())
        }
        "language-text" => (typed, lines.map(output::plain).collect()),
        "language-rust" | "language-go" | "language-python" => {
            (typed, lines.map(Line::code).collect())
        }
        _ => (typed, lines.map(Line::command).collect()),
    };
    (format!("{class}{kind}"), lines)
}

/// Reverses mdBook's escaping of text.
fn unescape(html: &str) -> String {
    html.replace("&lt;", "<")
        .replace("&gt;", ">")
        .replace("&amp;", "&")
}
