//! Parses a page: its fenced blocks and its `{{#…}}` directives, with their positions.
//!
//! The preprocessor and the checks both use this parser, so the checks see the same blocks that are
//! rendered.

use std::ops::Range;
use std::sync::LazyLock;

use pulldown_cmark::{CodeBlockKind, Event, Options, Parser, Tag, TagEnd};
use regex::Regex;

/// A fenced block of a page.
#[derive(Debug, Clone, PartialEq, Eq)]
pub(crate) struct Fence {
    /// The line of the opening fence, counted from 1.
    pub(crate) line: usize,
    /// The range from the opening fence to the end of the closing one.
    pub(crate) range: Range<usize>,
    /// The indentation of the lines after the opening fence: for example, spaces in a list, or `> `
    /// in a quote.
    pub(crate) indent: String,
    pub(crate) info: String,
    pub(crate) body: String,
}

impl Fence {
    /// The language: `rust` in `rust,no_run`.
    pub(crate) fn language(&self) -> &str {
        self.words().next().unwrap_or_default()
    }

    /// The words after the language.
    pub(crate) fn attributes(&self) -> impl Iterator<Item = &str> {
        self.words().skip(1)
    }

    /// Whether the reader types this block into a terminal. `cargo book follow` runs such blocks.
    pub(crate) fn is_terminal(&self) -> bool {
        self.attributes().any(|it| it.starts_with("terminal="))
    }

    /// Returns the range of the text between the opening and the closing fence in `page`.
    pub(crate) fn body_range(&self, page: &str) -> Range<usize> {
        let block = &page[self.range.clone()];
        let first = block.find('\n').map_or(block.len(), |newline| newline + 1);
        let last = block.trim_end().rfind('\n').unwrap_or(block.len());
        let from = self.range.start + first;
        from..(self.range.start + last).max(from)
    }

    fn words(&self) -> impl Iterator<Item = &str> {
        start::listing::words(&self.info)
    }
}

/// A directive such as `{{#include path:anchor}}`. Escaped ones, `\{{#…}}`, are not directives.
#[derive(Debug, Clone, PartialEq, Eq)]
pub(crate) struct Directive {
    pub(crate) line: usize,
    pub(crate) range: Range<usize>,
    pub(crate) name: String,
    pub(crate) argument: String,
}

/// The line of a byte offset, counted from 1.
pub(crate) fn line_of(text: &str, offset: usize) -> usize {
    text.bytes()
        .take(offset)
        .filter(|byte| *byte == b'\n')
        .count()
        + 1
}

/// Parses a page with the same Markdown extensions as mdBook.
pub(crate) fn parse(text: &str) -> impl Iterator<Item = (Event<'_>, Range<usize>)> {
    let extensions = Options::ENABLE_TABLES
        | Options::ENABLE_FOOTNOTES
        | Options::ENABLE_STRIKETHROUGH
        | Options::ENABLE_TASKLISTS
        | Options::ENABLE_HEADING_ATTRIBUTES
        | Options::ENABLE_DEFINITION_LIST
        | Options::ENABLE_GFM;
    Parser::new_ext(text, extensions).into_offset_iter()
}

pub(crate) fn fences(text: &str) -> Vec<Fence> {
    let mut found = Vec::new();
    let mut open: Option<Fence> = None;
    for (event, range) in parse(text) {
        match event {
            Event::Start(Tag::CodeBlock(CodeBlockKind::Fenced(info))) => {
                open = Some(Fence {
                    line: line_of(text, range.start),
                    indent: indent_before(text, range.start),
                    range,
                    info: info.to_string(),
                    body: String::new(),
                });
            }
            Event::Text(part) => {
                if let Some(fence) = &mut open {
                    fence.body.push_str(&part);
                }
            }
            Event::End(TagEnd::CodeBlock) => found.extend(open.take()),
            _ => {}
        }
    }
    found
}

/// Returns the indentation of the lines after the fence at `offset`. It is derived from the text
/// before the fence: a quote marker `> ` is kept, and a list marker `1. ` becomes three spaces.
fn indent_before(text: &str, offset: usize) -> String {
    let start = text[..offset].rfind('\n').map_or(0, |newline| newline + 1);
    text[start..offset]
        .chars()
        .map(|c| if c == '>' || c == '\t' { c } else { ' ' })
        .collect()
}

pub(crate) fn directives(text: &str) -> Vec<Directive> {
    static DIRECTIVE: LazyLock<Regex> = LazyLock::new(|| {
        Regex::new(r"(\\?)\{\{\s*#([A-Za-z_-]+)\s*([^}]*)\}\}").expect("a constant pattern")
    });
    DIRECTIVE
        .captures_iter(text)
        .filter(|found| found[1].is_empty())
        .filter_map(|found| {
            let range = found.get(0)?.range();
            Some(Directive {
                line: line_of(text, range.start),
                range,
                name: found[2].to_string(),
                argument: found[3].trim().to_string(),
            })
        })
        .collect()
}

/// Indents every line, and removes trailing white space.
pub(crate) fn indent_lines(text: &str, indent: &str) -> String {
    let lines: Vec<String> = text
        .lines()
        .map(|line| format!("{indent}{line}").trim_end().to_string())
        .collect();
    lines.join("\n")
}

#[cfg(test)]
mod tests {
    use super::*;

    #[test]
    fn a_fence_knows_its_line_its_language_and_its_body() {
        let text = "# Title\n\n```console,exit=2\n$ ls\n\nout\n```\n\nafter\n";
        let fence = &fences(text)[0];
        assert_eq!(fence.line, 3);
        assert_eq!(fence.language(), "console");
        assert_eq!(fence.attributes().collect::<Vec<_>>(), ["exit=2"]);
        assert_eq!(fence.body, "$ ls\n\nout\n");
        assert_eq!(
            &text[fence.range.clone()],
            "```console,exit=2\n$ ls\n\nout\n```"
        );
    }

    #[test]
    fn a_fence_in_a_list_or_a_quote_knows_what_stands_before_its_lines() {
        let text = "1. first\n\n   ```text\n   a\n   ```\n\n> ```text\n> b\n> ```\n\n- ```text\n  c\n  ```\n";
        let found = fences(text);
        let indents: Vec<&str> = found.iter().map(|fence| fence.indent.as_str()).collect();
        assert_eq!(indents, ["   ", "> ", "  "]);
        let bodies: Vec<&str> = found.iter().map(|fence| fence.body.as_str()).collect();
        assert_eq!(bodies, ["a\n", "b\n", "c\n"]);
    }

    #[test]
    fn an_escaped_directive_is_text() {
        let text = "\\{{#include a.rs:x}}\n{{#include  b.rs:y }}\n";
        let found = directives(text);
        assert_eq!(found.len(), 1);
        assert_eq!(found[0].line, 2);
        assert_eq!(found[0].name, "include");
        assert_eq!(found[0].argument, "b.rs:y");
    }
}
