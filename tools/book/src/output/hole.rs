//! A hole stands for any text within a line of output. An author writes it as `[..]`, and an update
//! fills it, as in `node «2»`. A pattern is a line whose holes are all `[..]`.

use std::sync::LazyLock;

use regex::Regex;
use similar::{Algorithm, capture_diff_slices};

const ANY_TEXT: &str = "[..]";
static HOLE: LazyLock<Regex> =
    LazyLock::new(|| Regex::new(r"«[^«»\n]*»|\[\.\.\]").expect("a constant pattern"));

pub(crate) fn has_hole(text: &str) -> bool {
    HOLE.is_match(text)
}

/// Whether the line has a hole that no run has filled.
pub(crate) fn is_unfilled(line: &str) -> bool {
    HOLE.find_iter(line).any(|hole| hole.as_str() == ANY_TEXT)
}

pub(super) fn emptied(line: &str) -> String {
    HOLE.replace_all(line, ANY_TEXT).into_owned()
}

pub(super) fn line_matches(pattern: &str, printed: &str) -> bool {
    fill(pattern, printed).is_some()
}

/// Fills each `[..]` of `pattern` with its part of `printed`, if the two match.
pub(super) fn fill(pattern: &str, printed: &str) -> Option<String> {
    let mut parts = pattern.split(ANY_TEXT).peekable();
    let first = parts.next()?;
    let mut rest = printed.strip_prefix(first)?;
    let mut filled = first.to_owned();
    while let Some(part) = parts.next() {
        let (text, after) = match parts.peek() {
            Some(_) => rest.split_once(part)?,
            None => (rest.strip_suffix(part)?, ""),
        };
        filled.extend(["«", text, "»", part]);
        rest = after;
    }
    rest.is_empty().then_some(filled)
}

/// Gives a line that no longer matches those holes of `pattern` whose neighbours are unchanged.
pub(super) fn carry_over(pattern: &str, printed: &str) -> String {
    static WORD: LazyLock<Regex> =
        LazyLock::new(|| Regex::new(r"\[\.\.\]| *\w+|.").expect("a constant pattern"));
    let words = |line| {
        WORD.find_iter(line)
            .map(|it| it.as_str())
            .collect::<Vec<_>>()
    };
    let (old, new) = (words(pattern), words(printed));
    let parts = capture_diff_slices(Algorithm::Myers, &old, &new)
        .into_iter()
        .map(|change| {
            let (was, text) = (
                old[change.old_range()].concat(),
                new[change.new_range()].concat(),
            );
            fill(&was, &text).unwrap_or(text)
        });
    parts.collect()
}
