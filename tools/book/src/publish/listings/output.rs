//! Marks a program's output: what differs between runs, what is left out, and what must not wrap.

use std::sync::LazyLock;

use regex::Regex;

use super::line::Line;
use crate::publish::page::pattern;

/// In a `console` block, these enclose text that differs from run to run.
pub(crate) const GUILLEMETS: [char; 2] = ['«', '»'];

const VARIES: [&str; 2] = [
    "<span class=\"varies\" title=\"May differ in your run\">",
    "</span>",
];

/// A line of a `console` block.
pub(super) fn recorded(text: &str) -> Line {
    if text.trim() == "[...]" {
        return Line::new(&text.replace("[...]", "⋯ lines left out")).with_class("gap");
    }
    // The marks of an option and of varying text could overlap.
    if text.starts_with("$ ") && !text.contains(GUILLEMETS) {
        return Line::command(text);
    }
    let mut line = plain(&text.replace(GUILLEMETS, ""));
    let mut start = 0;
    for (index, part) in text.split(GUILLEMETS).enumerate() {
        if index % 2 == 1 && !part.is_empty() {
            line.mark(start..start + part.len(), VARIES);
        }
        start += part.len();
    }
    line
}

/// A line of output. Each is judged alone, so the sentences around a table still wrap.
pub(super) fn plain(text: &str) -> Line {
    static COLUMNS: LazyLock<Regex> = LazyLock::new(|| {
        let patterns = [
            // A row of a table. A single gap only sets off a label or a remark.
            r"[^ ]  +[^ ].*  +[^ \n]",
            // Lines and boxes.
            r"[─-╿]|[|+]-+[|+]|^\|.*\|",
            // The compiler's excerpt, and its carets.
            r"^ *[0-9]* \|",
            // A node's log, with a box for each entry.
            r"^ *node [0-9]+:.*\[[0-9]+ t[0-9]+ ",
        ];
        pattern(&patterns.join("|"))
    });
    // Text after a label, such as the grader's `Seen:`, stays to the right of it.
    static LABEL: LazyLock<Regex> = LazyLock::new(|| pattern("^ +[A-Za-z]{1,8}[: ] +"));
    let line = Line::new(text);
    if !text.starts_with("$ ") && COLUMNS.is_match(text) {
        line.with_class("columns")
    } else if let Some(label) = LABEL.find(text) {
        line.with_indent(label.end())
    } else {
        line
    }
}

/// Explains the marks in a block's HTML, if it has any. A phone and paper cannot show their titles.
pub(super) fn legend(html: &str) -> &'static str {
    if html.contains(VARIES[0]) {
        "<small><span class=\"varies\">dotted</span>: may differ in your run</small>"
    } else {
        ""
    }
}
