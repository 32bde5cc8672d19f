//! Finds the columns of Moodle's grading worksheet, whose names are translated.
//!
//! Moodle imports columns by name, and so do we in English. In other languages, a
//! column's place counts only if the cells and the other names leave no doubt about it.

use std::collections::BTreeSet;

use super::layout::{
    Assignment, Layout, RESTORE, is_excused, missing, not_in_points, points, position, unique,
};
use super::sheet::Row;
use crate::grade::names::Platform;

/// The names of the column "Status" in several languages.
const STATUS: [&str; 6] = ["Status", "Estado", "Estatus", "État", "Stato", "Statut"];
/// One of these names is not enough to tell the language, because a teacher may have chosen it.
const ENGLISH: [&str; 3] = ["Grade", "Maximum grade", "Last modified (grade)"];
/// What sites call the grade instead.
const GRADE: [&str; 4] = ["Mark", "Marks", "Points", "Score"];
const BRACKETS: [char; 2] = [')', '）'];
/// How our comment begins and ends. Any other comment is the teacher's.
pub(super) const COMMENT: (&str, &str) =
    ("Checks passed: ", ". The feedback file has the details.");

/// The columns that we read or write.
struct Columns {
    grade: usize,
    maximum: usize,
    /// "Last modified (grade)", which Moodle puts before the comments.
    changed: usize,
    comments: Option<usize>,
}

/// `Identifier,Full name,…,Grade,Maximum grade,…` above rows that begin with `Participant 57`.
pub(super) fn recognize(top: &Row, rows: &[Row]) -> Option<Result<Layout, String>> {
    let header = &top.cells[..];
    let mut cells = rows.iter().flat_map(|it| &it.cells);
    if participant(top).is_some() || header.len() < 4 || !cells.any(|it| numbered(it).is_some()) {
        return None;
    }
    let columns = if ENGLISH.iter().filter_map(|it| position(header, it)).count() > 1 {
        by_name(header, rows)
    } else {
        let changed = last_change(header, rows)?;
        let students = students(rows, changed);
        // The export of Moodle's whole gradebook has brackets too, but its only constant is the
        // time of the download, in ten digits.
        let is_points = |it| is_maximum(&students, it) && students[0].cell(it).len() < 10;
        let is_worksheet =
            students.iter().any(|it| participant(it).is_some()) || (0..header.len()).any(is_points);
        is_worksheet.then(|| deduce(header, &students, changed))?
    };
    Some(columns.and_then(|it| check(header, rows, &it)))
}

fn by_name(header: &[String], rows: &[Row]) -> Result<Columns, String> {
    let [grade, maximum, changed] = ENGLISH.map(|it| unique(header, it));
    let changed = changed?.ok_or_else(|| missing(ENGLISH[2]))?;
    let (mut grade, mut maximum, rows) = (grade?, maximum?, students(rows, changed));
    if position(header, "Scale").is_some() && maximum.is_none() {
        return Err(not_in_points(ENGLISH[0], "a scale"));
    }
    if unique(header, "Identifier")?.is_some_and(|it| it > 0) {
        return Err(format!("must begin with \"Identifier\". {RESTORE}"));
    }
    // A site may have its own names, and a language may have translated only those that all of
    // Moodle uses. Any other column in their place may be the teacher's.
    let is_translated = position(header, "Full name").is_none() && !is_status(&header[1]);
    let before = maximum.and_then(|it| it.checked_sub(1));
    grade = grade.or(before
        .filter(|it| has_marks(&rows, *it) && (is_translated || GRADE.contains(&&*header[*it]))));
    let grade = grade.ok_or_else(|| missing(ENGLISH[0]))?;
    maximum = maximum.or(Some(grade + 1)
        .filter(|it| *it < changed && repeats(header, *it, grade) && is_maximum(&rows, *it)));
    Ok(Columns {
        grade,
        maximum: maximum.ok_or_else(|| missing(ENGLISH[1]))?,
        changed,
        comments: unique(header, "Feedback comments")?,
    })
}

