//! Reads the file of `--groups`.
//!
//! The rule: each cell below the header is a group's name or names exactly one student. A file that
//! could mean two things is refused.

use std::collections::{BTreeMap, BTreeSet};

use super::{Group, claim, label_key};
use crate::grade::class_list::{ClassList, Row, Sheet, folded};
use crate::grade::download::{letters, of_canvas_groups};
use crate::grade::handed_in::Student;
use crate::grade::names::{self, Platform};

/// The titles of a column with the groups' names, and how those of columns with members begin.
const GROUP: &str = "group groupname group_name pair team groep groupe grupo grupp gruppe gruppo";
const MEMBER: &str = "email login member name partner student";
/// The cells that count as empty, and the words with which a name may stand for "no group".
const EMPTY: &str = " - – — n/a #n/a nogroup";
const NOBODY: &str = "allein alone aucun blank default einzeln empty false individual keine na nan \
                      nil no none not null ohne own sans self seul sin single solo tbd unassigned \
                      ungrouped without";

fn has(list: &str, word: &str) -> bool {
    let word = folded(word);
    list.split(' ').any(|it| it == word)
}

fn is_member_title(cell: &str) -> bool {
    matches!(names::words(cell)[..], [word] | [word, _] if has(MEMBER, word))
}

/// Whether a group's name has a number, unlike the placeholders `0` and `-1`.
pub(super) fn is_numbered(label: &str) -> bool {
    label.contains(char::is_numeric) && label != "0" && !label.starts_with('-')
}

/// Whether this may be a placeholder or a title rather than a group's name.
fn is_doubtful(label: &str) -> bool {
    let is_nobody = names::words(label).iter().any(|it| has(NOBODY, it));
    let is_sign = !label.contains(char::is_alphabetic);
    (is_nobody || is_sign) && !is_numbered(label) || is_member_title(label)
}

/// The students by each name that a cell may have: that of the class list, or of the grader's table.
struct Names(BTreeMap<String, BTreeSet<usize>>);

