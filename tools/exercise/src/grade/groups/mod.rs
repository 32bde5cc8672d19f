//! Students who work together, according to Moodle's worksheet or the file of `--groups`.

mod file;

use std::collections::{BTreeMap, BTreeSet};

use unicode_normalization::UnicodeNormalization as _;

use super::class_list::ClassList;
use super::handed_in::Student;
use super::names::{in_file, is_copy};
use super::scores::Score;
use super::versions;

/// Moodle's English name for the students without a group, who share one submission.
pub(super) const DEFAULT: &str = "Default group";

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
    /// Whether this is Moodle's default group, whose members need not know each other.
    is_default: bool,
    /// Whether it may be, under a translated name.
    may_be_default: bool,
}

impl Group {
    fn all(&self) -> BTreeSet<usize> {
        &self.members | &self.own
    }

    fn has_files(&self, students: &[Student<'_>]) -> bool {
        self.all().iter().any(|it| students[*it].is_present())
    }

    /// The platform's submissions that are the group's own, and not a member's copy.
    fn uploads(&self, students: &[Student<'_>]) -> impl Iterator<Item = usize> {
        let own = self.own.difference(&self.members).copied();
        own.filter(|it| students[*it].platform.is_some())
    }

    /// The work that the teacher has added to the download.
    fn mail(&self, students: &[Student<'_>]) -> BTreeSet<usize> {
        let is_mail = |it: &usize| students[*it].is_mail();
        self.all().into_iter().filter(is_mail).collect()
    }

    /// Whether Moodle's files for this member are a copy of the group's folder.
    fn has_copy(&self, member: usize, students: &[Student<'_>]) -> bool {
        let is_upload = |it: &usize| students[*it].platform.is_some();
        is_upload(&member) && self.own.intersection(&self.members).any(is_upload)
    }

    /// The note for a member whose work must equal the others', or else the group is in doubt.
    fn if_different(&self, member: usize, students: &[Student<'_>]) -> Option<String> {
        let advice = if self.is_joined && self.own.is_empty() {
            "If they are a group, put them into one row of the groups file. If not, empty those cells"
        } else if self.has_copy(member, students) {
            "Moodle's copies of a group's folder should be equal. Download everything again, and put \
             mailed work into a folder of its own"
        } else {
            return None;
        };
        let label = &self.label;
        Some(format!(
            "the members of \"{label}\" handed in different work. {advice}"
        ))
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
            let has_copy = group.members.contains(it)
                && student.platform.is_some()
                && student.has_handed_in()
                && is_copy(&student.name, &group.label);
            let is_theirs = names[*it] == label && is_free && student.is_present() || has_copy;
            is_theirs && !student.is_of_default_group()
        };
        group.own = (0..students.len()).filter(is_own).collect();
        if group.uploads(students).count() > 1 || !group.own.iter().all(|it| claimed.insert(*it)) {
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
        let is_its = |it: &Student<'_>| in_file(&it.name) == in_file(&group.label);
        let mut unnumbered = students.iter().filter(|it| it.is_of_default_group());
        let upload = group.uploads(students).next();
        group.is_default = upload.is_none() && (group.label == DEFAULT || unnumbered.any(is_its));
        group.may_be_default = upload.is_none() && !file::is_numbered(&group.label);
        if group.is_default {
            group.own.clear();
        }
        let mail = group.mail(students);
        let is_draft = (teams[&*group.label].iter()).any(|row| list.is_unsubmitted(*row));
        if let Some(draft) = upload.filter(|_| is_draft && !mail.is_empty()) {
            group.own.remove(&draft);
            students[draft] = Student::default();
        }
        let lacks_copy = (group.members.difference(&group.own)).any(|it| !mail.contains(it));
        // A copy's mark must not reach a member who has not submitted, or who may be a stranger.
        if is_draft || lacks_copy && group.may_be_default {
            group
                .own
                .retain(|it| students[*it].platform.is_none() || Some(*it) == upload);
        }
        if let Some(&mail) = mail.difference(&group.own).next()
            && group.may_be_default
            && !group.own.is_empty()
            && group.members.len() > 1
        {
            return Err(format!(
                "does not tell whether {} is the work of all of \"{label}\". If so, keep one mailed \
                 version for the group, in a folder named \"{label}\". If not, move that group's \
                 folders out of the download. Then put each member's work into a new folder beside \
                 the other submissions, named with only their full name",
                students[mail].id,
                label = in_file(&group.label)
            ));
        }
    }
    Ok(groups)
}

/// The groups of a teacher's file, which must agree with those of the `worksheet`.
pub(super) fn of_file(
    file: &[u8],
    list: Option<&ClassList>,
    students: &mut Vec<Student<'_>>,
    worksheet: &[Group],
) -> Result<Vec<Group>, String> {
    let mut seen = BTreeSet::new();
    let groups = file::read(file, list, students, worksheet)?;
    for group in &groups {
        let is_at_odds = |it: &&Group| {
            let may_split =
                it.own.is_empty() && (it.may_be_default || group.mail(students).is_empty());
            let is_part = may_split && group.members.is_subset(&it.members);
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
    }
    Ok(groups)
}

/// Numbers the groups that share work. The worksheet shows that only by a group's submission.
pub(super) fn assign(worksheet: &[Group], file: &[Group], students: &mut [Student<'_>]) {
    let mut groups: Vec<_> = worksheet.iter().filter(|it| !it.own.is_empty()).collect();
    groups.extend(file.iter().filter(|it| it.has_files(students)));
    for (number, group) in groups.into_iter().enumerate().rev() {
        for place in group.all() {
            students[place].group = Some(number);
            students[place].is_copy = group.has_copy(place, students);
            students[place].if_different = group.if_different(place, students);
        }
    }
}

/// Reports mailed work in a Moodle group without a submission, unless the `file` has every member.
pub(super) fn unlisted(
    worksheet: &[Group],
    file: &[Group],
    students: &[Student<'_>],
) -> Vec<String> {
    let listed: BTreeSet<_> = file.iter().flat_map(Group::all).collect();
    let problem = |group @ Group { label, members, .. }: &Group| {
        let parts = file.iter().filter(|it| !it.members.is_disjoint(members));
        let mail: Vec<_> = (parts.chain([group]).flat_map(|it| it.mail(students))).collect();
        let id = &students[*mail.first()?].id;
        let is_needed = |it: &&usize| !group.is_default || mail.contains(it);
        let missing = members.difference(&listed).filter(is_needed);
        let missing: Vec<_> = missing.map(|it| &*students[*it].name).collect();
        let how = if group.may_be_default {
            "Put those who share work into one row. Give anyone else a row with \"-\" beside the name"
        } else {
            "Put the whole group into one row. If the sender has left it, first take them out of it \
             in Moodle, and download everything again"
        };
        (group.own.is_empty() && members.len() > 1 && !missing.is_empty()).then(|| {
            format!(
                "{id} may count for others in \"{label}\". Add these students to a file for \
                 --groups: {}. {how}",
                missing.join("; ")
            )
        })
    };
    worksheet.iter().filter_map(problem).collect()
}

/// The rows of the members of Moodle's default group.
pub(super) fn ungrouped(worksheet: &[Group], students: &[Student<'_>]) -> Vec<usize> {
    let groups = worksheet.iter().filter(|it| it.is_default);
    let members = groups.flat_map(|it| &it.members);
    members.filter_map(|it| students[*it].row).collect()
}

/// The groups among `students`. Somebody who works alone is a group of one.
pub(super) fn each<'s, 'a>(students: &'s [Student<'a>]) -> impl Iterator<Item = &'s [Student<'a>]> {
    students.chunk_by(Student::works_with)
}

/// A name may join strangers, so this doubts a group that acts like individuals.
fn doubt(members: &[Student<'_>], scores: &[Score]) -> Option<String> {
    let note = members.iter().find_map(|it| it.if_different.as_ref())?;
    let compared = (members.iter().zip(scores)).filter(|it| it.0.if_different.is_some());
    let work = compared.filter_map(|(member, score)| {
        let tasks = score.tasks.iter().filter(|it| it.file.is_some());
        let tasks: Vec<_> = tasks.map(|it| (&it.code, it.held)).collect();
        // A partner may leave the code to the others, but a copy must have all of it.
        (member.is_copy || !tasks.is_empty()).then_some(tasks)
    });
    (work.collect::<BTreeSet<_>>().len() > 1).then(|| note.clone())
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
