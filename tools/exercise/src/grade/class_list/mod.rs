//! The class list that Canvas, Moodle or Blackboard exports, and imports again with marks.

mod layout;
mod moodle;
mod sheet;
mod upload;

use std::collections::BTreeSet;
use std::ffi::OsStr;
use std::fs::File;
use std::io::Read as _;
use std::path::{Path, PathBuf};

use layout::{Assignment, Layout};
pub(super) use sheet::{Row, Sheet};
use unicode_normalization::UnicodeNormalization as _;
pub(super) use upload::Mark;

use super::names::{self, Platform, Sender, is_number};
use crate::failure::Failure;

/// The characters that Moodle removes from a name to make a file's name.
pub(super) const REMOVED: [char; 10] = ['&', '<', '>', '"', '`', '|', '\'', ':', '\\', '/'];

/// The maximum size of a table, in bytes.
const MAX_BYTES: u64 = 16 << 20;
/// The names of the copy with marks. Blackboard tells tabs from commas by the extension.
pub(super) const COPIES: [&str; 4] = ["upload.csv", "upload.xls", "upload.tsv", "upload.txt"];

#[derive(Debug)]
pub(crate) struct ClassList {
    path: PathBuf,
    sheet: Sheet,
    layout: Layout,
    assignment: Assignment,
    maximum: f64,
}

/// Reads a table. An error of `parse` continues a sentence that begins with the file's name.
pub(super) fn read<T>(
    path: &Path,
    parse: impl FnOnce(&[u8]) -> Result<T, String>,
) -> Result<T, Failure> {
    let mut file = Vec::new();
    File::open(path)
        .and_then(|it| it.take(MAX_BYTES + 1).read_to_end(&mut file))
        .map_err(|error| Failure::file("read", path, &error))?;
    let failed = |why| Failure::Failed(format!("{} {why}", path.display()));
    if file.len() as u64 > MAX_BYTES {
        return Err(failed(format!("is longer than {} MiB", MAX_BYTES >> 20)));
    }
    parse(&file).map_err(failed)
}

impl ClassList {
    /// `column` names the assignment, which is needed if the file has several.
    pub(super) fn read(path: &Path, column: Option<&str>) -> Result<Self, Failure> {
        read(path, |file| Self::parse(path, file, column))
    }

    fn parse(path: &Path, file: &[u8], column: Option<&str>) -> Result<Self, String> {
        let mut refusals = Vec::new();
        for sheet in Sheet::readings(file)? {
            let layout = layout::recognize(&sheet.rows).find_map(|(header, layout)| {
                layout.map_err(|why| refusals.push((header, why))).ok()
            });
            let Some(layout) = layout else {
                continue;
            };
            sheet.check_quotes()?;
            let assignment = choose(&layout, column)?.clone();
            let Assignment { name, maximum, .. } = &assignment;
            let Some(maximum) = layout::points(maximum).filter(|it| *it > 0.0) else {
                return Err(layout::not_in_points(name, maximum));
            };
            return Ok(ClassList {
                path: path.to_owned(),
                sheet,
                layout,
                assignment,
                maximum,
            });
        }
        // A student's row may resemble a header too, but the real one comes first.
        if let Some((_, why)) = refusals.into_iter().min_by_key(|it| it.0) {
            return Err(why);
        }
        Err("is not a gradebook of Canvas or Blackboard, or a grading worksheet of Moodle, with an \
             assignment that is graded in points. In Moodle, download the worksheet from the \
             assignment, not from the gradebook"
            .to_owned())
    }

    fn header(&self) -> &[String] {
        &self.sheet.rows[self.layout.header].cells
    }

    /// What the list must have for a submission to find its row, in words.
    pub(super) fn key(&self) -> String {
        let column = self.sheet.rows[self.layout.header].cell(self.layout.id);
        match self.layout.platform {
            Platform::Moodle => format!("its id in the column \"{column}\", and a \"Full name\""),
            _ => format!("its id in the column \"{column}\""),
        }
    }

