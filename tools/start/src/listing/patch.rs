//! Applies a diff as a reader does: finds the place by its text, without line numbers.
//!
//! Blank lines do not count when looking for the place, because readers space their code as they
//! like.

use super::Problem;
use super::outline;

/// Stands for unchanged lines that are not shown.
const GAP: &str = " […]";

/// Begins a hunk, and is followed by the names of the items in which the reader finds its place.
const HEADING: &str = "@@ ";

#[derive(Debug, Clone, Copy, PartialEq, Eq)]
enum Sign {
    Keep,
    Add,
    Delete,
}

type Hunk<'a> = Vec<(Sign, &'a str)>;

pub(crate) struct Patch<'a> {
    /// Each hunk, after its heading. A generated diff has no headings.
    hunks: Vec<(Option<&'a str>, Hunk<'a>)>,
}

impl<'a> Patch<'a> {
    pub(crate) fn parse(diff: &'a str) -> Result<Self, Problem> {
        let mut hunks = vec![(None, Hunk::new())];
        for line in diff.lines().map(str::trim_end) {
            let heading = line.strip_prefix(HEADING);
            if heading.is_some() || line.trim() == GAP.trim() {
                hunks.push((heading, Hunk::new()));
            } else if let Some((_, hunk)) = hunks.last_mut() {
                hunk.push(signed(line)?);
            }
        }
        hunks.retain(|(_, hunk)| !hunk.is_empty());
        let mut lines = hunks.iter().flat_map(|(_, hunk)| hunk);
        if lines.all(|(sign, _)| *sign == Sign::Keep) {
            return Err(Problem::new(
                "the diff changes nothing",
                "begin added lines with `+`, and deleted lines with `-`",
            ));
        }
        Ok(Self { hunks })
    }

    pub(crate) fn require_headings(&self) -> Result<(), Problem> {
        if self.hunks.iter().all(|(heading, _)| heading.is_some()) {
            return Ok(());
        }
        Err(Problem::new(
            "a hunk does not name its place",
            "begin each hunk with a line such as `@@ Node::turn`; `cargo sync-chapters` checks it",
        ))
    }

    /// Applies the hunks one after the other. Each must match in exactly one place.
    pub(crate) fn apply(&self, text: &'a str) -> Result<String, Problem> {
        let mut lines: Vec<&str> = text.lines().map(str::trim_end).collect();
        for (heading, hunk) in &self.hunks {
            let start = locate(hunk, &lines)?;
            if let Some(heading) = heading {
                check_heading(heading, hunk, &lines, start)?;
            }
            lines = splice(hunk, &lines, start);
        }
        Ok(lines.iter().flat_map(|line| [line, "\n"]).collect())
    }
}

fn signed(line: &str) -> Result<(Sign, &str), Problem> {
    match line.split_at_checked(1) {
        Some(("+", rest)) => Ok((Sign::Add, rest)),
        Some(("-", rest)) => Ok((Sign::Delete, rest)),
        Some((" ", rest)) => Ok((Sign::Keep, rest)),
        _ if line.is_empty() => Ok((Sign::Keep, line)),
        _ => Err(Problem::new(
            format!("the line `{line}` of the diff has no sign"),
            "begin each line with `+`, `-` or a space",
        )),
    }
}

