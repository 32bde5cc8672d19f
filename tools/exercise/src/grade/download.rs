//! Compares a download with its class list.

use std::collections::BTreeSet;
use std::path::Path;

use super::class_list::ClassList;
use super::crate_search;
use super::groups::{self, Group};
use super::handed_in::Student;
use super::names::{self, Platform};
use super::search::listed;

/// Moodle names a download `COURSE-ASSIGNMENT-ID.zip`, and a worksheet the same with a word in
/// front. Fails if both files have such a name, but not the same id.
pub(super) fn check_names(worksheet: &Path, download: &Path) -> Result<(), String> {
    let id = |path: &Path, parts: usize| {
        let name = path.file_stem()?.to_str()?.trim_end_matches(')');
        // A second copy ends in ` (1)`, `-1` or ` 1`.
        let bare = name
            .strip_suffix(char::is_numeric)
            .and_then(|it| it.strip_suffix(['(', '-', ' ']));
        let (start, id) = bare.unwrap_or(name).trim_end().rsplit_once('-')?;
        id.parse::<u64>()
            .ok()
            .filter(|_| start.split('-').count() >= parts)
    };
    if (id(worksheet, 3).zip(id(download, 2))).is_some_and(|it| it.0 != it.1) {
        return Err(format!(
            "is named after another assignment than {}. Download both again from the same \
             assignment, and keep their names",
            download.display()
        ));
    }
    Ok(())
}

/// Matches the submissions to rows, and adds the students who have none. For a Moodle group
/// assignment, returns the worksheet's groups.
pub(super) fn match_rows(
    list: &ClassList,
    students: &mut Vec<Student<'_>>,
) -> Result<Vec<Group>, String> {
    let of = |platform| {
        students
            .iter()
            .filter(move |it| it.platform == Some(platform))
    };
    if let Some(name) = list.assignment_in_files()
        && let Some(other) =
            of(Platform::Blackboard).find(|it| end_of_assignment(&it.id, name).is_none())
    {
        return Err(format!(
            "would get the marks in \"{name}\", but {} is named after another assignment. Download \
             the right files, or choose the right column. If that is the right column, give it the \
             assignment's name in Blackboard, and export again",
            other.id
        ));
    }
    // Either all of Moodle's numbers are those of participants, or all are those of groups.
    let folders: Vec<_> = of(Platform::Moodle).map(|it| (&*it.name, it.row)).collect();
    let teams = list.teams(&folders)?;
    let labels: BTreeSet<_> = teams.keys().map(|it| names::in_file(it)).collect();
    let is_of_groups = (folders.iter()).any(|it| labels.contains(&names::in_file(it.0)))
        || !list.numbers_participants(&folders)?;
    for it in students.iter_mut().filter(|it| it.platform.is_some()) {
        it.row.take_if(|_| is_of_groups);
        it.is_draft = it.row.is_some_and(|row| list.is_unsubmitted(row));
    }
    let mail = students.iter().filter(|it| it.is_mail());
    let rows: BTreeSet<_> = mail.filter_map(|it| it.row).collect();
    let is_replaced =
        |it: &mut Student<'_>| it.row.is_some_and(|row| rows.contains(&row)) && it.yields_to_mail();
    for upload in students.extract_if(.., is_replaced).collect::<Vec<_>>() {
        let mail = students.iter_mut().filter(|it| it.row == upload.row);
        mail.for_each(|it| it.notes.extend(replaced(&upload)));
    }
    // Moodle gives each student without a group a copy of the same files, whoever wrote them.
    students.retain(|it| it.platform.is_none() || !names::is_copy(&it.name, groups::DEFAULT));
    let rows: BTreeSet<_> = students.iter().filter_map(|it| it.row).collect();
    for (row, _, id) in list.students().filter(|it| !rows.contains(&it.0)) {
        let name = list.name(row);
        students.push(Student::new(&name, Some(list.sender(&name, id)), Some(row)));
    }
    groups::of_worksheet(list, &teams, students)
}

/// Returns the offset of the user name in a Blackboard `key`, if the key begins with `assignment`.
/// Punctuation and spaces may all be written in hexadecimal, as in `Homework201`.
pub(super) fn end_of_assignment(key: &str, assignment: &str) -> Option<usize> {
    let escaped = assignment.chars().map(|it| match it {
        '.' | '-' | '_' | '0'..='9' | 'A'..='Z' | 'a'..='z' | '\u{80}'.. => it.to_string(),
        _ => format!("{:x}", u32::from(it)),
    });
    let (plain, escaped) = (names::in_file(assignment), escaped.collect::<String>());
    let mut starts = key.rmatch_indices('_').map(|(at, _)| &key[..at]);
    let start = starts.find(|it| *it == escaped || names::in_file(it) == plain);
    start.map(|it| it.len() + 1)
}

