//! Students who work together: the option `--groups`.

use std::collections::{BTreeMap, BTreeSet};

use super::class_list::{ClassList, REMOVED, Row, Sheet, has_same_numbers, is_exactly, words};
use super::handed_in::Student;
use super::scores::Score;
use super::versions;

/// The headers of a column with the groups' own names.
const LABELS: [&str; 5] = ["group", "group name", "group_name", "pair", "team"];

/// What people, spreadsheets and platforms write for "no group", without the words in `FILLERS`.
const PLACEHOLDERS: [&str; 22] = [
    "",
    "0",
    "alone",
    "blank",
    "default",
    "empty",
    "false",
    "individual",
    "n a",
    "na",
    "nan",
    "nil",
    "no",
    "none",
    "not",
    "not in a",
    "null",
    "single",
    "solo",
    "tbd",
    "unassigned",
    "ungrouped",
];
const FILLERS: [&str; 6] = ["assigned", "group", "groups", "partner", "team", "yet"];

/// What to do after a group has got a new name in the file.
const RENAME: &str = "Then find out from the contents which submission is that group's. If there \
                      is one, replace the old name with the new in its folder's or files' names";

fn is_placeholder(cell: &str) -> bool {
    let cell = cell.to_lowercase();
    let mut words = super::names::words(&cell);
    // `Group 0` is a group, so the first word always counts.
    while words.len() > 1 && words.pop_if(|it| FILLERS.contains(it)).is_some() {}
    !cell.is_empty() && PLACEHOLDERS.contains(&&*words.join(" "))
}

/// Puts the members of each group in `file` side by side, and adds those who have handed in
/// nothing. Returns notes for the teacher.
pub(super) fn assign(
    file: &[u8],
    list: Option<&ClassList>,
    students: &mut Vec<Student<'_>>,
) -> Result<Vec<String>, String> {
    let row_of = |name: &str| list?.row_called(name);
    let places = |students: &[Student<'_>], name: &str| -> Vec<usize> {
        let (row, name) = (row_of(name), words(name));
        let is_called = |it: &Student<'_>| {
            row.is_some() && it.row == row
                || [&it.name, &it.id, &it.platform_id]
                    .iter()
                    .any(|it| words(it) == name)
        };
        (0..students.len())
            .filter(|it| is_called(&students[*it]))
            .collect()
    };
    let fit = |sheet: &Sheet| {
        let cells = sheet.rows.iter().flat_map(|it| &it.cells);
        let known = cells
            .clone()
            .filter(|it| row_of(it).is_some() || !places(students, it).is_empty());
        (known.count(), cells.count())
    };
    let readings = Sheet::readings(file)?.into_iter().map(|it| (fit(&it), it));
    let Some(((1.., _), sheet)) = readings.max_by_key(|it| it.0) else {
        return Err("names nobody in this class".to_owned());
    };
    sheet.check_quotes()?;
    let mut notes = Vec::new();
    let all = groups(&sheet.rows);
    for (number, (label, mut names)) in all.iter().cloned().enumerate() {
        // Na and Solo are also names.
        let is_nobody = |it: &str| {
            is_placeholder(it) && row_of(it).is_none() && places(students, it).is_empty()
        };
        let title = if label.is_empty() { &names[0] } else { label };
        if is_placeholder(label) || is_nobody(title) {
            notes.extend((names.len() > 1).then(|| {
                format!("\"{title}\" is taken to mean \"no group\". If it is a group, rename it")
            }));
            continue;
        }
        names.retain(|it| !is_nobody(it));
        let of_group = students
            .iter()
            .find(|it| it.row.is_none() && is_named_after(it, label))
            .map(|it| it.id.clone());
        let is_twin = |other: &&str| *other != label && other.replace(REMOVED, "") == label;
        if let (Some(folder), Some(twin)) = (&of_group, all.iter().map(|it| it.0).find(is_twin)) {
            return Err(twins(label, twin, folder));
        }
        // A member whose name is taken for a submission without a row would get no mark.
        for name in &names {
            if let [place] = places(students, name)[..]
                && students[place].row.is_none()
                && list.is_some_and(|it| it.has_student(name))
            {
                return Err(namesake(name, &students[place].id));
            }
        }
        names.extend(of_group);
        let group = names.join(" | ");
        let listed = names.iter().filter_map(|it| row_of(it)).count();
        // If only some of the names are in the class list, the others are mistakes.
        if [0, names.len()].contains(&listed)
            && names.iter().all(|it| places(students, it).is_empty())
        {
            notes.push(format!(
                "\"{group}\" is a header, or a group that has handed in nothing"
            ));
            continue;
        }
        for name in &names {
            let place = match places(students, name)[..] {
                [place] => place,
                [] if list.is_none() || row_of(name).is_some() => {
                    let sender = list
                        .zip(row_of(name))
                        .map(|(list, row)| list.sender(row, name));
                    students.push(Student::new(name, sender, row_of(name)));
                    students.len() - 1
                }
                _ => {
                    return Err(format!(
                        "has \"{name}\" in \"{group}\", which fits no student, or several. Use a login or \
                         a mail address. A column with the groups' names needs the header \"Group\""
                    ));
                }
            };
            label.clone_into(&mut students[place].group_name);
            if *students[place].group.get_or_insert(number) != number {
                return Err(format!(
                    "has \"{name}\" in two groups. Each cell must name one member"
                ));
            }
        }
    }
    for (number, (label, _)) in all.iter().enumerate() {
        refuse_outsider(label, number, students)?;
    }
    notes.dedup();
    students.sort_by_key(|it| it.group);
    Ok(notes)
}

