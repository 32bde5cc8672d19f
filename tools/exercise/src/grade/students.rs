//! Sorts the entries of a class's folder by student.
//!
//! Usually each student has a folder. Learning platforms may also put all files into one folder,
//! and begin each name with the student's. If there is a class list, it decides how to read a name.

use std::collections::{BTreeMap, BTreeSet};
use std::fs;
use std::path::Path;

use super::class_list::ClassList;
use super::handed_in::{Entry, Student, Submissions, entries};
use super::names::{self, Platform, Sender};
use super::{GradeOptions, archives, class_list, download, engines, groups, project, reuse};
use crate::failure::Failure;

/// Finds the students and their files, without looking for answers.
pub(super) fn find(
    options: &GradeOptions,
    is_single: bool,
) -> Result<Submissions<'static>, Failure> {
    let read = |list| ClassList::read(list, options);
    let list = options.class_list.as_deref().map(read).transpose()?;
    let download = archives::download(options)?;
    let path = (download.as_ref()).map_or(&*options.submissions, |it| it.folder.path());
    let is_single = download.is_none() && (is_single || path.is_file());
    if is_single && options.added.is_some() {
        return Err(Failure::Usage("--add needs a class".to_owned()));
    }
    let mut class = Class {
        list: list.as_ref(),
        options,
        folder: path,
        faults: download.as_ref().map(|it| &it.faults),
        students: BTreeMap::new(),
        notes: Vec::new(),
        problems: Vec::new(),
    };
    if is_single {
        let path = fs::canonicalize(path).map_err(|error| Failure::file("open", path, &error))?;
        let entry = [Entry::at(path.is_dir(), path)];
        let sender = class.senders(&entry).remove(0);
        class.give(&entry[0], &entry[0].name, sender);
    } else {
        for folder in options.added.as_deref().into_iter().chain([path]) {
            class.sort(&entries(folder)?);
        }
    }
    let mut students: Vec<_> = class.students.into_values().collect();
    if download.is_none() && !is_single {
        reuse::check(&students, options)?;
    }
    for student in &mut students {
        student.has_cargo_output = student.entries.iter().any(project::has_cargo_output);
        archives::open(student, download.as_ref())?;
    }
    let mut worksheet = Vec::new();
    if let Some((list, path)) = class.list.zip(options.class_list.as_ref()) {
        let failed = |why| Failure::Failed(format!("{} {why}", path.display()));
        if download.is_some() && list.is_moodle() {
            download::check_names(path, &options.submissions).map_err(failed)?;
        }
        worksheet = download::match_rows(list, &mut students).map_err(failed)?;
    }
    let parse = |file: &[u8]| groups::of_file(file, class.list, &mut students, &worksheet);
    let file = match &options.groups {
        Some(path) => class_list::read(path, parse)?,
        None => Vec::new(),
    };
    groups::assign(&worksheet, &file, &mut students);
    (class.problems).extend(groups::unlisted(&worksheet, &file, &students));
    let ungrouped = groups::ungrouped(&worksheet, &students);
    students.retain(|it| it.is_present() || it.group.is_some());
    students.sort_by_key(|it| it.group);
    if let Some(list) = class.list {
        download::find_drafts_of_groups(list, &mut students);
        download::prefer_mail_of_groups(&mut students);
        download::find_partners(list, &mut students);
        (class.problems).extend(download::unknown_partners(list, &students));
    }
    tell_apart(&mut students);
    Ok(Submissions {
        students,
        notes: class.notes,
        problems: class.problems,
        is_single,
        list,
        has_shared_status: !worksheet.is_empty(),
        ungrouped,
        download,
    })
}

struct Class<'a> {
    list: Option<&'a ClassList>,
    options: &'a GradeOptions,
    folder: &'a Path,
    faults: Option<&'a BTreeMap<String, String>>,
    /// By their key, and whether they may be a Moodle draft, which a teacher's folder must not join.
    students: BTreeMap<(String, bool), Student<'static>>,
    notes: Vec<String>,
    problems: Vec<String>,
}

