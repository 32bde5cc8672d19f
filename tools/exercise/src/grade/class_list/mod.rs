//! The class list that Canvas, Moodle or Blackboard exports, and imports again with marks.

mod folders;
mod layout;
mod moodle;
mod people;
mod sheet;
mod status;
mod upload;

use std::collections::BTreeMap;
use std::ffi::OsStr;
use std::fs::File;
use std::io::Read as _;
use std::path::{Path, PathBuf};

use layout::{Assignment, Layout};
pub(super) use people::folded;
pub(super) use sheet::{Row, Sheet};
pub(super) use upload::{Mark, Marks, Source};

use super::GradeOptions;
use super::names::Platform;
use crate::failure::Failure;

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
    replaces_marks: bool,
    rows_by_name: BTreeMap<String, Vec<usize>>,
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
    pub(super) fn read(path: &Path, options: &GradeOptions) -> Result<Self, Failure> {
        let mut list = read(path, |it| Self::parse(path, it, options.column.as_deref()))?;
        list.replaces_marks = options.replaces_marks;
        Ok(list)
    }

    /// `column` names the assignment, which is needed if the file has several.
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
            // What `1,000` means depends on the country, but Moodle does not group digits.
            let is_clear = layout.platform == Platform::Moodle
                || maximum
                    .rsplit_once(['.', ','])
                    .is_none_or(|it| it.1.len() != 3);
            let Some(maximum) = layout::points(maximum).filter(|it| *it > 0.0 && is_clear) else {
                return Err(layout::not_in_points(name, maximum));
            };
            let mut list = ClassList {
                path: path.to_owned(),
                sheet,
                layout,
                assignment,
                maximum,
                replaces_marks: false,
                rows_by_name: BTreeMap::new(),
            };
            list.rows_by_name = list.index();
            return Ok(list);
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

    pub(super) fn is_canvas(&self) -> bool {
        self.layout.platform == Platform::Canvas
    }

    pub(super) fn is_moodle(&self) -> bool {
        self.layout.platform == Platform::Moodle
    }

    /// The name of the column with the ids that are in the download.
    pub(super) fn key(&self) -> &str {
        self.sheet.rows[self.layout.header].cell(self.layout.id)
    }

    /// The assignment's name, if the platform puts it into the names of files.
    pub(super) fn assignment_in_files(&self) -> Option<&str> {
        (self.layout.platform == Platform::Blackboard).then_some(&self.assignment.name)
    }

    pub(super) fn name_of_copy(&self) -> &'static str {
        let extension = self.path.extension().map(OsStr::to_ascii_lowercase);
        let extension = extension.filter(|_| !self.is_canvas());
        let is_alike = |it: &&str| Path::new(it).extension() == extension.as_deref();
        COPIES.into_iter().find(is_alike).unwrap_or(COPIES[0])
    }

    /// Each student's row, with its number and the student's id.
    pub(super) fn students(&self) -> impl Iterator<Item = (usize, &Row, &str)> {
        let rows = self.sheet.rows.iter().enumerate();
        rows.skip(self.layout.header + 1).filter_map(|(at, row)| {
            let id = match self.layout.platform {
                Platform::Moodle => moodle::participant(row)?,
                _ => row.cell(self.layout.id),
            };
            (!id.is_empty()).then_some((at, row, id))
        })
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

#[cfg(test)]
mod edited;
#[cfg(test)]
mod tests;
