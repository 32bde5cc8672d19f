//! Finds the columns of Moodle's grading worksheet, whose names are translated.
//!
//! Moodle imports columns by name, and so do we in the languages that we know. In the others, a
//! column's place counts only if the cells and the other names leave no doubt about it.

use std::collections::BTreeSet;

use super::layout::{
    Assignment, Layout, RESTORE, is_excused, missing, not_in_points, points, position, unique,
};
use super::sheet::Row;
use crate::grade::names::Platform;

/// The names of the columns in one language.
struct Names {
    id: &'static str,
    student: &'static str,
    status: &'static str,
    grade: &'static str,
    maximum: &'static str,
    changed: &'static str,
    comments: &'static str,
}

const LANGUAGES: [Names; 4] = [
    Names {
        id: "Identifier",
        student: "Full name",
        status: "Status",
        grade: "Grade",
        maximum: "Maximum grade",
        changed: "Last modified (grade)",
        comments: "Feedback comments",
    },
    Names {
        id: "Identifiant",
        student: "Nom complet",
        status: "Statut",
        grade: "Note",
        maximum: "Note maximale",
        changed: "Dernière modification (note)",
        comments: "Feedback par commentaires",
    },
    Names {
        id: "ID",
        student: "Vollständiger Name",
        status: "Status",
        grade: "Bewertung",
        maximum: "Bestwertung",
        changed: "Zuletzt geändert (Bewertung)",
        comments: "Feedback als Kommentar",
    },
    Names {
        id: "Identificador",
        student: "Nombre completo",
        status: "Estado",
        grade: "Calificación",
        maximum: "Calificación máxima",
        changed: "Última modificación (calificación)",
        comments: "Comentarios de retroalimentación",
    },
];