impl Class<'_> {
    fn sort(&mut self, all: &[Entry]) {
        for (entry, sender) in all.iter().zip(self.senders(all)) {
            let name = names::archive(&entry.name).filter(|_| !entry.is_folder);
            let stem = entry.name.rsplit_once('.').map_or(&*entry.name, |it| it.0);
            if self.options.is_input(&entry.path) {
                continue;
            }
            match name {
                _ if sender.is_some() => self.give(entry, &entry.name, sender),
                _ if entry.is_folder => match self.section(entry) {
                    Some(inside) => self.sort(&inside),
                    None => self.give(entry, &entry.name, None),
                },
                Some(name) if self.is_section(&entry.path.with_file_name(name)) => {}
                Some(name) => self.give(entry, name, None),
                None if self.row_called(stem).is_some() => self.give(entry, stem, None),
                None => self.note_stray(entry),
            }
        }
    }

    fn is_listed(&self, sender: &Sender<'_>) -> bool {
        self.list
            .is_some_and(|list| list.row_of(sender.platform, sender.id).is_some())
    }

    fn row_called(&self, name: &str) -> Option<usize> {
        let rows = self.list?.rows_by_name().get(&class_list::folded(name))?;
        rows.first().copied().filter(|_| rows.len() == 1)
    }

    fn is_section(&self, path: &Path) -> bool {
        self.section(&Entry::at(true, path.to_owned())).is_some()
    }

    /// The entries of a folder that holds students, and is not a student's.
    fn section(&self, folder: &Entry) -> Option<Vec<Entry>> {
        if self.row_called(&folder.name).is_some() {
            return None;
        }
        let inside = entries(&folder.path).ok()?;
        let senders: Vec<_> = self.senders(&inside).into_iter().flatten().collect();
        let is_another = |it: &Sender<'_>| it.id != senders[0].id;
        let called = inside.iter().filter_map(|it| self.row_called(&it.name));
        let has_students = senders
            .iter()
            .any(|it| self.is_listed(it) || is_another(it))
            || called.count() > 1;
        has_students.then_some(inside)
    }

    /// For each entry of a folder, the student whom a platform has named in it.
    fn senders<'e>(&self, all: &'e [Entry]) -> Vec<Option<Sender<'e>>> {
        let mut senders: Vec<_> = all.iter().map(|it| names::sender(&it.name)).collect();
        let mut blackboard: Vec<_> = senders.iter_mut().flatten().collect();
        blackboard.retain(|it| it.platform == Platform::Blackboard);
        // Both the assignment and a user name may contain `_`. Without a class list, the assignment
        // is the longest common prefix of all keys.
        let first = blackboard.first().map_or("", |it| it.key);
        let mut ends = first.rmatch_indices('_').map(|(at, _)| at + 1);
        let common = ends.find(|end| {
            blackboard
                .iter()
                .all(|it| it.key.starts_with(&first[..*end]))
        });
        let assignment = self.list.and_then(ClassList::assignment_in_files);
        for sender in blackboard {
            let end = assignment.and_then(|it| download::end_of_assignment(sender.key, it));
            *sender = end.or(common).map_or(*sender, |it| sender.after(it));
        }
        // Canvas makes no folders, and its pattern also fits `hw_1_1001_anna` and `hw_1_1002_ben`.
        let (mut folders, mut files) = (BTreeMap::<_, u32>::new(), BTreeSet::new());
        for (entry, sender) in all.iter().zip(&senders) {
            match sender {
                Some(it) if entry.is_folder => *folders.entry(it.key).or_default() += 1,
                Some(it) => drop(files.insert(it.key)),
                None => {}
            }
        }
        let is_likely = |it: &Sender<'_>| {
            it.platform != Platform::Canvas || files.contains(it.key) || folders[it.key] == 1
        };
        let believed = all.iter().zip(senders).map(|(entry, sender)| {
            let mut listed = names::canvas(&entry.name).filter(|it| self.is_listed(it));
            match (listed.next(), listed.next()) {
                (None, _) => sender.filter(is_likely),
                // The name may have the ids of two students.
                (first, second) => first.filter(|_| second.is_none()),
            }
        });
        believed.collect()
    }

    /// Adds an entry to the files of the student `name`, or to those of its sender.
    fn give(&mut self, entry: &Entry, name: &str, sender: Option<Sender<'_>>) {
        let key = match sender {
            Some(it) => it.key.to_owned(),
            None => self.below(&entry.path.with_file_name(name)),
        };
        let row = match sender {
            Some(it) => self.list.and_then(|list| list.row_of(it.platform, it.id)),
            None => self.row_called(name),
        };
        let is_moodle = sender.is_some_and(|it| it.platform == Platform::Moodle);
        let key = (key, is_moodle && self.list.is_some());
        let student = self.students.entry(key).or_insert_with(|| Student {
            is_one_person: row.is_some()
                || self.options.is_single
                || sender.is_some_and(|it| it.platform != Platform::Canvas),
            platform: sender.map(|it| it.platform),
            ..Student::new(name, sender, row)
        });
        if let Some(why) = self.faults.and_then(|it| it.get(&entry.name)) {
            student.crowd = Some(why.clone());
        }
        if entry.is_folder && !student.entries.iter().any(|it| it.is_folder) {
            student.id.clone_from(&entry.name);
        }
        let name = sender.map_or(&*entry.name, |it| it.file);
        // Canvas never gives one student two files of the same name. Such files were probably named
        // by a teacher, as in `lab_1_1001_a.rs` and `lab_1_1002_a.rs`.
        let is_twin = |it: &&Entry| it.name == name && !it.path.ends_with(&entry.name);
        if let Some(twin) = student
            .entries
            .iter()
            .find(is_twin)
            .filter(|_| !student.is_one_person)
        {
            student.crowd = Some(format!(
                "{} and {} may be from different students. Give each student a folder",
                twin.path.display(),
                entry.path.display()
            ));
        }
        let attempt = sender.map_or("", |it| it.attempt).to_owned();
        student.last_attempt = student.last_attempt.clone().max(attempt.clone());
        // Blackboard adds a receipt to each attempt.
        if entry.is_folder || !name.is_empty() {
            student.entries.push(Entry {
                name: name.to_owned(),
                attempt,
                ..entry.clone()
            });
        }
    }

    fn note_stray(&mut self, entry: &Entry) {
        let command = self.options.run.as_deref().unwrap_or_default();
        let is_teachers = engines::words(command)
            .any(|it| it != entry.name && Path::new(it).ends_with(&entry.name));
        let note = format!(
            "{} is not in a student's folder. If it is an answer, move it into a folder with the \
             student's name; otherwise remove it",
            self.below(&entry.path)
        );
        let is_empty = fs::metadata(&entry.path).is_ok_and(|it| it.len() == 0);
        if is_teachers || is_empty || names::is_document(&names::plain(&entry.name)) {
            self.notes.push(note);
        } else {
            self.problems.push(note);
        }
    }

    fn below(&self, path: &Path) -> String {
        let below = path.strip_prefix(self.folder);
        below.unwrap_or(path).display().to_string()
    }
}

/// If several students have the same name, replaces their names with their identifiers.
fn tell_apart(students: &mut [Student<'_>]) {
    let names: Vec<_> = students.iter().map(|it| it.name.clone()).collect();
    for student in students {
        if names.iter().filter(|name| **name == student.name).count() > 1 {
            student.name.clone_from(&student.id);
        }
    }
}
