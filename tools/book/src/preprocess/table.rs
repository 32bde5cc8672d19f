//! `{{#table FILE}}` shows measurements as a table, followed by a note on how they were measured.
//!
//! A file consists of a `# note: …` line, a `# command: …` line, a line with the column names, and
//! rows of comma-separated cells. Cells can contain text. In the rendered table, columns of numbers
//! are right-aligned, and spaces separate groups of three digits.

use std::path::Path;

use super::listing::{self, escape};
use crate::finding::Problem;
use crate::workspace::Workspace;

const HOW_TO_WRITE: &str = "write lines `# note: …` and `# command: …`, then a line of column \
     names, then rows with one cell for each column, all separated by commas";

/// Returns the table for a file.
pub(crate) fn expand(
    argument: &str,
    page_folder: &Path,
    workspace: &Workspace,
) -> Result<String, Problem> {
    let file = listing::read(argument, page_folder, workspace)?;
    to_markdown(file.lines()).map_err(|(line, what)| {
        Problem::new(format!("{}:{line}: {what}", file.shown()), HOW_TO_WRITE)
    })
}

fn to_markdown(lines: &[String]) -> Result<String, (usize, String)> {
    let (mut note, mut command) = ("", "");
    let mut rows: Vec<Vec<&str>> = Vec::new();
    for (number, line) in (1..).zip(lines) {
        if let Some(setting) = line.strip_prefix('#') {
            match setting
                .split_once(':')
                .map(|(key, value)| (key.trim(), value.trim()))
            {
                Some(("note", value)) => note = value,
                Some(("command", value)) => command = value,
                _ => {
                    let what = format!("`{}` is not a setting of a table", setting.trim());
                    return Err((number, what));
                }
            }
            continue;
        }
        let cells: Vec<&str> = line.split(',').map(str::trim).collect();
        if rows.first().is_some_and(|head| head.len() != cells.len()) {
            return Err((
                number,
                format!("{} cells for {} columns", cells.len(), rows[0].len()),
            ));
        }
        rows.push(cells);
    }
    if note.is_empty() || command.is_empty() || rows.len() < 2 {
        return Err((
            lines.len(),
            "the note, the command or the rows are missing".to_owned(),
        ));
    }
    let is_number = |cell: &str| cell.parse::<f64>().is_ok();
    let edge = |column: usize| {
        if rows[1..].iter().all(|row| is_number(row[column])) {
            "--:"
        } else {
            "---"
        }
        .to_owned()
    };
    let cell = |text: &&str| match text.split_once('.') {
        _ if !is_number(text) => text.replace('|', "\\|"),
        // Keep all measured decimals, even zeros.
        Some((whole, decimals)) => format!("{}.{decimals}", grouped(whole)),
        None => grouped(text),
    };
    let mut table = table_row(&rows[0].iter().map(cell).collect::<Vec<_>>());
    table.push_str(&table_row(
        &(0..rows[0].len()).map(edge).collect::<Vec<_>>(),
    ));
    for row in &rows[1..] {
        table.push_str(&table_row(&row.iter().map(cell).collect::<Vec<_>>()));
    }
    let (note, command) = (escape(note), escape(command));
    Ok(format!(
        "{table}\n{note} To measure again: <code>{command}</code>\n"
    ))
}

fn grouped(whole: &str) -> String {
    whole.parse().map_or_else(|_| whole.to_owned(), in_groups)
}

/// Formats 12345 as 12 345, with non-breaking spaces.
pub(super) fn in_groups(number: f64) -> String {
    let text = number.to_string();
    let (whole, rest) = match text.split_once('.') {
        Some((whole, rest)) => (whole, format!(".{rest}")),
        None => (text.as_str(), String::new()),
    };
    let mut grouped = String::new();
    for (place, digit) in whole.chars().enumerate() {
        if place > 0 && (whole.len() - place) % 3 == 0 {
            grouped.push('\u{202f}');
        }
        grouped.push(digit);
    }
    grouped + &rest
}

/// Formats a row of a Markdown table.
fn table_row(cells: &[String]) -> String {
    format!("| {} |\n", cells.join(" | "))
}

#[cfg(test)]
mod tests {
    use super::*;

    const GOOD: &str = "# note: Once.\n# command: cargo run\nasked,in flight,p50 (ms)\n\
                        the leader,1,0.10\na follower,25600,12.5";

    fn table(text: &str) -> Result<String, (usize, String)> {
        let lines: Vec<String> = text.lines().map(str::to_owned).collect();
        to_markdown(&lines)
    }

    #[test]
    fn numbers_are_right_aligned_with_all_decimals() {
        let table = table(GOOD).unwrap();
        let lines: Vec<_> = table.lines().collect();
        assert_eq!(lines[1], "| --- | --: | --: |");
        assert_eq!(lines[2], "| the leader | 1 | 0.10 |");
        assert_eq!(lines[3], "| a follower | 25\u{202f}600 | 12.5 |");
        assert_eq!(lines[5], "Once. To measure again: <code>cargo run</code>");
    }

    #[test]
    fn errors_are_reported_with_their_line() {
        for (text, line, what) in [
            (GOOD.replace("# note: Once.\n", ""), 4, "are missing"),
            (
                GOOD.replace("# command", "# commando"),
                2,
                "is not a setting",
            ),
            (
                GOOD.replace("leader,1,", "leader,"),
                4,
                "2 cells for 3 columns",
            ),
        ] {
            let (at, fault) = table(&text).unwrap_err();
            assert_eq!(at, line, "{fault}");
            assert!(fault.contains(what), "{fault}");
        }
    }

    #[test]
    fn long_numbers_are_grouped() {
        for (number, text) in [
            (1.0, "1"),
            (999.0, "999"),
            (1000.0, "1\u{202f}000"),
            (1_234_567.5, "1\u{202f}234\u{202f}567.5"),
        ] {
            assert_eq!(in_groups(number), text);
        }
    }
}