/// Finds the columns without knowing their names. Moodle exports the grade, then the maximum,
/// which is the same in every row, and later the date of the last change and the comments.
fn deduce(header: &[String], rows: &[&Row], changed: usize) -> Result<Columns, String> {
    let has_marks = |column: usize| has_marks(rows, column);
    let Some(maximum) = (2..header.len()).rfind(|it| is_maximum(rows, *it)) else {
        return Err(format!(
            "has no column before \"{}\" with the same maximum in every row. In Moodle, download \
             the worksheet from an assignment that is graded in points, and leave its columns as \
             they are",
            header[changed]
        ));
    };
    let grade = maximum - 1;
    // Most languages repeat the word for the grade, as "Maximum grade" does.
    let is_named = |column: usize| (column + 1..=changed).any(|it| repeats(header, it, column));
    let has_maximum = |column: usize| column + 1 != grade && is_maximum(rows, column + 1);
    let mut others = (1..changed).filter(|it| ![grade, maximum].contains(it) && has_marks(*it));
    let is_clear = if is_named(grade) {
        // The name may be that of a teacher's own marks, unless the date's name repeats it too. But
        // Moodle's grade follows the status, and in a class of one, any number is "in every row".
        let is_doubtful = !repeats(header, changed, grade) && rows.len() > 1;
        let status = header.iter().position(|it| is_status(it)).unwrap_or(0);
        !others.any(|it| has_maximum(it) && (is_named(it) || is_doubtful && it > status))
    } else {
        // Only the order is left, so no other column may look like the grade. After the maximum,
        // Moodle has one that can be empty: the online text, which follows a date.
        let is_later = |column: usize| column > maximum && !header[column - 1].contains(BRACKETS);
        let has_moved = |it| has_marks(it) && repeats(header, changed, it);
        let word = header[changed].rsplit(['(', '（']).next().unwrap_or("");
        let word = word.trim_end_matches(BRACKETS).to_lowercase();
        maximum + 1 < changed
            && !header[maximum].to_lowercase().contains(&word)
            && !(maximum..header.len()).any(|it| has_moved(it) || repeats(header, maximum, it))
            && !others.any(|it| it + 1 == grade || is_later(it) || is_named(it) || has_maximum(it))
    };
    if maximum > changed || !has_marks(grade) || !is_clear {
        return Err(format!(
            "does not clearly have the marks in \"{}\" and their maximum in \"{}\", before \"{}\". \
             {RESTORE}, or download it in English",
            header[grade], header[maximum], header[changed]
        ));
    }
    unique(header, &header[grade])?;
    Ok(Columns {
        grade,
        maximum,
        changed,
        // Of several columns, any could be the teacher's.
        comments: (changed + 2 == header.len()).then_some(changed + 1),
    })
}

/// Checks that the rows agree with the columns that were found.
fn check(header: &[String], rows: &[Row], columns: &Columns) -> Result<Layout, String> {
    // A heading or a footer of the teacher's has nothing in these columns.
    let is_filled = |row: &&Row| {
        let cells = [columns.maximum, columns.changed].map(|it| row.cell(it));
        participant(row).is_some() && cells != ["", ""]
    };
    let rows: Vec<_> = rows.iter().filter(is_filled).collect();
    let ids = rows.iter().filter_map(|it| numbered(it.cell(0)));
    let (words, numbers): (BTreeSet<_>, BTreeSet<_>) = ids.unzip();
    if words.len() != 1 || numbers.len() != rows.len() {
        return Err(format!(
            "must have Moodle's identifiers, such as \"Participant 57\", in its first column, each \
             of them once, but \"{}\" does not. {RESTORE}",
            header[0]
        ));
    }
    let maximum = rows[0].cell(columns.maximum);
    let mut others = rows.iter().map(|it| it.cell(columns.maximum));
    if let Some(other) = others.find(|it| points(it) != points(maximum)) {
        return Err(format!(
            "has both \"{maximum}\" and \"{other}\" in \"{}\". {RESTORE}",
            header[columns.maximum]
        ));
    }
    let assignment = Assignment {
        column: columns.grade,
        name: header[columns.grade].clone(),
        id: String::new(),
        maximum: maximum.to_owned(),
    };
    let is_dated = |column: &usize| {
        let has_dates = rows.iter().all(|it| is_date(it.cell(*column)));
        *column != columns.changed && header[*column].contains(BRACKETS) && has_dates
    };
    let submitted = (0..header.len()).rfind(is_dated);
    // Moodle exports both the status and "Last modified (submission)", or neither.
    let status = status(header, &rows, columns.grade, submitted.is_some())?;
    if submitted.is_some() && status.is_none() {
        return Err(missing("Status"));
    }
    let name = position(header, "Full name").unwrap_or(usize::from(status != Some(1)));
    let personal = (0..status.unwrap_or(columns.grade)).filter(|it| !is_group(&header[*it]));
    // In any language, this column is the last before the dates.
    let placed = submitted.unwrap_or(columns.changed).saturating_sub(1);
    let is_word = |it: &&Row| it.cell(placed).chars().all(char::is_alphabetic);
    let placed = Some(placed).filter(|it| *it > columns.maximum && rows.iter().all(is_word));
    Ok(Layout {
        name: vec![name],
        personal: personal.collect(),
        status,
        is_changeable: position(header, "Grade can be changed").or(placed),
        submitted,
        comments: columns.comments,
        ..Layout::new(Platform::Moodle, 0, vec![assignment])
    })
}

