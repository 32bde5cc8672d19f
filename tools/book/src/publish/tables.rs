//! Marks the tables that are too wide for a phone, where `book.css` stacks the cells of each row.
//!
//! The width is estimated from the text, so that it works without JavaScript. A table that is wider
//! than estimated scrolls sideways, and the browser checks report that for the manual.

use std::sync::LazyLock;

use regex::{Captures, Regex};

use super::page::{pattern, without_tags};

/// The characters of a table's text that fit on a screen of 360 pixels.
const PHONE: usize = 41;
/// The padding and border of a cell, in characters.
const PADDING: usize = 2;
/// A column is too narrow if one of its cells needs more lines than this.
const MOST_LINES: usize = 4;
/// Columns whose cells have at most this many characters stay side by side in a stacked row.
const SHORT: usize = 16;

/// A cell's name, its attributes and its content.
static CELL: LazyLock<Regex> = LazyLock::new(|| pattern(r"(?s)<(t[hd])\b([^>]*)>(.*?)</t[hd]>"));

/// Returns the page with its wide tables marked. Only Markdown's tables have mdBook's wrapper, so
/// those of the live clusters stay as they are.
pub(super) fn fit(page: &str) -> String {
    static TABLE: LazyLock<Regex> =
        LazyLock::new(|| pattern(r#"(?s)(<div class="table-wrapper">\s*)<table>(.*?)</table>"#));
    let mark = |found: &Captures<'_>| {
        let columns = columns(&found[2]);
        if columns.iter().map(Column::width).sum::<usize>() <= PHONE {
            return found[0].to_owned();
        }
        let rows = stacked(&found[2], &columns);
        format!(
            "{}<table class=\"stacked\" role=\"table\">{rows}</table>",
            &found[1]
        )
    };
    TABLE.replace_all(page, mark).into_owned()
}

/// The text of a column, without tags but still escaped.
struct Column {
    heading: String,
    cells: Vec<String>,
}

impl Column {
    fn longest_cell(&self) -> usize {
        self.cells.iter().map(|it| length(it)).max().unwrap_or(0)
    }

    /// The characters that the column needs to be readable.
    fn width(&self) -> usize {
        let texts = self.cells.iter().chain([&self.heading]);
        let words = texts.flat_map(|it| it.split_ascii_whitespace()).map(length);
        words.fold(self.longest_cell().div_ceil(MOST_LINES), usize::max) + PADDING
    }
}

/// The number of characters that escaped text shows.
fn length(text: &str) -> usize {
    static ENTITY: LazyLock<Regex> = LazyLock::new(|| pattern(r"&#?\w+;"));
    ENTITY.replace_all(text, "&").chars().count()
}

fn columns(table: &str) -> Vec<Column> {
    let text = |cell: Captures<'_>| without_tags(&cell[3].replace("<br>", " "));
    let (head, body) = table.split_once("</thead>").unwrap_or_default();
    let column = |heading| Column {
        heading,
        cells: Vec::new(),
    };
    let mut columns: Vec<Column> = CELL.captures_iter(head).map(text).map(column).collect();
    // Markdown gives every row as many cells as there are headings.
    for (cell, index) in CELL.captures_iter(body).zip((0..columns.len()).cycle()) {
        columns[index].cells.push(text(cell));
    }
    columns
}

/// Labels the cells. Also states their roles, which some browsers drop with the layout of a table.
fn stacked(table: &str, columns: &[Column]) -> String {
    let mut count = 0;
    let label = |cell: &Captures<'_>| {
        let (name, attributes, content) = (&cell[1], &cell[2], &cell[3]);
        let (row, index) = (count / columns.len(), count % columns.len());
        count += 1;
        let column = &columns[index];
        let role = if name == "th" { "columnheader" } else { "cell" };
        // A row's first cell is its title. A single other cell needs no label either.
        let mut label = String::new();
        if row > 0 && index > 0 && columns.len() > 2 && !content.is_empty() {
            label = format!(" data-label=\"{}\"", column.heading.replace('"', "&quot;"));
            if column.longest_cell() <= SHORT {
                label.push_str(" class=\"short\"");
            }
        }
        format!("<{name} role=\"{role}\"{label}{attributes}>{content}</{name}>")
    };
    CELL.replace_all(table, label)
        .replace("<tr>", "<tr role=\"row\">")
}
