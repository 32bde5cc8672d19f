//! Writes the file that the platform imports.
//!
//! The rule: a cell changes only to a final mark. Anything else stays out of the file, because
//! Moodle would import `?` as 0.

use std::collections::BTreeMap;

use super::moodle::{COMMENT, is_our_comment};
use super::{ClassList, Platform, layout};

/// What grading says about a student.
#[derive(Clone, Debug)]
pub(crate) enum Mark {
    /// The share of the points, from 0 to 1, and the tasks' scores in words.
    Share(f64, String),
    Draft,
    NotHandedIn,
    NotGraded,
}

impl ClassList {
    /// Returns the file with these `marks`, by row, and lines that tell the teacher what it has.
    pub(crate) fn fill(&self, marks: &BTreeMap<usize, Mark>) -> (Vec<u8>, Vec<String>) {
        let column = self.assignment.column;
        let mut cells = BTreeMap::new();
        let mut exceptions = BTreeMap::<_, Vec<_>>::new();
        for (at, row, _) in self.students() {
            let who = row.cells[..row.cells.len().min(self.layout.id.max(1) + 1)].join(" ");
            let mut report = |what, detail: &str| {
                exceptions
                    .entry(what)
                    .or_default()
                    .push(format!("{who}{detail}"));
            };
            let old = row.cell(column);
            match marks.get(&at) {
                _ if layout::is_excused(old) => report("Unchanged, excused", ""),
                None | Some(Mark::NotHandedIn) => report("Unchanged, not handed in", ""),
                Some(Mark::Draft) => report("Unchanged, only a draft", ""),
                Some(Mark::NotGraded) => report("Unchanged, NOT GRADED", ""),
                Some(Mark::Share(share, summary)) => {
                    let new = self.spelled(share * self.maximum);
                    if old.contains(char::is_numeric) && layout::points(old) != layout::points(&new)
                    {
                        report("Replaced an earlier mark", &format!(", {old} with {new}"));
                    }
                    cells.insert((at, column), new);
                    let Some(comments) = self.layout.comments else {
                        continue;
                    };
                    let (comment, (start, end)) = (row.cell(comments), COMMENT);
                    if comment.is_empty() || is_our_comment(comment) {
                        cells.insert((at, comments), format!("{start}{summary}{end}"));
                    } else {
                        report("Kept your comment", "");
                    }
                }
            }
        }
        let mut lines = vec![format!(
            "For {:?}: {} of {} rows got a mark in \"{}\", out of {} points.",
            self.layout.platform,
            cells.keys().filter(|it| it.1 == column).count(),
            self.students().count(),
            self.assignment.name,
            self.maximum
        )];
        if self.layout.platform == Platform::Moodle {
            lines.push(match self.layout.comments {
                Some(it) => {
                    let name = self.sheet.rows[self.layout.header].cell(it);
                    format!("The comments are in \"{name}\".")
                }
                None => "No comments were written: no column is clearly Moodle's for them.".into(),
            });
        }
        lines.extend((exceptions.iter()).map(|(what, who)| format!("{what}: {}", who.join("; "))));
        match self.layout.platform {
            Platform::Canvas => (self.excerpt(&cells).into_bytes(), lines),
            _ => (self.sheet.with_cells(&cells), lines),
        }
    }

    /// Canvas imports every cell, even an empty one, over whatever was entered since the export. So
    /// its file has only the new marks, and the columns that say whose they are.
    fn excerpt(&self, marks: &BTreeMap<(usize, usize), String>) -> String {
        let column = self.assignment.column;
        // The list would have been refused without these columns.
        let personal = layout::personal(self.header()).unwrap_or_default();
        let line = |at: usize, last: &str| {
            let cells = personal.iter().map(|it| self.sheet.rows[at].cell(*it));
            self.sheet.line(cells.chain([last]))
        };
        // Canvas knows this row by its first cell.
        let blanks = personal.iter().skip(1).map(|_| "");
        let points = ["Points Possible"].into_iter().chain(blanks);
        let mut file = line(self.layout.header, &self.header()[column]);
        file += &self.sheet.line(points.chain([&*self.assignment.maximum]));
        file.extend(marks.iter().map(|(at, mark)| line(at.0, mark)));
        file
    }

    /// A share of the points, in words.
    pub(crate) fn points(&self, share: f64) -> String {
        format!(
            "{} of {} points",
            self.spelled(share * self.maximum),
            self.spelled(self.maximum)
        )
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