/// The letters and digits of a name, which survive every platform's renaming.
pub(super) fn letters(name: &str) -> String {
    names::words(&names::in_file(name)).concat().to_lowercase()
}

/// Splits Canvas's uploads into those that have their sender's name, and the others.
fn by_canvas_name(list: &ClassList, students: &[Student<'_>]) -> (Vec<usize>, Vec<usize>) {
    let is_personal = |it: &usize| {
        let Student { name, row, .. } = &students[*it];
        let own = row.map_or_default(|row| list.name(row));
        names::words(&own)
            .iter()
            .all(|it| letters(name).contains(&letters(it)))
    };
    let uploads = (0..students.len()).filter(|it| students[*it].platform == Some(Platform::Canvas));
    uploads.partition(is_personal)
}

/// Finds the uploads that Canvas named after groups. There are none if most have their sender's name.
pub(super) fn of_canvas_groups(list: &ClassList, students: &[Student<'_>]) -> Vec<usize> {
    let (personal, mut others) = by_canvas_name(list, students);
    if others.len() < personal.len() {
        others.clear();
    }
    others
}

/// Reports marks that Canvas would not pass on to a group: for mailed work, or an excused sender.
pub(super) fn unknown_partners(list: &ClassList, students: &[Student<'_>]) -> Vec<String> {
    let has_groups = !of_canvas_groups(list, students).is_empty();
    let unknown = students.iter().filter(|it| {
        let is_excused = it.row.is_some_and(|row| list.is_excused(row));
        has_groups && it.group.is_none() && (it.platform.is_none() || is_excused)
    });
    let advice = "may count for partners too. Give Canvas's export of the groups to --groups";
    unknown.map(|it| format!("{} {advice}", it.id)).collect()
}

/// Sets each student's `partners`: the rows to which Canvas may copy their mark.
///
/// These are the members of their group, if it is known. Otherwise, an upload that lacks its
/// sender's name may be shared with anybody who uploaded nothing, and mail may be from that group.
pub(super) fn find_partners(list: &ClassList, students: &mut [Student<'_>]) {
    if !list.is_canvas() {
        return;
    }
    let (personal, renamed) = by_canvas_name(list, students);
    let rows_except = |is_placed: &dyn Fn(usize) -> bool| -> Vec<usize> {
        let placed =
            (0..students.len()).filter(|it| is_placed(*it) || students[*it].group.is_some());
        let placed: BTreeSet<_> = placed.filter_map(|it| students[it].row).collect();
        let rows = list.students().map(|it| it.0);
        rows.filter(|it| !placed.contains(it)).collect()
    };
    let of_upload = rows_except(&|it| students[it].platform.is_some());
    let of_mail = rows_except(&|it| personal.contains(&it));
    let has_unknown_groups = renamed.iter().any(|it| students[*it].group.is_none());
    for place in 0..students.len() {
        let student = &students[place];
        let members = students.iter().filter(|it| it.works_with(student));
        students[place].partners = match student.group {
            None if renamed.contains(&place) => of_upload.clone(),
            None if has_unknown_groups && student.is_mail() => of_mail.clone(),
            _ => members.filter_map(|it| it.row).collect(),
        };
    }
}

/// Marks a group's upload as a draft if any member has not submitted.
pub(super) fn find_drafts_of_groups(list: &ClassList, students: &mut [Student<'_>]) {
    for members in students.chunk_by_mut(Student::works_with) {
        let is_draft = members
            .iter()
            .filter_map(|it| it.row)
            .any(|it| list.is_unsubmitted(it));
        for it in members.iter_mut().filter(|it| it.row.is_none()) {
            it.is_draft = is_draft && it.platform.is_some();
        }
    }
}

/// Removes the uploads without code from each group that has work by mail.
pub(super) fn prefer_mail_of_groups(students: &mut [Student<'_>]) {
    let groups = students.chunk_by_mut(Student::works_with);
    let members = groups
        .filter(|it| it.iter().any(Student::is_mail))
        .flatten();
    for upload in members.filter(|it| !it.is_draft && it.yields_to_mail()) {
        upload.notes = replaced(upload).into_iter().collect();
        upload.entries.clear();
    }
}

/// The upload may be later than the mail, so the teacher must know.
fn replaced(upload: &Student<'_>) -> Option<String> {
    let files: Vec<_> = upload
        .entries
        .iter()
        .flat_map(crate_search::walk)
        .filter(|it| it.file_type().is_file())
        .map(|it| it.file_name().display().to_string())
        .collect();
    let note = format!(
        "added work counts instead of the upload. Check that the upload is not newer: {}",
        listed(&files)
    );
    (!upload.is_draft).then_some(note)
}
