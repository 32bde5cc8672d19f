//! `{{#difference OLD NEW}}` shows how a piece of code differs from its earlier version in another
//! file.
//!
//! Chapters often contain a changed version of code from an earlier chapter. The changes are
//! easiest to read as a diff, which is generated from the two files whenever the book is built.
//! If both files belong to the reader's crate, the caption tells the reader to make the change.

use std::path::Path;

use similar::{ChangeTag, TextDiff};

use super::listing;
use crate::finding::Problem;
use crate::reader::instruction::{Action, Instruction};
use crate::reader::patch::GAP;
use crate::workspace::Workspace;

/// Code of up to this many lines is shown in full.
const SHORT: usize = 40;

/// The number of unchanged lines before and after a change in longer code.
const CONTEXT: usize = 3;

/// The maximum length of a diff. A longer one is hard to read.
pub(super) const MAX_LINES: usize = 60;

const HOW_TO_COMPARE: &str = "write {{#difference OLD:ANCHOR NEW:ANCHOR}} on a line of its own, \
     with the paths of two .rs files of workspace members, relative to the page";

/// Returns the figure that replaces the directive.
pub(crate) fn expand(
    argument: &str,
    page_folder: &Path,
    workspace: &Workspace,
) -> Result<String, Problem> {
    let [old, new] = argument.split_whitespace().collect::<Vec<_>>()[..] else {
        return Err(Problem::new(
            format!("`{argument}` does not name two listings"),
            HOW_TO_COMPARE,
        ));
    };
    let old = listing::read(old, page_folder, workspace)?;
    let new = listing::read(new, page_folder, workspace)?;
    let (caption, before, after) = match old.readers_name().and(new.readers_name()) {
        Some(file) => {
            let edit = Instruction::File(file.to_owned(), Action::Edit);
            (edit.to_string(), old.verbatim(), new.verbatim())
        }
        None => {
            listing::check_rust(&old, workspace)?;
            listing::check_rust(&new, workspace)?;
            let caption = format!(
                "What changed from {} (−) to {} (+)",
                old.shown(),
                new.shown()
            );
            (caption, old.lines(), new.lines())
        }
    };
    let mut lines = compare(before, after, MAX_LINES);
    if lines.len() > SHORT {
        lines = compare(before, after, CONTEXT);
    }
    if lines.is_empty() {
        return Err(Problem::new(
            format!("{} and {} do not differ", old.shown(), new.shown()),
            "say so in words, and leave the comparison out",
        ));
    }
    if lines.len() > MAX_LINES {
        return Err(Problem::new(
            format!("difference of {} lines, more than {MAX_LINES}", lines.len()),
            "compare smaller pieces, each with its own anchor and its own explanation",
        ));
    }
    Ok(listing::figure(&caption, "diff", &lines))
}

/// Returns the lines with `+`, `-` or a space in front. Unchanged lines that are more than
/// `context` lines away from any change are left out.
fn compare(old: &[String], new: &[String], context: usize) -> Vec<String> {
    let old: Vec<&str> = old.iter().map(String::as_str).collect();
    let new: Vec<&str> = new.iter().map(String::as_str).collect();
    let diff = TextDiff::from_slices(&old, &new);
    let mut lines = Vec::new();
    let mut old_end = 0;
    for group in diff.grouped_ops(context) {
        let begins = group.first().map_or(0, |op| op.old_range().start);
        if begins > old_end {
            lines.push(GAP.to_owned());
        }
        for change in group.iter().flat_map(|op| diff.iter_changes(op)) {
            let sign = match change.tag() {
                ChangeTag::Equal => ' ',
                ChangeTag::Delete => '-',
                ChangeTag::Insert => '+',
            };
            lines.push(format!("{sign}{}", change.value()).trim_end().to_owned());
        }
        old_end = group.last().map_or(0, |op| op.old_range().end);
    }
    if !lines.is_empty() && old_end < old.len() {
        lines.push(GAP.to_owned());
    }
    lines
}

#[cfg(test)]
mod tests {
    use super::*;

    fn lines(text: &str) -> Vec<String> {
        text.split(' ').map(str::to_owned).collect()
    }

    #[test]
    fn removed_lines_come_before_added_ones() {
        let shown = compare(&lines("a b c"), &lines("a x c"), CONTEXT);
        assert_eq!(shown, [" a", "-b", "+x", " c"]);
    }

    #[test]
    fn lines_far_from_a_change_are_replaced_by_a_gap() {
        let shown = compare(
            &lines("1 2 3 4 5 a 1 2 3 4 5 6 7 8 9 b 1 2 3 4 5"),
            &lines("1 2 3 4 5 A 1 2 3 4 5 6 7 8 9 B 1 2 3 4 5"),
            CONTEXT,
        );
        let expected = " […]| 3| 4| 5|-a|+A| 1| 2| 3| […]| 7| 8| 9|-b|+B| 1| 2| 3| […]";
        assert_eq!(shown.join("|"), expected);
    }

    #[test]
    fn a_difference_at_the_ends_has_no_gap_there() {
        let shown = compare(&lines("a b"), &lines("a b c"), CONTEXT);
        assert_eq!(shown, [" a", " b", "+c"]);
    }

    #[test]
    fn equal_pieces_have_no_difference() {
        assert!(compare(&lines("a b"), &lines("a b"), CONTEXT).is_empty());
    }
}
