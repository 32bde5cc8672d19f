//! Writes the file that the platform imports.
//!
//! The rule: a cell changes only to a final mark. Anything else stays out of the file, because
//! Moodle would import `?` as 0.

use std::collections::BTreeMap;

use super::{ClassList, Platform, layout};

/// The cells of students who are excused, or were not set the assignment.
const EXCUSED: [&str; 3] = ["ex", "exempt", "n/a"];
/// How our comment in Moodle begins and ends. Any other comment is the teacher's.
const COMMENT: (&str, &str) = ("Checks passed: ", ". The feedback file has the details.");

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
                _ if EXCUSED.contains(&&*old.to_lowercase()) => report("Unchanged, excused", ""),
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
                    let Some(comments) = self.comments() else {
                        continue;
                    };
                    let (comment, (start, end)) = (row.cell(comments), COMMENT);
                    if comment.is_empty() || comment.starts_with(start) && comment.ends_with(end) {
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
        lines.extend((exceptions.iter()).map(|(what, who)| format!("{what}: {}", who.join("; "))));
        match self.layout.platform {
            Platform::Canvas => (self.excerpt(&cells).into_bytes(), lines),
            _ => (self.sheet.with_cells(&cells), lines),
        }
    }

    /// Moodle's column "Feedback comments", if the assignment has it.
    fn comments(&self) -> Option<usize> {
        let header = &self.sheet.rows[self.layout.header].cells;
        let column = match &*self.assignment.name {
            "Grade" => layout::position(header, "Feedback comments")?,
            _translated => layout::last_change(header)? + 1,
        };
        let exists = (self.assignment.column + 1..header.len()).contains(&column);
        (self.layout.platform == Platform::Moodle && exists).then_some(column)
    }

    /// Canvas imports every cell, even an empty one, over whatever was entered since the export. So
    /// its file has only the new marks, and the columns that say whose they are.
    fn excerpt(&self, marks: &BTreeMap<(usize, usize), String>) -> String {
        let (header, column) = (self.layout.header, self.assignment.column);
        let section = layout::position(&self.sheet.rows[header].cells, "Section");
        let rows = self.sheet.rows.iter().enumerate().skip(header);
        let lines = rows.filter_map(|(at, row)| {
            let is_heading =
                at == header || layout::position(&row.cells, "Points Possible").is_some();
            let mark = marks.get(&(at, column)).map(String::as_str);
            let last = mark.or(is_heading.then(|| row.cell(column)))?;
            let personal = (0..=section?.max(self.layout.id)).map(|it| row.cell(it));
            Some(self.sheet.line(personal.chain([last])))
        });
        lines.collect()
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