/// "Last modified (grade)" has brackets in any language, and a date or a dash in each row.
fn last_change(header: &[String], rows: &[Row]) -> Option<usize> {
    (0..header.len()).rfind(|&column| {
        header[column].contains(BRACKETS) && rows.iter().any(|it| is_date(it.cell(column)))
    })
}

fn is_date(cell: &str) -> bool {
    cell.ends_with('-') || cell.contains(char::is_numeric) && points(cell).is_none()
}

/// The rows that Moodle has exported.
fn students(rows: &[Row], changed: usize) -> Vec<&Row> {
    (rows.iter().filter(|it| !it.cell(changed).is_empty())).collect()
}

fn is_maximum(rows: &[&Row], column: usize) -> bool {
    let first = rows.first().and_then(|it| points(it.cell(column)));
    first.is_some() && rows.iter().all(|it| points(it.cell(column)) == first)
}

fn has_marks(rows: &[&Row], column: usize) -> bool {
    let mut cells = rows.iter().map(|it| it.cell(column));
    cells.all(|it| it.is_empty() || points(it).is_some() || is_excused(it))
}

/// Whether the name of `column` contains that of `other`.
fn repeats(header: &[String], column: usize, other: usize) -> bool {
    let [name, part] = [column, other].map(|it| header[it].to_lowercase());
    column != other && part.chars().count() > 1 && name.contains(&part)
}

pub(super) fn is_english(header: &[String]) -> bool {
    position(header, "Identifier")
        .and(position(header, ENGLISH[2]))
        .is_some()
}

fn is_status(name: &str) -> bool {
    STATUS.iter().any(|it| it.eq_ignore_ascii_case(name))
}

pub(super) fn is_our_comment(cell: &str) -> bool {
    cell.starts_with(COMMENT.0) && cell.ends_with(COMMENT.1)
}

/// Finds the column "Status" by its name, by the dashes that recent versions append, or by its
/// contents: one of four states in each row.
fn status(
    header: &[String],
    rows: &[&Row],
    grade: usize,
    is_expected: bool,
) -> Result<Option<usize>, String> {
    match header.iter().position(|it| is_status(it)) {
        Some(column) => return unique(header, &header[column]),
        None if !is_expected && is_english(header) => return Ok(None),
        None => {}
    }
    let states = |column: usize| {
        rows.iter()
            .map(|it| state(it.cell(column)))
            .collect::<BTreeSet<_>>()
    };
    let is_words =
        |it: &&str| !it.is_empty() && !it.contains(|it: char| it.is_numeric() || it == '@');
    let fits = |column: &usize| {
        let states = states(*column);
        let is_other = is_group(&header[*column]) || header[*column] == "Full name";
        states.len() <= 4 && states.iter().all(is_words) && !is_other
    };
    let has_dashes = |column: &usize| rows.iter().any(|it| it.cell(*column).contains(" -  -"));
    // The names come first, unless the marking is anonymous.
    let fitting: Vec<_> = (grade.saturating_sub(1).clamp(1, 2)..grade)
        .filter(fits)
        .collect();
    let drafts = fitting
        .iter()
        .find(|it| states(**it).into_iter().any(is_draft));
    match ((1..grade).find(has_dashes), drafts) {
        (None, Some(column)) if fitting.len() > 1 => Err(format!(
            "does not tell whether \"{}\" is the status. Download it in English",
            header[*column]
        )),
        (dashed, _) => Ok(dashed.or(drafts.or(fitting.first().filter(|_| is_expected)).copied())),
    }
}

/// A status without what Moodle appends to it, such as " - 2 days late".
pub(super) fn state(status: &str) -> &str {
    status.split(" -").next().unwrap_or(status).trim()
}

/// Of all states, only "Draft (not submitted)" ends with a bracket, whatever the language.
pub(super) fn is_draft(state: &str) -> bool {
    state.ends_with(BRACKETS)
}

/// Whether a column has the name "Group", in one of several languages.
pub(super) fn is_group(name: &str) -> bool {
    ["Group", "Groep", "Grup"]
        .iter()
        .any(|it| name.starts_with(it))
}

/// The number of a row that begins with `Participant 57` or `Teilnehmer/in57`.
pub(super) fn participant(row: &Row) -> Option<&str> {
    numbered(row.cell(0)).map(|it| it.1)
}

fn numbered(cell: &str) -> Option<(&str, &str)> {
    let word = cell.trim_end_matches(|it: char| it.is_ascii_digit());
    let number = &cell[word.len()..];
    (!word.is_empty() && !number.is_empty()).then_some((word, number))
}
