//! Compares the output of a program with the output on the page.
//!
//! On the page, a line `[...]` (an elision) stands for any number of lines, and a hole for any text
//! within a line.
//!
//! As in a diff, the comparison finds the alignment of the two texts that has the lowest edit cost.
//! The texts match if this cost is zero. An update uses the same alignment to decide which holes
//! and elisions to keep.

use std::fmt::Write;

use super::hole::{carry_over, emptied, fill, line_matches};

pub(crate) const ANY_LINES: &str = "[...]";

/// Changing a line must cost less than deleting it. Suppose that a line next to an elision is out
/// of date. If deleting were cheaper, an update would delete that line instead of correcting it,
/// and the elision would hide the new text.
const CHANGED: usize = 200;
const NEW: usize = 200;
const DELETED: usize = 300;
/// A change costs up to this much less if words stay. Between two elisions, nothing else tells which
/// printed line is the new form of a shown one.
const SAME_WORDS: usize = 99;

/// The maximum length of a diff. A longer diff would not help the author.
const MAX_DIFF_LINES: usize = 24;
/// The number of context lines before and after a difference.
const CONTEXT: usize = 2;

/// A step of the alignment. `shown` is the index of a line on the page, and `printed` is the index
/// of a line in the output.
#[derive(Debug, Clone, Copy, PartialEq, Eq)]
enum Pair {
    Same {
        shown: usize,
        printed: usize,
    },
    /// A printed line that an elision covers.
    Elided,
    Elision,
    Changed {
        shown: usize,
        printed: usize,
    },
    Deleted {
        shown: usize,
    },
    New {
        printed: usize,
    },
}

pub(crate) struct Alignment<'a> {
    shown: &'a [String],
    printed: &'a [String],
    pairs: Vec<Pair>,
}

pub(crate) fn align<'a>(shown: &'a [String], printed: &'a [String]) -> Alignment<'a> {
    let patterns: Vec<String> = shown.iter().map(|line| emptied(line)).collect();
    Alignment {
        shown,
        printed,
        pairs: trace(&patterns, printed, &costs(&patterns, printed)),
    }
}

/// `costs[s][p]` is the lowest cost of aligning `shown[s..]` with `printed[p..]`.
fn costs(shown: &[String], printed: &[String]) -> Vec<Vec<usize>> {
    let mut costs = vec![vec![0; printed.len() + 1]; shown.len() + 1];
    for p in (0..printed.len()).rev() {
        costs[shown.len()][p] = costs[shown.len()][p + 1] + NEW;
    }
    for s in (0..shown.len()).rev() {
        let elides = is_elision(&shown[s]);
        let drop = if elides { 0 } else { DELETED };
        costs[s][printed.len()] = costs[s + 1][printed.len()] + drop;
        for p in (0..printed.len()).rev() {
            costs[s][p] = if elides {
                costs[s + 1][p].min(costs[s][p + 1])
            } else {
                let step = if line_matches(&shown[s], &printed[p]) {
                    0
                } else {
                    change_cost(&shown[s], &printed[p])
                };
                (costs[s + 1][p + 1] + step)
                    .min(costs[s + 1][p] + DELETED)
                    .min(costs[s][p + 1] + NEW)
            };
        }
    }
    costs
}

fn trace(shown: &[String], printed: &[String], costs: &[Vec<usize>]) -> Vec<Pair> {
    let (mut s, mut p) = (0, 0);
    let mut pairs = Vec::new();
    while s < shown.len() || p < printed.len() {
        let cost = costs[s][p];
        let both = s < shown.len() && p < printed.len();
        if s < shown.len() && is_elision(&shown[s]) {
            if both && cost == costs[s][p + 1] {
                pairs.push(Pair::Elided);
                p += 1;
            } else {
                pairs.push(Pair::Elision);
                s += 1;
            }
        } else if both && line_matches(&shown[s], &printed[p]) && cost == costs[s + 1][p + 1] {
            pairs.push(Pair::Same {
                shown: s,
                printed: p,
            });
            (s, p) = (s + 1, p + 1);
        } else if both && cost == costs[s + 1][p + 1] + change_cost(&shown[s], &printed[p]) {
            pairs.push(Pair::Changed {
                shown: s,
                printed: p,
            });
            (s, p) = (s + 1, p + 1);
        } else if p < printed.len() && cost == costs[s][p + 1] + NEW {
            pairs.push(Pair::New { printed: p });
            p += 1;
        } else {
            pairs.push(Pair::Deleted { shown: s });
            s += 1;
        }
    }
    pairs
}

fn change_cost(pattern: &str, printed: &str) -> usize {
    let words = pattern.split_ascii_whitespace();
    let kept: usize = words.filter(|it| printed.contains(it)).map(str::len).sum();
    CHANGED - SAME_WORDS * kept / pattern.len().max(printed.len()).max(kept + 1)
}

fn is_elision(line: &str) -> bool {
    line.trim() == ANY_LINES
}

