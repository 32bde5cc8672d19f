//! The class list that Canvas, Moodle or Blackboard exports, and imports again with marks.
//!
//! The rule: a cell changes only to a final mark. Anything else stays out of the file, because
//! Moodle would import `?` as 0.

mod layout;
mod sheet;

use std::collections::{BTreeMap, BTreeSet};
use std::ffi::OsStr;
use std::fs::File;
use std::io::Read as _;
use std::path::{Path, PathBuf};

use layout::{Assignment, Layout};
use sheet::{Row, Sheet};

use super::names::{Platform, Sender, is_number};
use crate::failure::Failure;

/// The maximum size of a class list, in bytes.
const MAX_BYTES: u64 = 16 << 20;
/// The names of the copy with marks. Blackboard tells tabs from commas by the extension.
pub(super) const COPIES: [&str; 4] = ["upload.csv", "upload.xls", "upload.tsv", "upload.txt"];
/// The cells of students who are excused, or were not set the assignment.
const EXCUSED: [&str; 3] = ["ex", "exempt", "n/a"];

#[derive(Debug)]
pub(crate) struct ClassList {
    path: PathBuf,
    sheet: Sheet,
    layout: Layout,
    assignment: Assignment,
    maximum: f64,
}

/// What grading says about a student.
#[derive(Clone, Copy, Debug)]
pub(super) enum Mark {
    /// The share of the claims that hold, from 0 to 1.
    Share(f64),
    NotHandedIn,
    NotGraded,
}

impl ClassList {
    /// `column` names the assignment, which is needed if the file has several.
    pub(super) fn read(path: &Path, column: Option<&str>) -> Result<Self, Failure> {
        let mut file = Vec::new();
        File::open(path)
            .and_then(|it| it.take(MAX_BYTES + 1).read_to_end(&mut file))
            .map_err(|error| Failure::file("read", path, &error))?;
        Self::parse(path, &file, column)
            .map_err(|why| Failure::Failed(format!("{} {why}", path.display())))
    }

    fn parse(path: &Path, file: &[u8], column: Option<&str>) -> Result<Self, String> {
        if file.len() as u64 > MAX_BYTES {
            return Err(format!("is longer than {} MiB", MAX_BYTES >> 20));
        }
        for separator in *b",;\t" {
            let sheet = Sheet::parse(file, separator)
                .ok_or("is not a text file. If it is a workbook, save it as CSV")?;
            let Some(layout) = layout::recognize(&sheet.rows) else {
                continue;
            };
            if sheet.ends_in_quotes() {
                let row = sheet.rows.len();
                return Err(format!(
                    "has an unclosed quotation mark in row {row}. Export it again"
                ));
            }
            let assignment = choose(&layout, column)?.clone();
            let Assignment { name, maximum, .. } = &assignment;
            let Some(maximum) = layout::points(maximum).filter(|it| *it > 0.0) else {
                return Err(format!(
                    "must give the maximum of \"{name}\" in points, such as 20 or 1000.00, but has \
                     \"{maximum}\". Have the platform grade the assignment in points, and export again"
                ));
            };
            return Ok(ClassList {
                path: path.to_owned(),
                sheet,
                layout,
                assignment,
                maximum,
            });
        }
        Err("is not a gradebook of Canvas or Blackboard, or a grading worksheet of Moodle, with an \
             assignment that is graded in points. In Moodle, download the worksheet from the \
             assignment, not from the gradebook"
            .to_owned())
    }

    pub(super) fn is_at(&self, path: &Path) -> bool {
        let own = self.path.canonicalize().ok();
        own.is_some() && path.canonicalize().ok() == own
    }

