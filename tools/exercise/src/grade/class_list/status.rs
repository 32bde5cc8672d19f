//! What a class list says about each student's submission.

use std::collections::{BTreeMap, BTreeSet};

use super::{ClassList, layout, moodle};
use crate::grade::names::Platform;

/// The English states of Moodle and Blackboard.
const SUBMITTED: [&str; 3] = ["Submitted for grading", "Needs Grading", "Needs Marking"];
const NOT_SUBMITTED: [&str; 3] = ["No submission", "Reopened", "In Progress"];
/// "No" in the column "Grade can be changed".
const NO: [&str; 12] = [
    "No", "Non", "Nein", "Nee", "Nej", "Nei", "Ne", "Nie", "Não", "Nu", "Нет", "否",
];

#[derive(Clone, Copy, Debug, PartialEq, Eq)]
pub(super) enum Status {
    /// Canvas has no status, and Blackboard has one only until there is a mark.
    Unknown,
    NotSubmitted,
    Draft,
    /// A submission. In other languages than English, it may also be an attempt that is still open.
    Awaiting,
}

fn is_known(state: &str) -> bool {
    SUBMITTED.contains(&state) || NOT_SUBMITTED.contains(&state)
}

impl ClassList {
    /// The platform's words for a row's status, without additions such as " - 2 days late".
    pub(super) fn state(&self, row: usize) -> &str {
        let row = &self.sheet.rows[row];
        match (self.layout.platform, self.layout.status) {
            (Platform::Blackboard, _) => {
                let cell = row.cell(self.assignment.column);
                let words = cell.split(|it: char| it == '(' || it.is_numeric()).next();
                // A teacher may have typed a mark such as `B+` or `Pass`.
                let is_state = |it: &&str| {
                    let is_word = it.matches(char::is_alphabetic).count() > 1;
                    is_known(it) || is_word && !self.layout.is_english && !layout::is_excused(it)
                };
                words.map(str::trim).filter(is_state).unwrap_or("")
            }
            (_, column) => column.map_or("", |it| moodle::state(row.cell(it))),
        }
    }

    /// Whether this row's files on the platform, if any, have not been submitted.
    pub(crate) fn is_unsubmitted(&self, row: usize) -> bool {
        matches!(self.status(row), Status::Draft | Status::NotSubmitted)
    }

    pub(crate) fn is_excused(&self, row: usize) -> bool {
        layout::is_excused(self.sheet.rows[row].cell(self.assignment.column))
    }

    pub(super) fn status(&self, row: usize) -> Status {
        let state = self.state(row);
        let date = self
            .layout
            .submitted
            .map(|it| self.sheet.rows[row].cell(it));
        if moodle::is_draft(state) {
            Status::Draft
        } else if NOT_SUBMITTED.contains(&state) || date.is_some_and(|it| it.ends_with('-')) {
            Status::NotSubmitted
        } else if state.is_empty() {
            Status::Unknown
        } else {
            Status::Awaiting
        }
    }

    /// Returns the rows shown as submitted, and whether that is in doubt. Open attempts have no
    /// files, so the rows in `uploads` reveal the word for "submitted", unless they disagree.
    pub(super) fn submitted(&self, uploads: &BTreeSet<usize>) -> (BTreeSet<usize>, bool) {
        let awaiting = uploads
            .iter()
            .filter(|it| self.status(**it) == Status::Awaiting);
        let words: BTreeSet<_> = awaiting.map(|it| self.state(*it)).collect();
        let is_submitted = |row: &usize| match (self.status(*row), self.state(*row)) {
            // In Blackboard, a mark hides the status, but an empty cell does not.
            (Status::Unknown, _) => {
                let cell = self.sheet.rows[*row].cell(self.assignment.column);
                uploads.contains(row) && (words.is_empty() || !cell.is_empty())
            }
            (Status::Awaiting, state) => {
                words.is_empty() || words.contains(state) || SUBMITTED.contains(&state)
            }
            (Status::NotSubmitted | Status::Draft, _) => false,
        };
        let rows = self.students().map(|it| it.0).filter(is_submitted);
        let is_known = words.iter().any(|it| SUBMITTED.contains(it));
        (rows.collect(), words.len() > 1 && !is_known)
    }

    /// The rows of a translated Blackboard list whose word may be a typed mark. A word passes for a
    /// status only if the `uploads` with it outnumber the marks and the uploads without a word.
    pub(super) fn unclear(&self, uploads: &BTreeSet<usize>) -> BTreeSet<usize> {
        if self.layout.platform != Platform::Blackboard || self.replaces_marks {
            return BTreeSet::new();
        }
        let mut counts = BTreeMap::<_, usize>::new();
        for &row in uploads {
            *counts.entry(self.state(row)).or_default() += 1;
        }
        let is_other = |row: &usize| {
            self.state(*row).is_empty() && (uploads.contains(row) || self.old_mark(*row).is_some())
        };
        let others = self.students().map(|it| it.0).filter(is_other).count();
        let is_unclear = |row: &usize| {
            let word = self.state(*row);
            let is_bare = !word.is_empty() && self.old_mark(*row).is_none();
            is_bare && !is_known(word) && counts.get(word).is_none_or(|it| *it <= others)
        };
        self.students().map(|it| it.0).filter(is_unclear).collect()
    }

    /// The rows whose marks Moodle may skip. If "Grade can be changed" has two unknown words, either
    /// could mean "no", so every row is returned.
    pub(super) fn locked(&self) -> BTreeSet<usize> {
        let cells = self.students().filter_map(|(at, row, _)| {
            let cell = row.cell(self.layout.is_changeable?);
            (!cell.is_empty()).then_some((at, cell))
        });
        let cells: Vec<_> = cells.collect();
        let is_known = cells.iter().any(|it| NO.contains(&it.1));
        let is_mixed = cells.iter().any(|it| it.1 != cells[0].1);
        let is_locked = |it: &&(usize, &str)| NO.contains(&it.1) || is_mixed && !is_known;
        cells.iter().filter(is_locked).map(|it| it.0).collect()
    }
}
