//! Marks a terminal's text: what is typed, what differs between runs, what is left out, and what
//! must not wrap.

use std::sync::LazyLock;

use regex::Regex;

use super::line::Line;
use crate::publish::page::pattern;
use crate::reader::transcript;

/// In a `console` block, these enclose text that differs from run to run.
pub(crate) const GUILLEMETS: [char; 2] = ['«', '»'];

const VARIES: [&str; 2] = [
    "<span class=\"varies\" title=\"May differ in your run\">",
    "</span>",
];

/// The lines of a `console` block. Only in the reader's own terminal is `>` a prompt too.
pub(super) fn session(text: &str, is_readers: bool) -> Vec<Line> {
    let mut continues = false;
    let line = |text: &str| {
        let is_input = continues
            || text.starts_with("$ ")
            || (is_readers && transcript::input_of(text.trim_end()).is_some());
        continues = is_input && text.trim_end().ends_with('\\');
        if is_input {
            input(text)
        } else {
            recorded(text)
        }
    };
    text.split_inclusive('\n').map(line).collect()
}

/// A line that is typed into a terminal.
pub(super) fn input(text: &str) -> Line {
    // The marks of an option and of varying text could overlap.
    let line = if text.contains(GUILLEMETS) {
        recorded(text)
    } else {
        Line::command(text)
    };
    line.with_class("command")
}

fn recorded(text: &str) -> Line {
    if text.trim() == "[...]" {
        return Line::new(&text.replace("[...]", "⋯ lines left out")).with_class("gap");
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
            // A row whose first columns are empty. Wrapped, it would be a few letters wide.
            r"^ {24}",
            // Lines and boxes.
            r"[─-╿]|[|+]-+[|+]|^\|.*\|",
            // The compiler's excerpt, and its carets.
            r"^ *[0-9]* \|",
            // A row of chapter 08's chart.
            r"^node [0-9]+  [.cLx]+\s*$",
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