impl Names {
    fn new(list: Option<&ClassList>, students: &[Student<'_>]) -> Self {
        let mut names = BTreeMap::<_, BTreeSet<_>>::new();
        let listed = |it: &(usize, &Student<'_>)| list.is_none() || it.1.row.is_some();
        for (place, it) in students.iter().enumerate().filter(listed) {
            for name in [&it.name, &it.id, &it.platform_id] {
                names.entry(folded(name)).or_default().insert(place);
            }
        }
        for (name, rows) in list.into_iter().flat_map(ClassList::rows_by_name) {
            let is_called = |it: &usize| students[*it].row.is_some_and(|row| rows.contains(&row));
            names.insert(
                name.clone(),
                (0..students.len()).filter(is_called).collect(),
            );
        }
        names.remove("");
        Names(names)
    }

    fn called(&self, cell: &str) -> Vec<usize> {
        self.0
            .get(&folded(cell))
            .into_iter()
            .flatten()
            .copied()
            .collect()
    }
}

/// The rows below the header, and the columns with the groups' names and with Canvas's ids.
struct Table {
    rows: Vec<Row>,
    label: Option<usize>,
    canvas_id: Option<usize>,
}

fn table(file: &[u8], names: &Names) -> Result<Table, String> {
    let is_known = |cell: &&String| !names.called(cell).is_empty();
    let known = |row: &Row| row.cells.iter().filter(is_known).count();
    let readings = Sheet::readings(file)?.into_iter().map(|sheet| {
        let fit = (
            sheet.rows.iter().map(known).sum(),
            sheet.rows.iter().map(|it| it.cells.len()).max(),
        );
        (fit, sheet)
    });
    // A single column of several names does not say who belongs together.
    let Some(((1_usize.., Some(2..)) | (1, _), sheet)) = readings.max_by_key(|it| it.0) else {
        return Err(
            "names no group of this class. Give each group a row, and each member a cell. If all \
             of them work alone, put \"-\" into the cell beside a name"
                .into(),
        );
    };
    sheet.check_quotes()?;
    let mut rows = sheet.rows;
    rows.retain(|it| it.cells.iter().any(|it| !it.is_empty()));
    let mut top = rows.iter().take_while(|it| known(it) == 0).enumerate();
    let header = top.find_map(|(at, Row { cells, .. })| {
        let label = cells.iter().position(|it| has(GROUP, it));
        let canvas_id = cells.iter().position(|it| it == "canvas_user_id");
        let has_titles = at == 0 && cells.iter().all(|it| it.is_empty() || is_member_title(it));
        (label.is_some() || has_titles).then_some((at + 1, label, canvas_id))
    });
    let (first, label, canvas_id) = header.unwrap_or_default();
    rows.drain(..first);
    if label.is_none() && known(&rows[0]) == 0 {
        let first = rows[0].cells.iter().find(|it| !it.is_empty());
        return Err(unknown(first.map_or("", |it| it)));
    }
    Ok(Table {
        rows,
        label,
        canvas_id,
    })
}

/// Without a class list, this adds the members who have no submission to `students`.
pub(super) fn read(
    file: &[u8],
    list: Option<&ClassList>,
    students: &mut Vec<Student<'_>>,
    worksheet: &[Group],
) -> Result<Vec<Group>, String> {
    let mut names = Names::new(list, students);
    let table = table(file, &names)?;
    let mut member = |cell: &str, students: &mut Vec<Student<'_>>| match names.called(cell)[..] {
        [place] => Ok(Some(place)),
        [] if has(EMPTY, cell) => Ok(None),
        [] if list.is_none() => {
            names.0.insert(folded(cell), [students.len()].into());
            students.push(Student::new(cell, None, None));
            Ok(Some(students.len() - 1))
        }
        _ => Err(unknown(cell)),
    };
    if let Some((id, label)) = table.canvas_id.zip(table.label) {
        let mut members = Vec::new();
        for row in &table.rows {
            let place = match list.map(|it| it.row_of(Platform::Canvas, row.cell(id))) {
                // Canvas exports the groups of all sections.
                Some(row) => row.and_then(|_| students.iter().position(|it| it.row == row)),
                None => member(row.cell(id), students)?,
            };
            members.extend(place.map(|place| (place, row.cell(label))));
        }
        return of_canvas(&members, list, students);
    }
    let (mut groups, handed_in) = (BTreeMap::<_, Group>::new(), students.len());
    for (at, row) in table.rows.iter().enumerate() {
        let mut members = BTreeSet::new();
        for column in (0..row.cells.len()).filter(|it| Some(*it) != table.label) {
            members.extend(member(row.cell(column), students)?);
        }
        let name = table.label.map_or("", |it| row.cell(it));
        let is_alone = name.is_empty() || members.len() < 2 && has(EMPTY, name);
        let key = (label_key(name), is_alone.then_some(at));
        let group = groups.entry(key).or_default();
        if !is_alone {
            let is_join =
                !members.is_empty() && !group.members.is_empty() && group.members != members;
            if is_join && (members.len() > 1 || group.members.len() > 1 && !group.is_joined) {
                return Err(format!(
                    "has \"{name}\" in several rows, not all with one member. If each row is a \
                     group, delete the column with the groups' names. Otherwise, put all members \
                     of \"{name}\" into one row"
                ));
            }
            (group.label, group.is_joined) = (name.to_owned(), group.is_joined || is_join);
        }
        group.members.extend(members);
    }
    let mut groups: Vec<_> = groups.into_values().collect();
    claim(&mut groups, students, label_key)?;
    // A misspelt name leaves its owner's submission out of the file.
    let left = (0..handed_in).find(|it| groups.iter().all(|group| !group.all().contains(it)));
    if let Some((absent, left)) = students.get(handed_in).zip(left) {
        return Err(format!(
            "has \"{}\", who has no submission, but lacks \"{}\". Correct the name if it is \
             misspelt. Otherwise, add a row for each student who works alone, or use --class-list",
            absent.name, students[left].name
        ));
    }
    check_labels(&groups, &names, students, worksheet).map(|()| groups)
}

/// Makes groups from Canvas's export, which has each member with the exact name of their group.
fn of_canvas(
    members: &[(usize, &str)],
    list: Option<&ClassList>,
    students: &[Student<'_>],
) -> Result<Vec<Group>, String> {
    let left = (0..students.len()).find(|it| members.iter().all(|member| member.0 != *it));
    if let Some(left) = left.filter(|_| list.is_none()) {
        let name = &students[left].name;
        return Err(format!("has no id for \"{name}\". Add --class-list"));
    }
    let uploads = list.map_or(Vec::new(), |it| of_canvas_groups(it, students));
    let mut groups = BTreeMap::<_, Group>::new();
    for &(place, name) in members {
        if uploads.contains(&place) && letters(&students[place].name) != letters(name) {
            return Err(format!(
                "puts the sender of {} into a group with another name. Put each student into the \
                 group that they worked in, and download the submissions and their group set again",
                students[place].id
            ));
        }
        let key = (name, name.is_empty().then_some(place));
        groups.entry(key).or_default().members.insert(place);
    }
    Ok(groups.into_values().collect())
}

fn unknown(cell: &str) -> String {
    format!(
        "has \"{cell}\", which names no student, or several. Give each group a row, and each \
         member a cell with a login, a mail address or a full name. Delete all else, except for a \
         column with the groups' names, which needs the header \"Group\". If its letters look \
         wrong, save the file as \"CSV UTF-8\""
    )
}

/// Refuses a name that may join strangers or separate partners, unless a submission confirms it.
fn check_labels(
    groups: &[Group],
    names: &Names,
    students: &[Student<'_>],
    worksheet: &[Group],
) -> Result<(), String> {
    let is_worded = |it: &&Group| it.is_joined && !is_numbered(&it.label);
    let has_one_word = groups.iter().filter(is_worded).count() == 1;
    let has_row_per_student =
        groups.iter().any(|it| it.is_joined) || groups.iter().all(|it| it.members.len() < 2);
    let is_idle = |it: &Group| !it.members.is_empty() && !it.has_files(students);
    let may_be_split = has_row_per_student && groups.iter().any(is_idle);
    for group in groups
        .iter()
        .filter(|it| !it.label.is_empty() && it.own.is_empty())
    {
        let Group { label, members, .. } = group;
        let is_outsider = names.called(label).iter().any(|it| !members.contains(it));
        // A name that was copied from Moodle's worksheet may be "Default group" in any language.
        let may_be_default = |it: &Group| it.may_be_default && members.is_subset(&it.members);
        let is_suspect = has_one_word
            || !group.mail(students).is_empty() && worksheet.iter().any(may_be_default);
        let is_confirmed = worksheet.iter().any(|it| it.members == *members);
        let why = if is_outsider && label.contains(char::is_alphabetic) {
            "which also names a student outside that group. If they are a member, add them. \
             Otherwise, give the group another name"
        } else if members.len() > 1 && (is_doubtful(label) || is_worded(&group) && is_suspect) {
            "which may mean \"no group\". If so, empty those cells, and give each of these \
             students a row. Otherwise, give the group a name such as \"Group 7\" that no other has"
        } else if members.len() == 1 && may_be_split && !is_doubtful(label) && !is_confirmed {
            "with only one member. If that student works alone, empty the cell. Otherwise, write \
             the same name beside each member"
        } else {
            continue;
        };
        return Err(format!("has the group \"{label}\", {why}"));
    }
    Ok(())
}