/// The error for two groups whose submissions have the same name.
fn twins(label: &str, twin: &str, folder: &str) -> String {
    format!(
        "has \"{label}\" and \"{twin}\", and {folder} may be the work of either. Give \"{twin}\" a \
         new name in this file, without punctuation and unlike any other. {RENAME}"
    )
}

/// The error for a member who has the name of a submission without a row.
fn namesake(name: &str, folder: &str) -> String {
    format!(
        "has the member \"{name}\", which fits a student, but also the submission {folder}, which \
         has no row in the class list. Name each such member by a login, a mail address or an id \
         from that list. If it is also the group's name, keep it in a column with the header \
         \"Group\", and list the student as a member too"
    )
}

/// Moodle and Blackboard name a group's submission after the group.
fn is_named_after(student: &Student<'_>, label: &str) -> bool {
    words(&student.name) == words(label) && has_same_numbers(&student.name, label)
}

/// Refuses a submission that has the name of a group, but has found the row of somebody else.
fn refuse_outsider(label: &str, group: usize, students: &[Student<'_>]) -> Result<(), String> {
    if label.is_empty() || is_placeholder(label) {
        return Ok(());
    }
    let outsider = students.iter().find(|it| {
        let is_outside = it.row.is_some() && it.group != Some(group) && !it.entries.is_empty();
        is_outside && (is_named_after(it, label) || is_exactly(&it.name, label))
    });
    outsider.map_or(Ok(()), |Student { id, .. }| {
        Err(format!(
            "has the group \"{label}\", and {id} may be its work, or that of a student outside it \
             who has that name or number. If that student is a member, add them. Otherwise, give \
             the group a new name in this file, unlike any student's or group's. {RENAME}"
        ))
    })
}

/// Each group's name, which may be empty, and its members. Rows with the same name are one group.
fn groups(rows: &[Row]) -> Vec<(&str, Vec<String>)> {
    let header = rows.iter().enumerate().find_map(|(at, row)| {
        let column = row
            .cells
            .iter()
            .position(|it| LABELS.contains(&&*it.to_lowercase()))?;
        Some((at + 1, column))
    });
    let (first, column) = header.unzip();
    let mut groups = BTreeMap::<_, Vec<_>>::new();
    for (at, row) in rows.iter().enumerate().skip(first.unwrap_or(0)) {
        let label = column.map_or("", |it| row.cell(it));
        for (place, name) in row.cells.iter().enumerate() {
            if Some(place) != column && !name.is_empty() {
                groups
                    .entry((label, label.is_empty().then_some(at)))
                    .or_default()
                    .push(name.clone());
            }
        }
    }
    groups
        .into_iter()
        .map(|(key, names)| (key.0, names))
        .collect()
}

/// The groups among `students`. Somebody who works alone is a group of one.
pub(super) fn each<'s, 'a>(students: &'s [Student<'a>]) -> impl Iterator<Item = &'s [Student<'a>]> {
    students.chunk_by(Student::works_with)
}

/// No list has every word for "no group", so this asks about a group that acts like individuals.
fn doubt(members: &[Student<'_>], scores: &[Score]) -> Option<String> {
    let name = &members.first()?.group_name;
    let work = scores.iter().map(|score| {
        let tasks = score.tasks.iter().filter(|it| it.file.is_some());
        tasks.map(|it| (&it.code, it.held)).collect::<Vec<_>>()
    });
    let distinct: BTreeSet<_> = work.filter(|it| !it.is_empty()).collect();
    (!name.is_empty() && distinct.len() > 1).then(|| {
        format!(
            "is \"{name}\" a group? Its members handed in different work, but share a mark and a \
             page. If it is not, empty those cells and grade again"
        )
    })
}

/// Gives all members the best of their scores in each task.
pub(super) fn share(members: &[Student<'_>], scores: &mut [Score]) {
    if let Some(note) = doubt(members, scores) {
        scores[0].notes.push(note);
    }
    // A note such as "see my partner's upload" must not leave the mark open.
    let standing = |(it, score): (&Student<'_>, &Score)| {
        let has_work = it.unread.is_some()
            || !it.sources.is_empty()
            || score.tasks.iter().any(|it| it.file.is_some());
        (has_work, !it.entries.is_empty() && !it.is_draft)
    };
    let highest = members.iter().zip(&*scores).map(standing).max();
    let mut best = Vec::new();
    for member in members.iter().zip(&*scores) {
        if Some(standing(member)) == highest {
            versions::improve(&mut best, member.1.tasks.clone());
        }
    }
    for score in scores {
        let mut pairs = score.tasks.iter().zip(&best);
        if pairs.any(|(own, best)| own.file.is_some() && own.held != best.held) {
            let own = score.total();
            score.notes.push(format!(
                "a partner's submission counts. Their own files have {own}"
            ));
        }
        score.set_tasks(best.clone());
    }
}

#[cfg(test)]
mod tests {
    use super::*;

    #[test]
    fn no_damaged_byte_loses_a_student_or_tears_a_group_apart() {
        let whole = b"Group;A;B\r\n1;anna;\"chris\"\r\n2;ben;dora\r\n";
        let mut accepted = 0;
        for (at, byte) in (0..whole.len()).flat_map(|at| (0..=255).map(move |it| (at, it))) {
            let (mut file, names) = (*whole, ["anna", "ben", "chris"]);
            file[at] = byte;
            let mut all = names.map(|it| Student::new(it, None, None)).into();
            if assign(&file, None, &mut all).is_ok() {
                assert!(
                    names
                        .iter()
                        .all(|name| all.iter().any(|it| it.name == *name))
                );
                assert!(all.is_sorted_by_key(|it| it.group));
                accepted += 1;
            }
        }
        assert!(accepted > 1000, "{accepted}");
    }
}
