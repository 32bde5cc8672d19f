//! Writes the file that the platform imports, and accounts for every student in it.
//!
//! The rule: a cell changes only to a final mark, since Moodle would import `?` as 0. One that
//! already has a mark changes only with `--replace`.

use std::collections::BTreeMap;

use super::moodle::{COMMENT, is_our_comment};
use super::status::Status;
use super::{ClassList, Platform, layout};

/// What grading says about a student.
#[derive(Clone, Debug)]
pub(crate) enum Mark {
    /// The share of the points, from 0 to 1, and the tasks' scores in words.
    Share(f64, String),
    Draft,
    NotHandedIn,
    NotGraded,
    /// The student is in Moodle's default group, and has no work of their own.
    Ungrouped,
    /// Canvas could copy the mark over one that a partner keeps.
    Withheld,
    /// The same, but `--groups` may show that this student is no partner of theirs.
    GroupUnknown,
}

impl Mark {
    fn has_work(&self) -> bool {
        matches!(
            self,
            Mark::Share(..) | Mark::NotGraded | Mark::Withheld | Mark::GroupUnknown
        )
    }
}

/// Where the files of a student, or those of their group, come from.
#[derive(Clone, Copy, Debug, PartialEq, Eq)]
pub(crate) enum Source {
    Platform,
    Mail,
    Partner,
}

/// The marks by row.
pub(crate) type Marks = BTreeMap<usize, (Source, Mark)>;

/// The file for the platform, and what the teacher must know about it.
#[derive(Debug)]
pub(crate) struct Upload {
    pub(crate) file: Vec<u8>,
    /// These lines account for every student.
    pub(crate) report: Vec<String>,
    /// Whether all work that was handed in has its mark, or is excused.
    pub(crate) is_complete: bool,
}

const KEPT: &str = "KEPT, the list already has another mark. After the import, change the outdated \
                    ones by hand. Or add --replace to overwrite all of them";
const ZERO: &str = "Moodle 5.3 does not import a 0, so enter it by hand for";
const UNSUBMITTED: &str = "has files, but they or a partner have not submitted. If that has changed, \
                           download both again";
const IN_DOUBT: &str = "those with files differ in their status. Download both again, in English";
const PARTNER: &str =
    "no files of their own (in a group assignment, Canvas gives them the group's mark)";
const UNGROUPED: &str = "in Moodle's default group, whose files do not say who wrote them. Ask, and \
                         enter the marks by hand";
const WITHHELD: &str =
    "because Canvas could copy the new mark over a partner's. Settle these marks by hand";
const NO_GROUP: &str = "because Canvas could copy the new mark over a partner's. Give Canvas's export \
                        of all groups to --groups. If they are in no group, settle these marks by hand";
const UNCLEAR: &str = "the word in the cell may be a mark or a status. Download the list in English, \
                       or look at the cell in Blackboard";

impl ClassList {
    pub(crate) fn old_mark(&self, row: usize) -> Option<&str> {
        let cell = self.sheet.rows[row].cell(self.assignment.column);
        let old = match self.layout.platform {
            _ if self.is_excused(row) => "",
            // The mark for an earlier attempt follows the status, in brackets.
            Platform::Blackboard => {
                let rest = cell.trim().strip_prefix(self.state(row))?.trim_start();
                rest.strip_circumfix('(', ')').unwrap_or(rest)
            }
            _ => cell,
        };
        (!old.trim_matches(['-', ' ']).is_empty()).then_some(old)
    }

    /// The mark in this row, unless it is that for this `share` of the points.
    fn other_mark(&self, row: usize, share: f64) -> Option<&str> {
        let new = layout::points(&self.spelled(share));
        self.old_mark(row).filter(|it| layout::points(it) != new)
    }

    /// Whether this row keeps another mark than that for this `share` of the points.
    pub(crate) fn keeps_mark(&self, row: usize, share: f64) -> bool {
        !self.replaces_marks && self.other_mark(row, share).is_some()
    }

