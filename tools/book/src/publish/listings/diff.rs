//! Marks the lines of a diff, and the words in which they differ.

use super::line::Line;
use super::words;

/// Takes the heading off a diff that has only one, so that the caption can name the place.
pub(super) fn split_off_place(text: &str) -> (Option<&str>, &str) {
    match text.strip_prefix("@@ ").and_then(|it| it.split_once('\n')) {
        Some((place, rest)) if !rest.lines().any(is_heading) => (Some(place), rest),
        _ => (None, text),
    }
}

pub(super) fn lines(text: &str) -> Vec<Line> {
    // Git names each file twice.
    let is_shown = |line: &&str| !line.starts_with("--- a/");
    let all: Vec<&str> = text.split_inclusive('\n').filter(is_shown).collect();
    let mut lines = Vec::new();
    while let Some(next) = all.get(lines.len()) {
        let old = run_of('-', &all[lines.len()..]);
        let new = run_of('+', &all[lines.len() + old.len()..]);
        if old.is_empty() && new.is_empty() {
            lines.push(unchanged(next));
            continue;
        }
        let [deleted, added] = words::changed(&old, &new);
        for (run, parts, sign, class, tags) in [
            (old, deleted, '-', "deleted", ["<del>", "</del>"]),
            (new, added, '+', "added", ["<ins>", "</ins>"]),
        ] {
            let first = lines.len();
            lines.extend(
                run.iter()
                    .map(|code| Line::code(code).with_sign(sign).with_class(class)),
            );
            for part in parts {
                lines[first + part.line].mark(part.range, tags);
            }
        }
    }
    lines
}

/// The first lines, as far as they have this sign, and without it.
fn run_of<'a>(sign: char, lines: &[&'a str]) -> Vec<&'a str> {
    let code = lines.iter().take_while(|line| !is_heading(line));
    code.map_while(|line| line.strip_prefix(sign)).collect()
}

fn is_heading(line: &str) -> bool {
    place(line).is_some()
}

/// What a heading says, without its punctuation: a file, an item, or Git's line number and item.
fn place(line: &str) -> Option<String> {
    let place = line.strip_prefix("@@ ").or(line.strip_prefix("+++ b/"))?;
    let Some((ranges, item)) = place.strip_prefix('-').and_then(|it| it.split_once("@@")) else {
        return Some(place.to_owned());
    };
    let number = ranges.split([',', ' ']).next()?;
    Some(match item.trim_matches([' ', '{', '\n']) {
        "" => format!("line {number}\n"),
        item => format!("line {number}, below {item}\n"),
    })
}

fn unchanged(line: &str) -> Line {
    if let Some(place) = place(line) {
        Line::new(&place).with_class("place")
    } else if line.trim() == "[…]" {
        Line::new(line).with_class("gap")
    } else {
        let code = line.strip_prefix(' ').unwrap_or(line);
        Line::code(code).with_sign(' ').with_class("kept")
    }
}