/// The names of the column that tells a draft, in the languages of `DRAFT`.
const STATUS: [&str; 6] = ["Status", "Estado", "Estatus", "État", "Stato", "Statut"];
/// How "Draft (not submitted)" begins in several languages. "Concept" alone could name a group.
const DRAFT: [&str; 9] = [
    "Draft (",
    "Borrador (",
    "Bozza (",
    "Brouillon (",
    "Concept (nog niet ingestuurd)",
    "Entwurf (",
    "Kladwerk (",
    "Rascunho (",
    "Trabalho em curso (",
];
/// "Maximum grade" in the languages of `DRAFT` that are not in `LANGUAGES`.
const MAXIMUM: [&str; 4] = [
    "Maximaal cijfer",
    "Nota máxima",
    "Notă maximă",
    "Valutazione massima",
];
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
    let columns = if let Some(names) = LANGUAGES.iter().find(|it| it.is_language_of(header)) {
        names.find(header, rows)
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

impl Names {
    /// One name is not enough, because a teacher may have chosen it.
    fn is_language_of(&self, header: &[String]) -> bool {
        let found = [
            position(header, self.grade),
            position(header, self.maximum),
            self.changed(header),
        ];
        found.iter().flatten().count() > 1
    }

    /// The brackets are enough, because an old encoding may have garbled the rest.
    fn changed(&self, header: &[String]) -> Option<usize> {
        let end = format!("({})", self.grade.to_lowercase());
        position(header, self.changed).or_else(|| {
            header
                .iter()
                .rposition(|it| it.to_lowercase().ends_with(&end))
        })
    }

    /// A site may have its own name for the grade, such as "Mark". That column comes just before the
    /// maximum, and no other one after the status may look like it.
    fn renamed_grade(&self, header: &[String], rows: &[&Row]) -> Option<usize> {
        let maximum = position(header, self.maximum)?;
        let status = header.iter().position(|it| is_status(it)).unwrap_or(0);
        let is_moodles = |name: &str| {
            ["Group", "Grup", "Marker"]
                .iter()
                .any(|it| name.starts_with(it))
        };
        (status + 1..maximum)
            .find(|it| has_marks(rows, *it) && !is_moodles(&header[*it]))
            .filter(|it| it + 1 == maximum)
    }

    fn find(&self, header: &[String], rows: &[Row]) -> Result<Columns, String> {
        let changed = self.changed(header).ok_or_else(|| missing(self.changed))?;
        let grade = unique(header, self.grade)?
            .or_else(|| self.renamed_grade(header, &students(rows, changed)))
            .ok_or_else(|| missing(self.grade))?;
        unique(header, &header[changed])?;
        if unique(header, self.id)?.is_some_and(|it| it > 0) {
            return Err(format!("must begin with \"{}\". {RESTORE}", self.id));
        }
        // Moodle exports the status whenever it exports "Last modified (submission)".
        let stem = header[changed].split('(').next().unwrap_or("");
        let dates = header.iter().filter(|it| it.starts_with(stem));
        if dates.count() > 1 && !header.iter().any(|it| is_status(it)) {
            return Err(missing(self.status));
        }
        // A site may have its own name for the maximum, which still has the word for the grade.
        let renamed = Some(grade + 1).filter(|it| *it < changed && repeats(header, *it, grade));
        let maximum = match unique(header, self.maximum)? {
            None if position(header, "Scale").is_some() => {
                return Err(not_in_points(&header[grade], "a scale"));
            }
            None => (renamed.filter(|it| is_maximum(&students(rows, changed), *it))).ok_or_else(
                || missing(self.maximum) + ". The assignment must be graded in points",
            )?,
            Some(column) => column,
        };
        // The translations of this name vary, but they keep the words for feedback and comments.
        let is_variant = |column: &usize| {
            let name = header
                .get(*column)
                .map_or(String::new(), |it| it.to_lowercase());
            let has = |parts: &[&str]| parts.iter().any(|it| name.contains(it));
            has(&["feedback", "retro", "rétro"]) && has(&["omment", "oment"])
                || rows.iter().any(|it| is_our_comment(it.cell(*column)))
        };
        let comments = unique(header, self.comments)?.or(Some(changed + 1).filter(is_variant));
        Ok(Columns {
            grade,
            maximum,
            changed,
            comments,
        })
    }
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
        maximum + 1 < changed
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
    Ok(Layout {
        comments: columns.comments,
        ..Layout::new(Platform::Moodle, 0, vec![assignment])
    })
}

/// "Last modified (grade)" has brackets in any language, and a date or a dash in each row.
fn last_change(header: &[String], rows: &[Row]) -> Option<usize> {
    let is_date = |cell: &str| {
        cell.ends_with('-') || cell.contains(char::is_numeric) && points(cell).is_none()
    };
    (0..header.len()).rfind(|&column| {
        header[column].contains(BRACKETS) && rows.iter().any(|it| is_date(it.cell(column)))
    })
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

fn is_status(name: &str) -> bool {
    STATUS.iter().any(|it| it.eq_ignore_ascii_case(name))
}

pub(super) fn is_our_comment(cell: &str) -> bool {
    cell.starts_with(COMMENT.0) && cell.ends_with(COMMENT.1)
}

/// Whether this row's status says that the student has not submitted the files yet. The columns
/// after the `grade` may have any text, so they count only if they are named after the status.
pub(super) fn is_draft(header: &[String], row: &Row, grade: usize) -> bool {
    let columns = (0..header.len()).filter(|it| *it < grade || is_status(&header[*it]));
    let mut cells = columns.map(|it| row.cell(it));
    cells.any(|cell| DRAFT.iter().any(|it| cell.starts_with(it)))
}

/// Whether a column has the name "Group", in one of the languages of `DRAFT`.
pub(super) fn is_group(name: &str) -> bool {
    ["Group", "Groep", "Grup"]
        .iter()
        .any(|it| name.starts_with(it))
}

pub(super) fn is_full_name(name: &str) -> bool {
    (LANGUAGES.iter()).any(|it| it.student.eq_ignore_ascii_case(name))
}

/// Whether `DRAFT` has this header's language. Too many others share the names in `STATUS`.
pub(super) fn knows_drafts(header: &[String]) -> bool {
    LANGUAGES.iter().any(|it| it.is_language_of(header))
        || MAXIMUM.iter().any(|it| position(header, it).is_some())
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
