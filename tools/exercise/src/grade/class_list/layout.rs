//! Recognizes which platform exported a class list, and finds its columns.
//!
//! The book's page "Marks into the gradebook" names the sources of these formats.

use super::sheet::Row;
use crate::grade::names::{Platform, is_number};

/// Where the students and their marks are. Rows and columns count from 0.
#[derive(Debug)]
pub(super) struct Layout {
    pub(super) platform: Platform,
    pub(super) header: usize,
    /// The column with the id that is also in the download's file names.
    pub(super) id: usize,
    pub(super) assignments: Vec<Assignment>,
}

#[derive(Clone, Debug)]
pub(super) struct Assignment {
    pub(super) column: usize,
    pub(super) name: String,
    /// The platform's id for it.
    pub(super) id: String,
    /// The highest mark, as the file spells it.
    pub(super) maximum: String,
}

/// How many rows may come before the header, such as a title or Excel's `sep=;`.
const MAX_PREAMBLE: usize = 10;

pub(super) fn recognize(rows: &[Row]) -> Option<Layout> {
    (0..rows.len().min(MAX_PREAMBLE + 1)).find_map(|header| {
        let (names, below) = (&rows[header].cells, &rows[header + 1..]);
        let (platform, id, assignments) = canvas(names, below)
            .or_else(|| blackboard(names))
            .or_else(|| moodle(names, below))?;
        Some(Layout {
            platform,
            header,
            id,
            assignments,
        })
    })
}

type Columns = (Platform, usize, Vec<Assignment>);

pub(super) fn position(header: &[String], name: &str) -> Option<usize> {
    header.iter().position(|it| it.eq_ignore_ascii_case(name))
}

/// `Student,ID,…,Section,Raft (4711),…` in every language, above a row `Points Possible`.
fn canvas(header: &[String], rows: &[Row]) -> Option<Columns> {
    let id = position(header, "ID")?;
    position(header, "Section")?;
    let points = rows
        .iter()
        .find(|it| it.cell(id).is_empty() && position(&it.cells, "Points Possible").is_some());
    let assignments = (0..header.len()).filter_map(|column| {
        let (name, id) = header[column].strip_suffix(')')?.rsplit_once(" (")?;
        let maximum = points.map_or("", |it| it.cell(column));
        // The maximum of a total is "(read only)".
        (is_number(id) && !maximum.starts_with('(')).then(|| Assignment {
            column,
            name: name.to_owned(),
            id: id.to_owned(),
            maximum: maximum.to_owned(),
        })
    });
    Some((Platform::Canvas, id, assignments.collect()))
}

/// Refuses a Canvas file in which an assignment comes before a column that identifies the student.
/// The upload keeps all columns up to those, so it would overwrite that assignment's marks.
pub(super) fn check_order(layout: &Layout, header: &[String]) -> Result<(), String> {
    let personal = layout.id.max(position(header, "Section").unwrap_or(0));
    match layout.assignments.first() {
        Some(it) if layout.platform == Platform::Canvas && it.column < personal => Err(format!(
            "has its columns in another order than Canvas exports them: \"{}\" comes before \
             \"{}\". Export it again, and do not move any columns",
            header[it.column], header[personal]
        )),
        _ => Ok(()),
    }
}

/// `Last Name,First Name,Username,…,Raft [Total Pts: 100 Score] |4711`, perhaps translated.
fn blackboard(header: &[String]) -> Option<Columns> {
    let assignments = (1..header.len()).filter_map(|column| {
        let (title, id) = header[column].rsplit_once('|')?;
        let (name, points) = title.trim_end().strip_suffix(']')?.rsplit_once('[')?;
        let points = points.split_once(':')?.1.trim();
        let (number, kind) = points.split_once(' ').unwrap_or((points, ""));
        let takes_points = !["Percentage", "Letter", "Text", "Complete/Incomplete"].contains(&kind);
        // The maximum of a total is "up to 100".
        let is_assignment = number.starts_with(|it: char| it.is_ascii_digit());
        is_assignment.then(|| Assignment {
            column,
            name: name.trim().to_owned(),
            id: id.trim().to_owned(),
            maximum: if takes_points { number } else { points }.to_owned(),
        })
    });
    let assignments: Vec<_> = assignments.collect();
    let id = position(header, "Username").unwrap_or(2);
    (assignments.first()?.column > id).then_some((Platform::Blackboard, id, assignments))
}

/// `Identifier,Full name,…,Grade,Maximum grade,…` above rows that begin with `Participant 57`.
/// All these words are translated, so the maximum is also known by being the same in every row.
fn moodle(header: &[String], rows: &[Row]) -> Option<Columns> {
    let rows: Vec<_> = rows.iter().filter(|it| participant(it).is_some()).collect();
    let first = rows.first()?;
    let changed = last_change(header)?;
    let is_before_maximum = |column: &usize| {
        let maximum = first.cell(column + 1);
        let is_mark = |cell: &str| cell.is_empty() || points(cell).is_some();
        let fits = |it: &&Row| it.cell(column + 1) == maximum && is_mark(it.cell(*column));
        points(maximum).is_some() && rows.iter().all(fits)
    };
    let column = position(header, "Grade")
        .filter(|it| *it > 0)
        .or_else(|| (1..changed.saturating_sub(2)).rfind(is_before_maximum))?;
    let is_scale = position(header, "Scale").is_some();
    let assignment = Assignment {
        column,
        name: header[column].clone(),
        id: String::new(),
        maximum: if is_scale {
            "a scale"
        } else {
            first.cell(column + 1)
        }
        .to_owned(),
    };
    Some((Platform::Moodle, 0, vec![assignment]))
}

/// Moodle's column "Last modified (grade)", which has brackets in any language.
pub(super) fn last_change(header: &[String]) -> Option<usize> {
    header.iter().rposition(|it| it.ends_with([')', '）']))
}

/// The number of a row that begins with `Participant 57` or `Teilnehmer/in57`.
pub(super) fn participant(row: &Row) -> Option<&str> {
    let word = row.cell(0).trim_end_matches(|it: char| it.is_ascii_digit());
    Some(&row.cell(0)[word.len()..]).filter(|it| !it.is_empty() && !word.is_empty())
}

/// Reads `100`, `12,5` or `1,000.00`. Refuses `1,000`, whose meaning depends on the country.
pub(super) fn points(text: &str) -> Option<f64> {
    let (whole, fraction) = text.rsplit_once(['.', ',']).unwrap_or((text, "0"));
    let whole = whole.replace(['.', ','], "");
    let is_clear = is_number(&whole) && is_number(fraction) && fraction.len() != 3;
    is_clear.then(|| format!("{whole}.{fraction}").parse().ok())?
}
