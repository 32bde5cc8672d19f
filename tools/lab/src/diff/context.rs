//! Hunks of context diffs, as `diff -c` writes them: first the lines of the old file, then
//! those of the new one.

use std::collections::VecDeque;

use super::parser::Lines;
use super::{Hunk, Line};

/// The line before each hunk.
pub(super) const SEPARATOR: &str = "***************";

/// One side of a hunk.
struct Side<'a> {
    /// The number of lines before the hunk in this file.
    start: usize,
    /// The lines, each with its mark: a space, `-`, `+` or `!`.
    lines: VecDeque<(char, &'a str)>,
}

impl<'a> Side<'a> {
    /// Returns the unchanged lines of this side. `diff` omits a side that has no changes, so the
    /// omitted side is rebuilt from these lines.
    fn context(&self) -> VecDeque<(char, &'a str)> {
        let context = self.lines.iter().filter(|line| line.0 == ' ');
        context.copied().collect()
    }
}

/// Whether the separator is followed by a hunk.
pub(super) fn is_hunk(lines: &Lines<'_>) -> bool {
    let range = lines.ahead(1).unwrap_or_default();
    range.starts_with("*** ") && range.ends_with(" ****")
}

/// Reads the hunk that begins with the next line, the separator.
pub(super) fn hunk(lines: &mut Lines<'_>) -> Result<Hunk, String> {
    lines.skip(1);
    let mut old = side(lines, "*** ", " ****")?;
    let mut new = side(lines, "--- ", " ----")?;
    let (old_start, new_start) = (old.start, new.start);
    if old.lines.is_empty() {
        old.lines = new.context();
    } else if new.lines.is_empty() {
        new.lines = old.context();
    }
    let mut merged = Vec::new();
    while let Some((mark, text)) = old.lines.pop_front() {
        if mark == ' ' {
            take_inserted(&mut new.lines, &mut merged);
            new.lines.pop_front();
            merged.push(Line::Context(text.to_owned()));
        } else {
            merged.push(Line::Delete(text.to_owned()));
        }
    }
    take_inserted(&mut new.lines, &mut merged);
    Ok(Hunk {
        old_start,
        new_start,
        lines: merged,
    })
}

fn take_inserted(new: &mut VecDeque<(char, &str)>, merged: &mut Vec<Line>) {
    while let Some((_, text)) = new.front().copied().filter(|line| line.0 != ' ') {
        merged.push(Line::Insert(text.to_owned()));
        new.pop_front();
    }
}

/// Reads a line like `*** 262,268 ****`, and the lines of that side.
fn side<'a>(lines: &mut Lines<'a>, before: &str, after: &str) -> Result<Side<'a>, String> {
    let number = lines.number();
    let header = lines.peek().unwrap_or_default();
    let range = header.strip_prefix(before);
    let range = range.and_then(|it| it.trim_end().strip_suffix(after));
    let range = range.and_then(|range| {
        let (first, last) = range.split_once(',').unwrap_or((range, range));
        Some((first.parse::<usize>().ok()?, last.parse::<usize>().ok()?))
    });
    let Some((first, last)) = range else {
        return Err(format!(
            "line {number} should look like `{before}262,268{after}`. Is the diff complete?"
        ));
    };
    lines.skip(1);
    let mut side = Side {
        start: first.saturating_sub(1),
        lines: VecDeque::new(),
    };
    let count = if last == 0 {
        0
    } else {
        last.saturating_sub(first).saturating_add(1)
    };
    while side.lines.len() < count {
        let line = lines.peek().unwrap_or_default();
        let Some(mark) = line.chars().next().filter(|it| " -+!".contains(*it)) else {
            break;
        };
        if line.starts_with("--- ") || line.starts_with("*** ") {
            break;
        }
        side.lines
            .push_back((mark, line.get(2..).unwrap_or_default()));
        lines.skip(1);
    }
    if lines.peek().is_some_and(|it| it.starts_with('\\')) {
        // "\ No newline at end of file"
        lines.skip(1);
    }
    if !side.lines.is_empty() && side.lines.len() < count {
        return Err(format!(
            "it ends too early: line {number} announces {count} lines. Copy the whole diff"
        ));
    }
    Ok(side)
}