/// Returns the index of the line at which the hunk begins.
fn locate(hunk: &Hunk<'_>, lines: &[&str]) -> Result<usize, Problem> {
    let old = hunk
        .iter()
        .filter(|(sign, line)| *sign != Sign::Add && !line.is_empty());
    let old: Vec<&str> = old.map(|(_, line)| *line).collect();
    let Some(first) = old.first() else {
        return Err(Problem::new(
            "a hunk has only added lines, so the reader cannot tell where they go",
            "show an unchanged line before or after them",
        ));
    };
    let matching = |at: usize| {
        let rest = lines[at..].iter().filter(|line| !line.is_empty());
        rest.zip(&old)
            .take_while(|(have, want)| have == want)
            .count()
    };
    let starts = || (0..lines.len()).filter(|&at| lines[at] == *first);
    let places: Vec<usize> = starts().filter(|&at| matching(at) == old.len()).collect();
    match places[..] {
        [place] => {
            let leading = hunk.iter().filter(|(sign, _)| *sign != Sign::Add);
            let shown = leading.take_while(|(_, line)| line.is_empty()).count();
            let before = lines[..place].iter().rev().take(shown);
            Ok(place - before.take_while(|line| line.is_empty()).count())
        }
        [] => {
            let best = starts().max_by_key(|&at| matching(at));
            let count = best.map_or(0, matching);
            let rest = lines[best.unwrap_or(lines.len())..].iter();
            let instead = rest.filter(|line| !line.is_empty()).nth(count);
            let context = old[count.saturating_sub(2)..count].iter();
            let mut diff: Vec<String> = context.map(|line| format!("  {line}")).collect();
            diff.push(format!("- {}", old[count]));
            diff.extend(instead.map(|line| format!("+ {line}")));
            Err(Problem::new(
                format!(
                    "a hunk matches nowhere (- is on the page, + is in the reader's file):\n{}",
                    diff.join("\n")
                ),
                "show the lines as the earlier blocks leave them, with their indentation",
            ))
        }
        _ => Err(Problem::new(
            format!(
                "a hunk matches in {} places:\n{}",
                places.len(),
                old.join("\n")
            ),
            "show more unchanged lines around the change",
        )),
    }
}

fn check_heading(
    heading: &str,
    hunk: &Hunk<'_>,
    lines: &[&str],
    start: usize,
) -> Result<(), Problem> {
    let old = hunk
        .iter()
        .filter(|(sign, line)| *sign != Sign::Add && !line.is_empty());
    let mut rest = (start..lines.len()).filter(|&at| !lines[at].is_empty());
    let end = rest.nth(old.count()).unwrap_or(lines.len());
    let place = outline::describe(lines, start..end);
    if heading == place {
        return Ok(());
    }
    Err(Problem::new(
        format!("the hunk under `{HEADING}{heading}` is in `{place}`"),
        format!("write `{HEADING}{place}`"),
    ))
}

fn splice<'a>(hunk: &Hunk<'a>, lines: &[&'a str], start: usize) -> Vec<&'a str> {
    let mut result = lines[..start].to_vec();
    let mut rest = lines[start..].iter().copied().peekable();
    for &(sign, line) in hunk {
        if sign == Sign::Add {
            result.push(line);
            continue;
        }
        while let Some(blank) = rest.next_if(|next| next.is_empty() && !line.is_empty()) {
            result.push(blank);
        }
        if rest.next_if_eq(&line).is_some() && sign == Sign::Keep {
            result.push(line);
        }
    }
    result.extend(rest);
    result
}

#[cfg(test)]
mod tests {
    use super::*;

    fn apply(diff: &str, text: &str) -> Result<String, String> {
        let patched = Patch::parse(diff).and_then(|patch| patch.apply(text));
        patched.map_err(|problem| problem.what)
    }

    #[test]
    fn a_heading_must_name_the_place_of_its_hunk() {
        let text = "fn f() {\n    a\n}\nfn g() {\n    b\n}\n";
        let patched = apply("@@ fn f\n-    a\n@@ fn g\n-    b", text);
        assert_eq!(patched.unwrap(), "fn f() {\n}\nfn g() {\n}\n");
        let problem = apply("@@ fn f\n-    b", text).unwrap_err();
        assert!(problem.ends_with("is in `fn g`"));
    }

    #[test]
    fn hunks_are_found_whatever_the_blank_lines() {
        let patched = apply(" a\n-b\n+B\n […]\n d\n\n e\n+f", "a\n\nb\nc\nd\ne\n");
        assert_eq!(patched.unwrap(), "a\n\nB\nc\nd\ne\nf\n");
        assert_eq!(apply("\n+x\n+\n b", "a\n\nb\n").unwrap(), "a\n\nx\n\nb\n");
    }

    #[test]
    fn a_hunk_must_match_in_exactly_one_place() {
        let problem = |diff| apply(diff, "a\nb\na\nc\n").unwrap_err();
        assert!(problem(" a\n+x").contains("in 2 places"));
        assert!(problem(" b\n-c").ends_with("  b\n- c\n+ a"));
        assert!(problem("+x").contains("only added lines"));
        assert!(problem("b\n+x").contains("has no sign"));
        assert!(problem(" b").contains("changes nothing"));
    }
}