impl Alignment<'_> {
    pub(crate) fn matches(&self) -> bool {
        self.pairs.iter().all(Pair::is_fine)
    }

    /// The new output for the page: the printed lines, with each elision and hole that still
    /// matches.
    pub(crate) fn updated(&self) -> Vec<String> {
        let mut lines = Vec::new();
        for pair in &self.pairs {
            match *pair {
                Pair::Same { shown, printed } => {
                    lines.extend(fill(&emptied(&self.shown[shown]), &self.printed[printed]));
                }
                Pair::Elision => lines.push(ANY_LINES.to_string()),
                Pair::Changed { shown, printed } => {
                    lines.push(carry_over(
                        &emptied(&self.shown[shown]),
                        &self.printed[printed],
                    ));
                }
                Pair::New { printed } => lines.push(self.printed[printed].clone()),
                Pair::Elided | Pair::Deleted { .. } => {}
            }
        }
        lines
    }

    /// The lines that differ, with a few lines around them.
    pub(crate) fn diff(&self) -> String {
        let near_a_difference = |index: usize| {
            let from = index.saturating_sub(CONTEXT);
            let to = (index + CONTEXT).min(self.pairs.len() - 1);
            self.pairs[from..=to].iter().any(|pair| !pair.is_fine())
        };
        let mut diff = Vec::new();
        for (index, pair) in self.pairs.iter().enumerate() {
            if !near_a_difference(index) {
                continue;
            }
            match *pair {
                Pair::Same { shown, .. } => diff.push(format!("  {}", self.shown[shown])),
                Pair::Elision => diff.push(format!("  {ANY_LINES}")),
                Pair::Elided => {}
                Pair::Changed { shown, printed } => {
                    diff.push(format!("- {}", self.shown[shown]));
                    diff.push(format!("+ {}", self.printed[printed]));
                }
                Pair::Deleted { shown } => diff.push(format!("- {}", self.shown[shown])),
                Pair::New { printed } => diff.push(format!("+ {}", self.printed[printed])),
            }
        }
        let more = diff.len().saturating_sub(MAX_DIFF_LINES);
        diff.truncate(MAX_DIFF_LINES);
        let mut text = diff.join("\n");
        if more > 0 {
            // Writing to a String cannot fail.
            let _ = write!(text, "\n  … and {more} more lines");
        }
        text
    }
}

impl Pair {
    fn is_fine(&self) -> bool {
        matches!(self, Self::Same { .. } | Self::Elided | Self::Elision)
    }
}

#[cfg(test)]
mod tests {
    use super::*;

    fn lines(text: &str) -> Vec<String> {
        text.lines().map(str::to_string).collect()
    }

    fn matches(shown: &str, printed: &str) -> bool {
        align(&lines(shown), &lines(printed)).matches()
    }

    fn updated(shown: &str, printed: &str) -> String {
        align(&lines(shown), &lines(printed)).updated().join("\n")
    }

    #[test]
    fn a_line_of_dots_matches_any_lines_or_none() {
        assert!(matches("a\n[...]\nd", "a\nb\nc\nd"));
        assert!(matches("a\n[...]\nd", "a\nd"));
        assert!(matches("[...]\nb\n[...]", "a\nb\nb\nc"));
        assert!(!matches("a\n[...]\nd", "a\nb\nc"));
        assert!(!matches("a", "a\nb"));
        assert!(!matches("a\nb", "a"));
    }

    #[test]
    fn dots_within_a_line_match_any_text() {
        assert!(matches("took [..] ms", "took 12 ms"));
        assert!(matches("[..]b[..]", "abc"));
        assert!(matches("x[..]", "x"));
        assert!(matches("«1» of «»", "2 of 3"));
        assert!(!matches("«1» of «2»", "1 or 2"));
        assert!(!matches("took [..] ms", "took 12 s"));
        // The same `b` must not match twice.
        assert!(!matches("a[..]b[..]b", "ab"));
    }

    #[test]
    fn an_update_keeps_the_elisions_that_still_hold() {
        assert_eq!(
            updated("a\n[...]\nd\nold", "a\nb\nc\nd\nnew"),
            "a\n[...]\nd\nnew"
        );
        assert_eq!(
            updated("took [..] ms\nold", "took 9 ms\nnew"),
            "took «9» ms\nnew"
        );
        assert_eq!(updated("took [..] ms", "took 9 s"), "took 9 s");
        assert_eq!(updated("", "a\nb"), "a\nb");
        assert_eq!(updated("a\nb\nc", "a"), "a");
    }

    #[test]
    fn an_elision_does_not_swallow_the_line_that_changed_after_it() {
        assert_eq!(updated("a\n[...]\nend 1", "a\nb\nend 2"), "a\n[...]\nend 2");
    }

    #[test]
    fn a_changed_line_keeps_its_holes_but_another_line_gets_none() {
        let shown = "2 passed; «0» filtered out; finished in «0.00s»";
        assert_eq!(
            updated(shown, "3 passed; 0 filtered out; finished in 0.01s"),
            "3 passed; «0» filtered out; finished in «0.01s»"
        );
        assert_eq!(updated(shown, "error: no tests"), "error: no tests");
    }

    #[test]
    fn a_reworded_line_is_found_between_two_elisions() {
        assert_eq!(
            updated(
                "[...]\none of three\n[...]",
                "a\none of 3\nentry 3 of term 1"
            ),
            "[...]\none of 3\n[...]"
        );
    }

    #[test]
    fn a_diff_shows_few_unchanged_lines() {
        let shown = lines("1\n2\n3\n4\n5\n6");
        let printed = lines("1\n2\n3\n4\n5\nsix");
        assert_eq!(align(&shown, &printed).diff(), "  4\n  5\n- 6\n+ six");
    }
}
