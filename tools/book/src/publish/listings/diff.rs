//! Marks the lines of a diff, and the words in which they differ.

use super::line::Line;
use super::words;

pub(super) fn lines(text: &str) -> Vec<Line> {
    let all: Vec<&str> = text.split_inclusive('\n').collect();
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
    ["@@ ", "--- a/", "+++ b/"]
        .iter()
        .any(|start| line.starts_with(start))
}

fn unchanged(line: &str) -> Line {
    if is_heading(line) {
        Line::new(line).with_class("place")
    } else if line.trim() == "[…]" {
        Line::new(line).with_class("gap")
    } else {
        let code = line.strip_prefix(' ').unwrap_or(line);
        Line::code(code).with_sign(' ').with_class("kept")
    }
}