    pub(super) fn name_of_copy(&self) -> &'static str {
        let extension = self.path.extension().map(OsStr::to_ascii_lowercase);
        let extension = extension.filter(|_| self.layout.platform != Platform::Canvas);
        let is_alike = |it: &&str| Path::new(it).extension() == extension.as_deref();
        COPIES.into_iter().find(is_alike).unwrap_or(COPIES[0])
    }

    /// Each student's row, with its number and the student's id.
    fn students(&self) -> impl Iterator<Item = (usize, &Row, &str)> {
        let rows = self.sheet.rows.iter().enumerate();
        rows.skip(self.layout.header + 1).filter_map(|(at, row)| {
            let id = match self.layout.platform {
                Platform::Moodle => moodle::participant(row)?,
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
                id == sender.id
                    && self.has_name(row, sender.name)
                    && !self.belongs_to_others(row, sender.name)
            }),
            _ => (self.only_row(|_, id| id.eq_ignore_ascii_case(sender.id)))
                .or_else(|| self.only_row(|_, id| has_lost_zeros(id, sender.id))),
        }
    }

    /// Moodle puts a student's name into one of the first two columns. Others may have a group's,
    /// unless their title says that a teacher has moved the names there.
    fn may_name_groups(&self, column: usize) -> bool {
        let title = self.sheet.rows[self.layout.header].cell(column);
        moodle::is_group(title) || column >= 2 && !moodle::is_full_name(title)
    }

    /// A cell that may name a group counts only if it has the same numbers, and if no other row's
    /// fits as well.
    fn has_name(&self, row: &Row, name: &str) -> bool {
        let is_similar = |cell: &str| is_same_name(name, cell) && has_same_numbers(name, cell);
        row.cells.iter().enumerate().any(|(column, cell)| {
            if !self.may_name_groups(column) {
                // A teacher may add a number to a student's name, or put groups under any title.
                let is_numbered = name.contains(|it: char| it.is_ascii_digit());
                return if is_numbered && letters(name) == letters(cell) {
                    is_similar(cell)
                } else {
                    is_same_name(name, cell)
                };
            }
            let fits_as_well = |other: &str| {
                is_exactly(name, other) || !is_exactly(name, cell) && is_similar(other)
            };
            is_similar(cell)
                && self
                    .only_row(|it, _| fits_as_well(it.cell(column)))
                    .is_some()
        })
    }

    /// Whether only other rows have exactly this name, as the members of a group do.
    fn belongs_to_others(&self, row: &Row, name: &str) -> bool {
        let is_in_group = |row: &Row| {
            let mut cells = row.cells.iter().enumerate();
            cells.any(|(column, cell)| self.may_name_groups(column) && is_exactly(name, cell))
        };
        !row.cells.iter().any(|it| is_exactly(name, it))
            && self.students().any(|it| is_in_group(it.1))
    }

    /// The row for a folder that is named after a student: by id, name, login or mail address.
    pub(super) fn row_called(&self, name: &str) -> Option<usize> {
        let name = words(name);
        self.only_row(|row, _| {
            // The last and the first name may have a column each.
            let both = format!("{} {}", row.cell(0), row.cell(1));
            let personal = row.cells.iter().take(self.layout.assignments[0].column);
            !name.is_empty() && personal.chain([&both]).any(|it| words(it) == name)
        })
    }

    /// Whether this is the name of at least one student, whatever the groups are called.
    pub(super) fn has_student(&self, name: &str) -> bool {
        let name = words(name);
        self.students().any(|(_, row, _)| {
            let own = (0..row.cells.len()).filter(|it| !self.may_name_groups(*it));
            let own: Vec<_> = own.map(|it| row.cell(it)).collect();
            words(&own.join(" ")) == name || own.iter().any(|it| words(it) == name)
        })
    }

    /// Whether a spreadsheet has taken this row's `id` for a number.
    pub(super) fn has_altered(&self, row: usize, id: &str) -> bool {
        has_lost_zeros(self.sheet.rows[row].cell(self.layout.id), id)
    }

    /// Whether Moodle says that this row's student has not submitted the files yet.
    pub(super) fn is_draft(&self, row: usize) -> bool {
        self.layout.platform == Platform::Moodle
            && moodle::is_draft(self.header(), &self.sheet.rows[row], self.assignment.column)
    }

    /// Whether this is a worksheet in a language in which `is_draft` may miss a draft.
    pub(super) fn may_hide_drafts(&self) -> bool {
        self.layout.platform == Platform::Moodle && !moodle::knows_drafts(self.header())
    }

    /// The student of this row, as the platform would name them in a download.
    pub(super) fn sender<'a>(&'a self, row: usize, name: &'a str) -> Sender<'a> {
        let id = self.students().find(|it| it.0 == row).map_or("", |it| it.2);
        let platform = self.layout.platform;
        Sender {
            platform,
            key: name,
            name,
            id,
            file: "",
            attempt: "",
        }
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

/// The words of a name, in any order and case. macOS stores an accent as a character of its own.
pub(super) fn words(name: &str) -> BTreeSet<String> {
    let words = name.split(|it: char| it.is_whitespace() || it == ',');
    words
        .filter(|it| !it.is_empty())
        .map(str::to_lowercase)
        // Normalising is slow, and changes nothing in ASCII.
        .map(|it| {
            if it.is_ascii() {
                it
            } else {
                it.nfc().collect()
            }
        })
        .collect()
}

/// Whether a file's name has the `listed` name. Letters outside ASCII do not always survive an
/// archive or a spreadsheet, so they may differ, as long as at least one word is recognized.
fn is_same_name(of_file: &str, listed: &str) -> bool {
    let is_equal = |one: &str, other: &str| {
        let own = letters(one);
        !own.is_empty() && (own == letters(other) || one == escaped(other))
    };
    let is_fragile = |word: &str| !word.is_ascii() || word.contains(['?', '#']);
    let is_found = |word: &str| {
        let ascii = word.replace(|it: char| !it.is_ascii_alphabetic(), "");
        of_file.split([' ', '-']).any(|other| {
            let mut rest = other.chars();
            let is_damaged = is_fragile(word) && is_fragile(other) && !ascii.is_empty();
            is_equal(other, word)
                || is_damaged && ascii.chars().all(|letter| rest.any(|it| it == letter))
        })
    };
    let mut words = listed
        .split([' ', '-'])
        .filter(|it| it.contains(char::is_alphabetic));
    is_equal(of_file, listed)
        || words.clone().any(is_found)
            && words.all(|it| is_found(it) || !it.contains(|it: char| it.is_ascii_alphabetic()))
}

fn letters(text: &str) -> String {
    text.to_lowercase()
        .nfc()
        .filter(|it| it.is_alphabetic())
        .collect()
}

/// Without a locale, `unzip` writes `ë` as `#U00eb`.
fn escaped(name: &str) -> String {
    let escape = |it: char| {
        if it.is_ascii() {
            it.to_string()
        } else {
            format!("#U{:04x}", u32::from(it))
        }
    };
    name.chars().map(escape).collect()
}

/// Whether a file's name is the `listed` name, apart from the characters that Moodle removes or
/// replaces.
pub(super) fn is_exactly(of_file: &str, listed: &str) -> bool {
    let is_kept = |it: &char| ![' ', '_'].contains(it) && !REMOVED.contains(it);
    (of_file.nfc().filter(is_kept)).eq(listed.nfc().filter(is_kept))
}

/// Whether a file's name has the numbers of the `listed` name, in the same order. Moodle removes
/// slashes, and may put a group first, as in `Group 1-Anna Berg`.
pub(super) fn has_same_numbers(of_file: &str, listed: &str) -> bool {
    fn numbers(name: &str) -> Vec<&str> {
        let words = names::words(name).into_iter();
        words.filter(|it| is_number(it)).collect()
    }
    let listed = listed.replace('/', "");
    [&escaped(&listed), &listed]
        .iter()
        .any(|it| numbers(of_file).ends_with(&numbers(it)))
}

#[cfg(test)]
mod edited;
#[cfg(test)]
mod tests;