    pub(crate) fn fill(&self, marks: &Marks) -> Upload {
        let column = self.assignment.column;
        let uploads = marks.iter().filter(|it| it.1.0 == Source::Platform);
        let uploads = uploads.map(|it| *it.0).collect();
        let (submitted, is_in_doubt) = self.submitted(&uploads);
        let (locked, unclear) = (self.locked(), self.unclear(&uploads));
        let (mut cells, mut marked, mut others) = (BTreeMap::new(), 0, 0);
        let [mut changes, mut left, mut unchanged] = [const { BTreeMap::<_, Vec<_>>::new() }; 3];
        let (mut kept, mut had) = (Vec::new(), 0);
        for (at, row, _) in self.students() {
            let who = row.cells[..row.cells.len().min(self.layout.id.max(1) + 1)].join(" ");
            let (old, is_submitted) = (row.cell(column), submitted.contains(&at));
            let mark = marks.get(&at);
            let has_work = mark.is_some_and(|it| it.1.has_work());
            others += usize::from(has_work && !is_submitted);
            let (lines, why) = match mark {
                _ if self.is_excused(at) => (&mut unchanged, "excused"),
                _ if is_in_doubt && is_submitted => (&mut left, IN_DOUBT),
                Some((_, Mark::NotGraded)) => (&mut left, "not graded"),
                Some((_, Mark::Withheld)) => (&mut left, WITHHELD),
                Some((_, Mark::GroupUnknown)) => (&mut left, NO_GROUP),
                Some((_, Mark::Share(..))) if unclear.contains(&at) => (&mut left, UNCLEAR),
                Some((source, Mark::Share(share, summary)))
                    if *source != Source::Partner || !is_submitted =>
                {
                    let (new, other) = (self.spelled(*share), self.other_mark(at, *share));
                    if self.keeps_mark(at, *share) {
                        kept.extend(other.map(|old| format!("{who} has {old}, graded {new}")));
                        continue;
                    }
                    let mut note = |what, detail: &str| {
                        let lines = changes.entry(what).or_default();
                        lines.push(format!("{who}{detail}"));
                    };
                    if is_submitted && *source == Source::Mail {
                        note("Graded the work that you added, not the submission", "");
                    }
                    if let Some(old) = other {
                        note("Replaced an earlier mark", &format!(", {old} with {new}"));
                    }
                    // Canvas would pass an equal mark on to partners, over what they have.
                    let is_new = layout::points(old) != layout::points(&new);
                    if is_new && new == "0" && self.is_moodle() {
                        note(ZERO, "");
                    }
                    had += usize::from(!is_new);
                    cells.extend(is_new.then_some(((at, column), new)));
                    match self.layout.comments.map(|it| (it, row.cell(it))) {
                        Some((place, it)) if it.is_empty() || is_our_comment(it) => {
                            cells.insert((at, place), [COMMENT.0, summary, COMMENT.1].concat());
                        }
                        Some(_) => note("Kept your comment", ""),
                        None => {}
                    }
                    if !is_new || !locked.contains(&at) {
                        marked += 1;
                        continue;
                    }
                    (&mut left, "may be locked (see \"Grade can be changed\")")
                }
                _ if self.status(at) == Status::Draft => (&mut unchanged, "only a draft"),
                Some((Source::Platform, Mark::Draft)) => (&mut left, UNSUBMITTED),
                Some((_, Mark::Ungrouped)) if is_submitted => (&mut left, UNGROUPED),
                _ if is_submitted => (&mut left, "submitted, but their files were not found"),
                _ if self.is_canvas() => (&mut unchanged, PARTNER),
                _ if self.status(at) == Status::Unknown => (&mut unchanged, "no files"),
                _ => (&mut unchanged, "not handed in"),
            };
            let has = self
                .old_mark(at)
                .map_or_default(|it| format!(" (has {it})"));
            lines.entry(why).or_default().push(who + &has);
        }
        let mut report = Vec::new();
        if self.is_moodle() && self.layout.comments.is_none() {
            report.push("No comments were written: no column is clearly Moodle's for them.".into());
        }
        report.extend((changes.iter()).map(|(what, who)| format!("{what}: {}", who.join("; "))));
        report.push(self.count(submitted.len(), others));
        let (name, maximum) = (&self.assignment.name, self.maximum);
        report.push(format!(
            "{marked} got a mark in \"{name}\", out of {maximum} points."
        ));
        report.extend((had > 0).then(|| format!("{had} of them already had that mark.")));
        if !kept.is_empty() {
            report.push(format!("{} {KEPT}: {}", kept.len(), kept.join("; ")));
        }
        for (what, lines) in [("NO MARK", &left), ("unchanged", &unchanged)] {
            let line = |(why, who): (_, &Vec<_>)| {
                format!("{} {what}, {why}: {}", who.len(), who.join("; "))
            };
            report.extend(lines.iter().map(line));
        }
        Upload {
            file: match self.layout.platform {
                Platform::Canvas => self.excerpt(&cells).into_bytes(),
                _ => self.sheet.with_cells(&cells),
            },
            report,
            is_complete: left.is_empty() && kept.is_empty(),
        }
    }

    /// Reports how many students are `shown` as submitted, and how many `others` have work.
    fn count(&self, shown: usize, others: usize) -> String {
        let (platform, all) = (self.layout.platform, self.students().count());
        let submitted = format!("{platform:?} shows {shown} of {all} students as submitted");
        // Canvas's list has no status.
        if shown == 0 || self.is_canvas() {
            let present = shown + others;
            format!("Of {all} students, {present} have work.")
        } else if others == 0 {
            format!("{submitted}.")
        } else {
            format!("{submitted}, and {others} more have work of their own or a partner's.")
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
        format!("{} of {} points", self.spelled(share), self.spelled(1.0))
    }

    /// A share of the points, rounded to hundredths, with the decimal mark of the file's maximum.
    fn spelled(&self, share: f64) -> String {
        let mut marks = self.assignment.maximum.rmatches(['.', ',']);
        let rounded = ((share * self.maximum * 100.0).round() / 100.0).min(self.maximum);
        rounded
            .to_string()
            .replace('.', marks.next().unwrap_or("."))
    }
}
