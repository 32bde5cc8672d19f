//! Finds the words that differ between deleted lines and the lines that replace them.
//!
//! Only lines that resemble each other are compared: any two lines of code share some brackets, and
//! marking everything between those would not help. Spaces and line breaks are ignored, because
//! rustfmt moves them.

use std::ops::Range;
use std::sync::LazyLock;

use regex::Regex;
use similar::{Algorithm, DiffOp, DiffTag, capture_diff_slices};

use crate::publish::page::pattern;

/// The percentage of their text that lines must share to be a pair.
const ALIKE: usize = 55;
/// From this percentage on, all the lines are compared as one text, such as a refilled list.
const NEARLY_EQUAL: usize = 80;
/// One line is paired with at most this many.
const MOST_LINES: usize = 8;

/// A part of a line.
#[derive(Clone)]
pub(super) struct Part {
    pub(super) line: usize,
    pub(super) range: Range<usize>,
}

/// A name, a number or a punctuation mark.
struct Word<'a> {
    text: &'a str,
    part: Part,
}

/// The words of some old lines, and those of some new lines.
type Sides<'a> = [&'a [Word<'a>]; 2];

/// Returns the changed parts of the old lines and of the new ones, in order.
pub(super) fn changed(old: &[&str], new: &[&str]) -> [Vec<Part>; 2] {
    // Among many new lines, one resembles an old line by chance.
    let is_rewrite = old.len().abs_diff(new.len()) >= MOST_LINES;
    let least = if is_rewrite { NEARLY_EQUAL } else { ALIKE };
    let (mut deleted, mut added) = (Vec::new(), Vec::new());
    let (old_words, new_words) = (words(old), words(new));
    for pair in pairs([&old_words, &new_words], least) {
        for change in compare(pair).iter().filter(|it| it.tag() != DiffTag::Equal) {
            deleted.extend(&pair[0][change.old_range()]);
            added.extend(&pair[1][change.new_range()]);
        }
    }
    [joined(&deleted, old), joined(&added, new)]
}

fn words<'a>(lines: &[&'a str]) -> Vec<Word<'a>> {
    static WORD: LazyLock<Regex> =
        LazyLock::new(|| pattern(r"\w+|::|[-=]>|[-+<>=!]=|&&|\|\||/+|\S"));
    let mut words = Vec::new();
    for (line, text) in lines.iter().enumerate() {
        words.extend(WORD.find_iter(text).map(|found| Word {
            text: found.as_str(),
            part: Part {
                line,
                range: found.range(),
            },
        }));
    }
    words
}

/// Pairs the lines that are most alike, and then those above and below them, down to the likeness
/// `least`.
fn pairs(sides: Sides<'_>, least: usize) -> Vec<Sides<'_>> {
    let [old, new] = sides;
    if old.is_empty() || new.is_empty() {
        return Vec::new();
    }
    if likeness(sides) >= NEARLY_EQUAL {
        return vec![sides];
    }
    let (mut best, mut to_beat) = (None, least - 1);
    for (old_lines, new_lines) in [(1, MOST_LINES), (MOST_LINES, 1)] {
        let candidates = stretches(new, new_lines);
        for from in stretches(old, old_lines) {
            for to in &candidates {
                let pair = [&old[from.clone()], &new[to.clone()]];
                // Most candidates can be ruled out without the cost of comparing them.
                if likeness_at_best(pair) > to_beat && likeness(pair) > to_beat {
                    to_beat = likeness(pair);
                    best = Some((from.clone(), to.clone()));
                }
            }
        }
    }
    let Some((from, to)) = best else {
        return Vec::new();
    };
    let above = pairs([&old[..from.start], &new[..to.start]], least);
    let below = pairs([&old[from.end..], &new[to.end..]], least);
    [above, vec![[&old[from], &new[to]]], below].concat()
}

/// The ranges of `words` that are up to `most` whole lines. A bracket alone resembles too much.
fn stretches(words: &[Word<'_>], most: usize) -> Vec<Range<usize>> {
    let (mut starts, mut ranges, mut end) = (Vec::new(), Vec::new(), 0);
    for line in words.chunk_by(|a, b| a.part.line == b.part.line) {
        starts.push(end);
        end += line.len();
        ranges.extend(starts.iter().rev().take(most).map(|&start| start..end));
    }
    ranges.retain(|range| words[range.clone()].iter().any(|it| has_name(it.text)));
    ranges
}

fn compare(sides: Sides<'_>) -> Vec<DiffOp> {
    let [old, new] = sides.map(|words| words.iter().map(|it| it.text).collect::<Vec<_>>());
    capture_diff_slices(Algorithm::Myers, &old, &new)
}

/// The percentage of the text that both sides have.
fn likeness(sides: Sides<'_>) -> usize {
    let equal = compare(sides)
        .into_iter()
        .filter(|it| it.tag() == DiffTag::Equal);
    let shared: usize = equal.map(|it| length(&sides[0][it.old_range()])).sum();
    200 * shared / (length(sides[0]) + length(sides[1]))
}

fn likeness_at_best(sides: Sides<'_>) -> usize {
    let [old, new] = sides.map(length);
    200 * old.min(new) / (old + new)
}

fn length(words: &[Word<'_>]) -> usize {
    words.iter().map(|it| it.text.len()).sum()
}

fn has_name(text: &str) -> bool {
    text.contains(char::is_alphanumeric)
}

/// Joins the words that only spaces and punctuation separate, so that a phrase gets one mark.
fn joined(words: &[&Word<'_>], lines: &[&str]) -> Vec<Part> {
    let mut parts: Vec<Part> = Vec::new();
    // Braces alone have moved with a change in other lines, and would distract from it.
    if words.iter().all(|it| matches!(it.text, "{" | "}")) {
        return parts;
    }
    for Word { part, .. } in words {
        if let Some(last) = parts.last_mut()
            && last.line == part.line
            && !has_name(&lines[part.line][last.range.end..part.range.start])
        {
            last.range.end = part.range.end;
        } else {
            parts.push(part.clone());
        }
    }
    parts
}