    pub(super) fn name_of_copy(&self) -> &'static str {
        let extension = self.path.extension().map(OsStr::to_ascii_lowercase);
        let is_alike = |it: &&str| Path::new(it).extension() == extension.as_deref();
        COPIES.into_iter().find(is_alike).unwrap_or(COPIES[0])
    }

    /// Each student's row, with its number and the student's id.
    fn students(&self) -> impl Iterator<Item = (usize, &Row, &str)> {
        let rows = self.sheet.rows.iter().enumerate();
        rows.skip(self.layout.header + 1).filter_map(|(at, row)| {
            let id = match self.layout.platform {
                Platform::Moodle => layout::participant(row)?,
                _ => row.cell(self.layout.id),
            };
            (!id.is_empty()).then_some((at, row, id))
        })
    }

    fn only_row(&self, fits: impl Fn(&Row, &str) -> bool) -> Option<usize> {
        let mut rows = self.students().filter(|(_, row, id)| fits(row, id));
        rows.next().filter(|_| rows.next().is_none()).map(|it| it.0)
    }

    /// The row of the student whom the platform has named in a file's name.
    pub(super) fn row_of(&self, sender: &Sender<'_>) -> Option<usize> {
        match sender.platform {
            other if other != self.layout.platform => None,
            // The folder of a group has the group's number, which may also be a participant's.
            Platform::Moodle => self.only_row(|row, id| {
                id == sender.id && (0..2).any(|it| has_letters_of(sender.name, row.cell(it)))
            }),
            _ => (self.only_row(|_, id| id.eq_ignore_ascii_case(sender.id)))
                .or_else(|| self.only_row(|_, id| has_lost_zeros(id, sender.id))),
        }
    }

    /// The row for a folder that is named after a student: by id, name, login or mail address.
    pub(super) fn row_called(&self, name: &str) -> Option<usize> {
        let words = |text: &str| -> BTreeSet<_> {
            let words = text.split([' ', ',']).filter(|it| !it.is_empty());
            words.map(str::to_lowercase).collect()
        };
        let name = words(name);
        self.only_row(|row, _| {
            // The last and the first name may have a column each.
            let both = format!("{} {}", row.cell(0), row.cell(1));
            let personal = row.cells.iter().take(self.layout.assignments[0].column);
            !name.is_empty() && personal.chain([&both]).any(|it| words(it) == name)
        })
    }

    /// Whether a spreadsheet has taken this row's `id` for a number.
    pub(super) fn has_altered(&self, row: usize, id: &str) -> bool {
        has_lost_zeros(self.sheet.rows[row].cell(self.layout.id), id)
    }

    /// Returns the file with these `marks`, by row, and lines that tell the teacher what it has.
    pub(super) fn fill(&self, marks: &BTreeMap<usize, Mark>) -> (Vec<u8>, Vec<String>) {
        let Assignment { column, name, .. } = &self.assignment;
        let mut numbers = BTreeMap::new();
        let mut exceptions = BTreeMap::<_, Vec<_>>::new();
        for (at, row, _) in self.students() {
            let old = row.cell(*column);
            let what = match marks.get(&at) {
                _ if EXCUSED.contains(&&*old.to_lowercase()) => "Unchanged, excused",
                None | Some(Mark::NotHandedIn) => "Unchanged, not handed in",
                Some(Mark::NotGraded) => "Unchanged, NOT GRADED",
                Some(Mark::Share(share)) => {
                    let new = self.spelled(share * self.maximum);
                    let is_kept = [None, layout::points(&new)].contains(&layout::points(old));
                    numbers.insert(at, new);
                    if is_kept {
                        continue;
                    }
                    "Replaced an earlier mark"
                }
            };
            let who = row.cells[..row.cells.len().min(self.layout.id.max(1) + 1)].join(" ");
            exceptions.entry(what).or_default().push(who);
        }
        let mut lines = vec![format!(
            "For {:?}: {} of {} rows got a mark in \"{name}\", out of {} points.",
            self.layout.platform,
            numbers.len(),
            self.students().count(),
            self.maximum
        )];
        lines.extend((exceptions.iter()).map(|(what, who)| format!("{what}: {}", who.join("; "))));
        (self.sheet.with_numbers(*column, &numbers), lines)
    }

    /// Rounds to hundredths, and uses the decimal mark of the file's maximum.
    fn spelled(&self, points: f64) -> String {
        let mut marks = self.assignment.maximum.rmatches(['.', ',']);
        let rounded = ((points * 100.0).round() / 100.0).min(self.maximum);
        rounded
            .to_string()
            .replace('.', marks.next().unwrap_or("."))
    }
}

fn choose<'a>(layout: &'a Layout, wanted: Option<&str>) -> Result<&'a Assignment, String> {
    let is_wanted = |it: &&Assignment| {
        let Some(wanted) = wanted.filter(|_| layout.platform != Platform::Moodle) else {
            return true;
        };
        // The teacher may have pasted the whole header.
        let is_header = [format!("({})", it.id), format!("|{}", it.id)];
        wanted.to_lowercase() == it.name.to_lowercase()
            || wanted == it.id
            || is_header.iter().any(|end| wanted.ends_with(end))
    };
    let all = layout.assignments.iter();
    match all.clone().filter(is_wanted).collect::<Vec<_>>()[..] {
        [one] => Ok(one),
        _ if all.len() == 0 => Err("has no assignment. Publish it, and export again".to_owned()),
        _ => {
            let all: Vec<_> = all.map(|it| format!("  {}  {}", it.id, it.name)).collect();
            Err(format!(
                "has these assignments. Choose one with --column, by its number or its name:\n{}",
                all.join("\n")
            ))
        }
    }
}

fn has_lost_zeros(cell: &str, id: &str) -> bool {
    is_number(id) && cell != id && cell == id.trim_start_matches('0')
}

/// Whether `text` has the ASCII letters of each word of `name`, in order. Other letters do not
/// always survive an archive or a spreadsheet.
fn has_letters_of(text: &str, name: &str) -> bool {
    name.split_whitespace().all(|word| {
        let mut rest = text.chars();
        let mut letters = word.chars().filter(char::is_ascii_alphabetic);
        letters.all(|letter| rest.any(|it| it.eq_ignore_ascii_case(&letter)))
    })
}

#[cfg(test)]
mod tests;
