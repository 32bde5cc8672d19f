//! Recognizes which platform exported a class list, and finds its columns.
//!
//! The book's page "Marks into the gradebook" names the sources of these formats.

use std::collections::BTreeSet;

use super::moodle;
use super::sheet::Row;
use crate::grade::names::{Platform, is_number};

/// Where the students and their marks are. Rows and columns count from 0.
#[derive(Debug)]
pub(super) struct Layout {
    pub(super) platform: Platform,
    pub(super) header: usize,
    /// The column with the id that is also in the download's file names.
    pub(super) id: usize,
    /// The columns that make up the full name, beginning with the first name.
    pub(super) name: Vec<usize>,
    /// The columns that may have a student's id, login or mail address.
    pub(super) personal: Vec<usize>,
    pub(super) assignments: Vec<Assignment>,
    /// Moodle's columns "Status", "Grade can be changed", "Last modified (submission)" and "Feedback
    /// comments".
    pub(super) status: Option<usize>,
    pub(super) is_changeable: Option<usize>,
    pub(super) submitted: Option<usize>,
    pub(super) comments: Option<usize>,
    /// Whether this is a list from Blackboard in English.
    pub(super) is_english: bool,
}

impl Layout {
    /// `recognize` fills in the header's row.
    pub(super) fn new(platform: Platform, id: usize, assignments: Vec<Assignment>) -> Self {
        Layout {
            platform,
            header: 0,
            id,
            name: vec![id],
            personal: vec![id],
            assignments,
            status: None,
            is_changeable: None,
            submitted: None,
            comments: None,
            is_english: false,
        }
    }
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

/// The cells of students who are excused, or were not set the assignment.
const EXCUSED: [&str; 3] = ["ex", "exempt", "n/a"];
/// The columns that Canvas imports between `ID` and `Section`. It takes only these series.
const LOGINS: [&[&str]; 5] = [
    &[
        "SIS User ID",
        "SIS Login ID",
        "Integration ID",
        "Root Account",
    ],
    &["SIS User ID", "SIS Login ID", "Integration ID"],
    &["SIS User ID", "SIS Login ID", "Root Account"],
    &["SIS User ID", "SIS Login ID"],
    &["SIS Login ID"],
];
/// Blackboard's column `Username` in several languages.
const USERNAME: [&str; 4] = [
    "Username",
    "Benutzername",
    "Nom d'utilisateur",
    "Nombre de usuario",
];
pub(super) const RESTORE: &str = "Export it again, and leave its columns as they are";
const CUT_DOWN: &str = "has only two columns. Export it again, and keep \"Last Name\", \
                        \"First Name\" and \"Username\"";
const NO_USERNAME: &str = "has no column \"Username\". Rename the column with the user names to \
                           \"Username\". If you have deleted it, export the list again";

/// Each row that looks like a platform's header, with the layout or the reason why it has none.
pub(super) fn recognize(rows: &[Row]) -> impl Iterator<Item = (usize, Result<Layout, String>)> {
    (0..rows.len().min(MAX_PREAMBLE + 1)).flat_map(|header| {
        let (top, below) = (&rows[header], &rows[header + 1..]);
        let layouts = [
            canvas(&top.cells, below),
            blackboard(&top.cells, below),
            moodle::recognize(top, below),
        ];
        (layouts.into_iter().flatten())
            .map(move |it| (header, it.map(|it| Layout { header, ..it })))
    })
}

pub(super) fn position(header: &[String], name: &str) -> Option<usize> {
    header.iter().position(|it| it.eq_ignore_ascii_case(name))
}

/// Like `position`, but refuses to choose between two columns.
pub(super) fn unique(header: &[String], name: &str) -> Result<Option<usize>, String> {
    match position(header, name) {
        Some(first) if position(&header[first + 1..], name).is_some() => Err(format!(
            "has several columns called \"{name}\". Rename those that you have added"
        )),
        column => Ok(column),
    }
}

pub(super) fn missing(name: &str) -> String {
    format!("has no column \"{name}\". {RESTORE}")
}

pub(super) fn not_in_points(name: &str, maximum: &str) -> String {
    format!(
        "must give the maximum of \"{name}\" in points, such as 20 or 1000.00, but has \
         \"{maximum}\". Have the platform grade the assignment in points, and export again"
    )
}

pub(super) fn is_excused(cell: &str) -> bool {
    EXCUSED.iter().any(|it| it.eq_ignore_ascii_case(cell))
}

/// `Student,ID,…,Section,Raft (4711),…` in every language, above a row `Points Possible`.
fn canvas(header: &[String], rows: &[Row]) -> Option<Result<Layout, String>> {
    let has = |name| position(header, name).is_some();
    let signs = [has("Student") || has("LastName"), has("ID"), has("Section")];
    (signs.iter().filter(|it| **it).count() > 1).then(|| {
        let personal = personal(header)?;
        let id = position(header, "ID").ok_or_else(|| missing("ID"))?;
        let points = (rows.iter())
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
        let names = personal.iter().copied().take_while(|it| *it != id);
        let ids = personal
            .iter()
            .copied()
            .filter(|it| header[*it].to_uppercase().ends_with("ID"));
        let mut layout = Layout::new(Platform::Canvas, id, assignments.collect());
        (layout.name, layout.personal) = (names.collect(), ids.collect());
        layout.name.reverse();
        if points.is_none() && !layout.assignments.is_empty() {
            return Err(
                "has no row \"Points Possible\". Export it again, and keep that row".into(),
            );
        }
        Ok(layout)
    })
}

/// The columns that tell Canvas whose row it is, in the only order that it imports.
pub(super) fn personal(header: &[String]) -> Result<Vec<usize>, String> {
    let has = |name: &&str| position(header, name).is_some();
    let names: &[&str] = if has(&"LastName") && !has(&"Student") {
        &["LastName", "FirstName"]
    } else {
        &["Student"]
    };
    let logins = LOGINS.into_iter().find(|it| it.iter().all(has));
    let all = [names, &["ID"], logins.unwrap_or(&[]), &["Section"]].concat();
    (all.iter())
        .map(|name| unique(header, name)?.ok_or_else(|| missing(name)))
        .collect()
}

/// `Last Name,First Name,Username,…,Raft [Total Pts: 100 Score] |4711`, perhaps translated.
fn blackboard(header: &[String], rows: &[Row]) -> Option<Result<Layout, String>> {
    let assignments = (0..header.len()).filter_map(|column| {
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
    // With the wrong separator, a comma in the assignment's name also makes two columns.
    let is_cut_down = header.len() == 2 && !header[0].contains([';', '\t']);
    (!assignments.is_empty() && (header.len() > 2 || is_cut_down)).then(|| {
        if is_cut_down {
            return Err(CUT_DOWN.to_owned());
        }
        let names = ["First Name", "Last Name"].map(|it| position(header, it));
        let (is_english, first) = (names != [None; 2], assignments[0].column);
        let id = match USERNAME.iter().find(|it| position(header, it).is_some()) {
            Some(name) => unique(header, name)?.ok_or_else(|| missing(name))?,
            None if is_english => return Err(NO_USERNAME.to_owned()),
            None if (3..first).any(|it| names_other_students(rows, 2, it)) => {
                let name = &header[2];
                return Err(format!(
                    "does not clearly have the user names in \"{name}\". {RESTORE}"
                ));
            }
            // The download checks this guess: a row gets a mark only if its cell names a submission.
            None => 2,
        };
        if first <= id {
            let name = &header[first];
            return Err(format!("has \"{name}\" before the user names. {RESTORE}"));
        }
        let mut layout = Layout::new(Platform::Blackboard, id, assignments);
        layout.is_english = is_english;
        layout.name = if is_english {
            names.into_iter().flatten().collect()
        } else {
            vec![1, 0]
        };
        let student_id = position(header, "Student ID").or((!is_english).then_some(id + 1));
        layout.personal.extend(student_id.filter(|it| *it < first));
        Ok(layout)
    })
}

/// Whether a cell of `column` is also in another student's cell of `later`. If so, `column` may be a
/// teacher's list of partners, which has pushed the user names to the right.
fn names_other_students(rows: &[Row], column: usize, later: usize) -> bool {
    let others: BTreeSet<_> = rows.iter().map(|it| it.cell(later)).collect();
    rows.iter().any(|row| {
        let cell = row.cell(column);
        !cell.is_empty() && cell != row.cell(later) && others.contains(cell)
    })
}

/// Reads `100`, `12,5` or `1,000.00`.
pub(super) fn points(text: &str) -> Option<f64> {
    let (whole, fraction) = text.rsplit_once(['.', ',']).unwrap_or((text, "0"));
    let whole = whole.replace(['.', ','], "");
    (is_number(&whole) && is_number(fraction))
        .then(|| format!("{whole}.{fraction}").parse().ok())?
}
