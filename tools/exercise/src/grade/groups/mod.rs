//! Students who work together, according to Moodle's worksheet or the file of `--groups`.

mod file;

use std::collections::{BTreeMap, BTreeSet};
use std::num::NonZeroU64;

use unicode_normalization::UnicodeNormalization as _;

use super::class_list::ClassList;
use super::handed_in::Student;
use super::names::in_file;
use super::scores::Score;
use super::versions;

/// The numbers are places among the students.
#[derive(Debug, Default)]
pub(super) struct Group {
    /// The group's name, which may be empty.
    label: String,
    members: BTreeSet<usize>,
    /// The submissions that are named after the group.
    own: BTreeSet<usize>,
    /// Whether only a name that a teacher has typed into several rows makes this a group.
    is_joined: bool,
}

impl Group {
    fn all(&self) -> BTreeSet<usize> {
        &self.members | &self.own
    }

    fn has_files(&self, students: &[Student<'_>]) -> bool {
        self.all().iter().any(|it| students[*it].is_present())
    }

    /// Lets mailed work take the place of the group's draft. Only a group's number shows that its
    /// members share mail, because Moodle's students without a group have a folder too.
    fn admit_mail(&mut self, list: &ClassList, students: &mut [Student<'_>]) -> Result<(), String> {
        let mut mail = self.all();
        mail.retain(|it| students[*it].platform.is_none() && students[*it].has_handed_in());
        let upload = (self.own.iter().copied()).find(|it| students[*it].platform.is_some());
        let mut rows = self.members.iter().filter_map(|it| students[*it].row);
        let is_draft = rows.any(|row| list.is_unsubmitted(row));
        match upload {
            Some(draft) if is_draft && !mail.is_empty() => {
                self.own.remove(&draft);
                students[draft] = Student::default();
            }
            Some(it) if students[it].platform_id.parse::<NonZeroU64>().is_ok() => return Ok(()),
            _ => {}
        }
        match (mail.difference(&self.own).next(), self.own.first()) {
            (Some(&mail), Some(&shared)) if self.members.len() > 1 => Err(format!(
                "does not tell whether {} is the work of all of \"{}\". If so, move it into {shared}. \
                 If not, replace {shared} with a folder for each member, with their name and work",
                students[mail].id,
                self.label,
                shared = students[shared].id
            )),
            _ => Ok(()),
        }
    }
}

/// What tells one group's name from another's, if a teacher has typed them.
fn label_key(label: &str) -> String {
    let label = label.nfkc().collect::<String>().to_lowercase();
    label
        .trim_end_matches('.')
        .split_whitespace()
        .collect::<Vec<_>>()
        .join(" ")
}

/// Gives each group the submissions that are named after it. `key` says when names are equal.
fn claim(
    groups: &mut [Group],
    students: &[Student<'_>],
    key: fn(&str) -> String,
) -> Result<(), String> {
    let names: Vec<_> = students.iter().map(|it| key(&in_file(&it.name))).collect();
    let mut claimed = BTreeSet::new();
    for group in groups.iter_mut().filter(|it| !it.label.is_empty()) {
        let label = key(&in_file(&group.label));
        let is_own = |it: &usize| {
            let student = &students[*it];
            let is_free =
                student.row.is_none() || student.platform.is_none() && group.members.contains(it);
            names[*it] == label && is_free && student.is_present()
        };
        group.own = (0..students.len()).filter(is_own).collect();
        let uploads = group.own.iter().filter_map(|it| students[*it].platform);
        if uploads.count() > 1 || !group.own.iter().all(|it| claimed.insert(*it)) {
            return Err(format!(
                "has \"{}\", and another group whose files have the same name. Give one of them \
                 another name on the platform, and download everything again",
                group.label
            ));
        }
    }
    Ok(())
}

/// Moodle's groups. `teams` has each one's rows.
pub(super) fn of_worksheet(
    list: &ClassList,
    teams: &BTreeMap<&str, Vec<usize>>,
    students: &mut [Student<'_>],
) -> Result<Vec<Group>, String> {
    let group = |(label, rows): (&&str, &Vec<usize>)| Group {
        label: (*label).to_owned(),
        members: (0..students.len())
            .filter(|it| students[*it].row.is_some_and(|it| rows.contains(&it)))
            .collect(),
        ..Group::default()
    };
    let mut groups: Vec<_> = teams.iter().map(group).collect();
    claim(&mut groups, students, str::to_owned)?;
    for group in &mut groups {
        group.admit_mail(list, students)?;
    }
    Ok(groups)
}

/// Numbers the groups of a teacher's file, which must agree with those of the `worksheet`.
pub(super) fn assign_file(
    file: &[u8],
    list: Option<&ClassList>,
    students: &mut Vec<Student<'_>>,
    worksheet: &[Group],
) -> Result<(), String> {
    let mut seen = BTreeSet::new();
    let groups = file::read(file, list, students, !worksheet.is_empty())?;
    for (number, group) in (worksheet.len()..).zip(groups) {
        // A group without a submission may be Moodle's default, whose members work apart. Its name
        // has no number.
        let (label, is_real) = (label_key(&group.label), file::is_numbered(&group.label));
        let is_at_odds = |it: &&Group| {
            let is_whole = is_real && label_key(&it.label) == label && group.has_files(students);
            let is_part = it.own.is_empty() && !is_whole && group.members.is_subset(&it.members);
            it.members != group.members && !is_part && !it.all().is_disjoint(&group.all())
        };
        if let Some(Group { label, .. }) = worksheet.iter().find(is_at_odds) {
            return Err(format!(
                "disagrees with the worksheet about the members of \"{label}\". Correct this file \
                 or the groups in Moodle, and download everything again, in English. Unless work \
                 came by mail, you can leave out --groups"
            ));
        }
        if let Some(twice) = group.all().into_iter().find(|it| !seen.insert(*it)) {
            return Err(format!("has \"{}\" in two groups", students[twice].name));
        }
        if group.has_files(students) {
            for place in group.all() {
                students[place].group = Some(number);
                let is_in_doubt = group.is_joined && group.own.is_empty();
                students[place].joined_by = is_in_doubt.then(|| group.label.clone());
            }
        }
    }
    Ok(())
}

/// Numbers Moodle's groups that have a submission. The other names may stand for "no group", so
/// this returns a problem for mailed work from one of their members.
pub(super) fn assign_worksheet(worksheet: &[Group], students: &mut [Student<'_>]) -> Vec<String> {
    let mut problems = Vec::new();
    for (number, group) in worksheet.iter().enumerate() {
        for place in group.all() {
            let student = &mut students[place];
            if !group.own.is_empty() {
                (student.group, student.joined_by) = (Some(number), None);
            } else if student.is_present() && student.group.is_none() && group.members.len() > 1 {
                let (id, label) = (&student.id, &group.label);
                problems.push(format!(
                    "{id} counts for one student, and not for all of \"{label}\". Give --groups a \
                     file with a row of those whose work it is, and \"-\" beside one who works alone"
                ));
            }
        }
    }
    problems
}

/// The groups among `students`. Somebody who works alone is a group of one.
pub(super) fn each<'s, 'a>(students: &'s [Student<'a>]) -> impl Iterator<Item = &'s [Student<'a>]> {
    students.chunk_by(Student::works_with)
}

/// No list has every word for "no group", so this doubts a group that acts like individuals.
fn doubt(members: &[Student<'_>], scores: &[Score]) -> Option<String> {
    let name = members.first()?.joined_by.as_ref()?;
    let work = scores.iter().map(|score| {
        let tasks = score.tasks.iter().filter(|it| it.file.is_some());
        tasks.map(|it| (&it.code, it.held)).collect::<Vec<_>>()
    });
    let distinct: BTreeSet<_> = work.filter(|it| !it.is_empty()).collect();
    (distinct.len() > 1).then(|| {
        format!(
            "the members of \"{name}\" handed in different work. If they are a group, put them \
             into one row of the groups file. If not, empty those cells"
        )
    })
}

/// Gives all members the best of their scores in each task.
pub(super) fn share(members: &[Student<'_>], scores: &mut [Score]) {
    // A note such as "see my partner's upload" must not leave the mark open.
    let standing = |(it, score): (&Student<'_>, &Score)| {
        let has_work = it.unread.is_some()
            || !it.sources.is_empty()
            || score.tasks.iter().any(|it| it.file.is_some());
        (it.has_handed_in(), has_work)
    };
    let highest = members.iter().zip(&*scores).map(standing).max();
    let mut best = Vec::new();
    for member in members.iter().zip(&*scores) {
        if Some(standing(member)) == highest {
            versions::improve(&mut best, member.1.tasks.clone());
        }
    }
    if let Some(why) = doubt(members, scores) {
        for task in &mut best {
            task.leave_open(&why);
            // The page may go to strangers.
            (task.file, task.code, task.rerun) = (None, None, None);
            task.claims.iter_mut().for_each(|it| it.why = None);
        }
    }
    for score in scores {
        let mut pairs = score.tasks.iter().zip(&best);
        if pairs
            .any(|(own, best)| own.file.is_some() && best.file.is_some() && own.held != best.held)
        {
            let own = score.total();
            score.record(format!(
                "a partner's submission counts. Their own files have {own}"
            ));
        }
        score.set_tasks(best.clone());
    }
}
