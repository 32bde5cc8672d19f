//! Writes one line of a block as HTML, so that it can wrap with a hanging indent.

use std::ops::Range;
use std::sync::LazyLock;

use diagram::frame::escape_content as escape;
use regex::Regex;

use crate::publish::page::pattern;

/// A line of this length fits every screen. It gets no element, which keeps the pages small.
const ALWAYS_FITS: usize = 34;
/// Code of this length without a space may not fit beside its indentation.
const LONG_WORD: usize = 20;
/// As in `listings.css`.
const TAB_SIZE: usize = 4;

/// Tags add no characters, so the text is copied as it was written.
pub(super) struct Line {
    /// With its line break, if it has one.
    text: String,
    /// The column of the first word of `text`.
    indent: usize,
    class: Option<&'static str>,
    /// A diff's first column, which comes before `text`.
    sign: Option<char>,
    /// Each tag with its offset in `text`.
    tags: Vec<(usize, &'static str)>,
}

impl Line {
    pub(super) fn new(text: &str) -> Self {
        Self {
            text: text.to_owned(),
            indent: indent_of(text),
            class: None,
            sign: None,
            tags: Vec::new(),
        }
    }

    /// A line whose long paths and chains of calls wrap between their names.
    pub(super) fn code(text: &str) -> Self {
        let mut line = Self::new(text);
        let mut start = 0;
        for word in text.split_inclusive(' ') {
            if word.len() > LONG_WORD && start + word.len() > ALWAYS_FITS {
                for (index, around) in word.as_bytes().windows(3).enumerate() {
                    let offset = match around {
                        [b'.', b'.', b'a'..=b'z'] => 2,
                        [_, b'.', b'a'..=b'z'] => 1,
                        [_, b'(', next] | [b':', b':', next] if !b")\n".contains(next) => 2,
                        _ => continue,
                    };
                    line.tags.push((start + index + offset, "<wbr>"));
                }
            }
            start += word.len();
        }
        line
    }

    /// A line whose options stay whole. Browsers would break `--join` after the hyphens.
    pub(super) fn command(text: &str) -> Self {
        let mut line = Self::new(text);
        let mut start = 0;
        for word in text.split([' ', '=', '\n']) {
            if word.starts_with('-') && word.len() < ALWAYS_FITS {
                line.mark(
                    start..start + word.len(),
                    ["<span class=\"option\">", "</span>"],
                );
            }
            start += word.len() + 1;
        }
        line
    }

    /// Makes the line wrap as if its first word were in this column.
    pub(super) fn with_indent(mut self, indent: usize) -> Self {
        self.indent = indent;
        self
    }

    pub(super) fn with_class(mut self, class: &'static str) -> Self {
        self.class = Some(class);
        self
    }

    pub(super) fn with_sign(mut self, sign: char) -> Self {
        self.sign = Some(sign);
        self
    }

    /// Puts tags around a part of the text. Parts must be marked from left to right.
    pub(super) fn mark(&mut self, part: Range<usize>, [open, close]: [&'static str; 2]) {
        self.tags.extend([(part.start, open), (part.end, close)]);
    }

    pub(super) fn into_html(mut self) -> String {
        let sign = |sign| format!("<span class=\"sign\">{sign}</span>");
        let mut html = self.sign.map_or_default(sign);
        self.tags.sort_by_key(|(offset, _)| *offset);
        let mut done = 0;
        for &(offset, tag) in &self.tags {
            html += &escape(&self.text[done..offset]);
            html += tag;
            done = offset;
        }
        html += &escape(&self.text[done..]);
        let indent = self.indent + usize::from(self.sign.is_some());
        let fits = indent + self.text.trim().len() <= ALWAYS_FITS;
        if !fits {
            html = keep_operators_whole(&html);
        }
        match (self.class, fits) {
            (None, true) => html,
            (None, false) => format!("<span style=\"--indent:{indent}\">{html}</span>"),
            (Some(class), _) => {
                format!("<span class=\"{class}\" style=\"--indent:{indent}\">{html}</span>")
            }
        }
    }
}

/// Marks the operators inside which a browser may wrap: it can do so after `-`, `/`, `|` and `!`.
pub(in crate::publish) fn keep_operators_whole(html: &str) -> String {
    static OPERATOR: LazyLock<Regex> = LazyLock::new(|| pattern(r"--?&gt;|[-/|!]=|\|\|"));
    let marked = OPERATOR.replace_all(html, "<span class=\"operator\">$0</span>");
    marked.into_owned()
}

fn indent_of(text: &str) -> usize {
    let widths = text.chars().map_while(|letter| match letter {
        ' ' => Some(1),
        '\t' => Some(TAB_SIZE),
        _ => None,
    });
    widths.sum()
}
