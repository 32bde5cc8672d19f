//! Finds the students in a folder of submissions.
//!
//! Usually each student has a folder. Learning platforms may also put all files into one
//! folder, and begin each file name with the name of the student.

use std::collections::{BTreeMap, BTreeSet};
use std::fs;
use std::path::{Path, PathBuf};

use super::known::Known;
use super::names::{self, Sender};
use super::search::{Answer, Search};
use super::{GradeOptions, OWN_FILES, engines};
use crate::catalogue::FOLDER;
use crate::failure::Failure;

/// A student's submission.
#[derive(Debug)]
pub(crate) struct Student<'a> {
    /// The name of the student's folder, or the prefix of the student's files.
    pub(crate) id: String,
    /// The student's name, without anything added by a learning platform.
    pub(crate) name: String,
    /// The learning platform's id for the student, or else the name of the folder.
    pub(crate) platform_id: String,
    /// The files and folders, under the names that the student gave them.
    pub(super) entries: Vec<Entry>,
    /// One answer for each task that has any, in the tasks' order. The course may have several, in
    /// the order in which to try them.
    pub(crate) answers: Vec<Answer<'a>>,
    /// Files that were not graded, and decisions that the teacher should know about.
    pub(crate) notes: Vec<String>,
    /// The notes on places that may hide an answer, such as an archive.
    pub(crate) obstacles: Vec<String>,
    /// The note on an archive that is still packed, and may hold a later version.
    pub(crate) packed: Option<String>,
    /// Code that may be an engine, but does not say how to start it.
    pub(crate) sources: Vec<String>,
}

impl<'a> Student<'a> {
    /// A student without files. `name` is that of a folder or a file in the class's folder.
    fn called(name: &str, is_folder: bool, sender: Option<&Sender<'_>>) -> Self {
        let key = sender.filter(|_| !is_folder).map(|it| it.key);
        Student {
            id: key.unwrap_or(name).to_owned(),
            name: sender.map_or(name, |it| it.name).to_owned(),
            platform_id: sender.map_or(name, |it| it.id).to_owned(),
            entries: Vec::new(),
            answers: Vec::new(),
            notes: Vec::new(),
            obstacles: Vec::new(),
            packed: None,
            sources: Vec::new(),
        }
    }

    fn add(&mut self, entry: Entry) {
        if entry.is_folder && !self.entries.iter().any(|it| it.is_folder) {
            self.id.clone_from(&entry.name);
        }
        let name = names::sender(&entry.name).map_or(&*entry.name, |it| it.file);
        // Blackboard adds a file of its own to each submission.
        if entry.is_folder || !name.is_empty() {
            let name = name.to_owned();
            self.entries.push(Entry { name, ..entry });
        }
    }

    /// The answers to the course.
    pub(super) fn engines(&self) -> impl Iterator<Item = &Answer<'a>> {
        self.answers.iter().filter(|it| it.task.is_stage())
    }
}

/// A folder of submissions.
#[derive(Debug)]
pub(crate) struct Submissions<'a> {
    pub(crate) students: Vec<Student<'a>>,
    /// Notes on files that belong to no student.
    pub(crate) notes: Vec<String>,
    /// Whether the path that was given is itself the submission.
    pub(crate) is_single: bool,
}

/// A file or a folder.
#[derive(Clone, Debug)]
pub(super) struct Entry {
    pub(super) name: String,
    pub(super) is_folder: bool,
    pub(super) path: PathBuf,
}

/// Finds the students and their files, without looking for answers.
pub(super) fn read_files(path: &Path, is_single: bool) -> Result<Submissions<'static>, Failure> {
    if is_single || path.is_file() {
        let path = fs::canonicalize(path).map_err(|error| Failure::file("open", path, &error))?;
        let name = path
            .file_name()
            .unwrap_or_default()
            .to_string_lossy()
            .into_owned();
        let is_folder = path.is_dir();
        let mut student = Student::called(&name, is_folder, names::sender(&name).as_ref());
        student.add(Entry {
            name,
            is_folder,
            path,
        });
        return Ok(Submissions {
            students: vec![student],
            notes: Vec::new(),
            is_single: true,
        });
    }
    let (mut students, mut notes) = (BTreeMap::new(), Vec::new());
    let entries = entries(path)?;
    for entry in &entries {
        let sender = sender_of(entry, &entries);
        let name = match names::archive(&entry.name) {
            _ if sender.is_some() || entry.is_folder => &entry.name,
            Some(_) if names::is_unpacked(&entry.path) => continue,
            // A student whose archive is still packed needs a row too.
            Some(folder) => folder,
            None => {
                notes.push(format!(
                    "{} is not in a student's folder. If it is an answer, move it into a folder with \
                     the student's name and grade again",
                    entry.name
                ));
                continue;
            }
        };
        let student = students.entry(sender.as_ref().map_or(name, |it| it.key));
        student
            .or_insert_with(|| Student::called(name, entry.is_folder, sender.as_ref()))
            .add(entry.clone());
    }
    if let Some(assignment) = assignment_of(&entries) {
        for (key, student) in &mut students {
            if let Some(user) = key.strip_prefix(assignment) {
                (student.name, student.platform_id) = (user.to_owned(), user.to_owned());
            }
        }
    }
    let mut students: Vec<_> = students.into_values().collect();
    tell_apart(&mut students);
    Ok(Submissions {
        students,
        notes,
        is_single: false,
    })
}

/// Reads the submissions of a class, or a single one. `root` is the repository, if there is one.
pub(crate) fn read<'a>(
    root: Option<&Path>,
    known: &[Known<'a>],
    options: &GradeOptions,
) -> Result<Submissions<'a>, Failure> {
    let folder = &options.submissions;
    let support = root.map_or(Ok(BTreeSet::new()), |root| support(root, known))?;
    let named = engines::named_files(options.run.as_deref().unwrap_or_default());
    let is_single = options.is_single
        || folder.is_file()
        || is_one_student(folder, known, Search::new(known, folder, &support, &named))?;
    let mut all: Submissions<'a> = read_files(folder, is_single)?;
    let is_alone = all.students.len() == 1 && !is_single;
    for student in &mut all.students {
        let base = match &student.entries[..] {
            [entry] if entry.is_folder => entry.path.clone(),
            [entry] if is_single => entry.path.with_file_name(""),
            _ => folder.clone(),
        };
        let mut search = Search::new(known, &base, &support, &named);
        for entry in &student.entries {
            if entry.is_folder {
                search.look_into(&entry.path, None, 0);
            } else {
                search.look_at(&entry.path, &entry.name, None, false);
            }
        }
        if is_alone && (search.is_like_a_class() || is_download_of_class(&base)) {
            all.notes.push(format!(
                "{} seems to contain the submissions of several students. If so, grade that folder",
                base.display()
            ));
        }
        search.finish(student, options.run.is_some());
    }
    Ok(all)
}

/// The entries of a folder, sorted, without files that an operating system or the grader wrote.
pub(super) fn entries(folder: &Path) -> Result<Vec<Entry>, Failure> {
    let failed = |error: &_| Failure::file("read the folder", folder, error);
    let mut entries = Vec::new();
    for entry in fs::read_dir(folder).map_err(|error| failed(&error))? {
        let entry = entry.map_err(|error| failed(&error))?;
        entries.push(Entry {
            name: entry.file_name().to_string_lossy().into_owned(),
            is_folder: entry.file_type().is_ok_and(|kind| kind.is_dir()),
            path: entry.path(),
        });
    }
    let is_own = |name: &str| OWN_FILES.contains(&name);
    entries.retain(|it| !names::is_litter(&it.name) && !is_own(&it.name) && !has_scores(it));
    entries.sort_by(|one, other| one.name.cmp(&other.name));
    Ok(entries)
}

/// Whether this folder contains only the scores of an earlier run.
fn has_scores(entry: &Entry) -> bool {
    let Ok(files) = fs::read_dir(&entry.path) else {
        return false;
    };
    let mut names = files.flatten().map(|file| file.file_name()).peekable();
    names.peek().is_some() && names.all(|name| OWN_FILES.iter().any(|own| name == *own))
}

/// Whether the folder is the submission of one student, and not a class.
fn is_one_student(
    folder: &Path,
    known: &[Known<'_>],
    mut search: Search<'_, '_>,
) -> Result<bool, Failure> {
    let entries = entries(folder)?;
    let is_of_repository = |it: &Entry| {
        let is_crate = known
            .iter()
            .any(|known| !known.task.is_stage() && known.task.folder.ends_with(&it.name));
        it.is_folder && (is_crate || [FOLDER, "src"].contains(&&*it.name))
    };
    let has_sources = entries.iter().any(is_of_repository);
    let is_download = entries.iter().any(|it| names::sender(&it.name).is_some());
    if is_download || !has_sources && entries.iter().all(|it| it.is_folder) {
        return Ok(false);
    }
    search.look_into(folder, None, 0);
    Ok(search.is_flat() || has_sources && !search.is_like_a_class())
}

/// The student whom a learning platform has named in `entry`. Canvas makes no folders, so several
/// that seem to be one student's are believed only if their archives are among the `entries`.
fn sender_of<'e>(entry: &'e Entry, entries: &[Entry]) -> Option<Sender<'e>> {
    let sender = names::sender(&entry.name)?;
    let is_archive = |it: &Entry| names::archive(&it.name) == Some(&entry.name);
    let is_twin = |it: &Entry| {
        let has_key = names::sender(&it.name).is_some_and(|it| it.key == sender.key);
        it.is_folder && it.path != entry.path && has_key
    };
    let is_doubtful = entry.is_folder && names::is_guess(&entry.name);
    (!is_doubtful || entries.iter().any(is_archive) || !entries.iter().any(is_twin))
        .then_some(sender)
}

/// What Blackboard has put before the user names. Both may contain `_`, so only a comparison of
/// several students shows where it ends.
fn assignment_of(entries: &[Entry]) -> Option<&str> {
    let senders = entries.iter().filter_map(|it| names::blackboard(&it.name));
    let keys: BTreeSet<_> = senders.map(|it| it.key).collect();
    let first = keys.first().filter(|_| keys.len() > 1)?;
    let mut prefixes = first.rmatch_indices('_').map(|(end, _)| &first[..=end]);
    prefixes.find(|prefix| keys.iter().all(|key| key.starts_with(prefix)))
}

/// Whether a learning platform has named several students in this folder.
fn is_download_of_class(folder: &Path) -> bool {
    let entries = entries(folder).unwrap_or_default();
    let senders = entries.iter().filter_map(|it| names::sender(&it.name));
    senders.map(|it| it.key).collect::<BTreeSet<_>>().len() > 1
}

/// The names of files in the exercises' crates that are not answers, such as `lib.rs`.
fn support(root: &Path, known: &[Known<'_>]) -> Result<BTreeSet<String>, Failure> {
    let mut names = BTreeSet::new();
    let folders: BTreeSet<_> = known
        .iter()
        .map(|it| root.join(&it.task.folder).join("src"))
        .collect();
    for folder in folders {
        names.extend(entries(&folder)?.into_iter().map(|entry| entry.name));
    }
    for it in known {
        names.remove(&format!("{}.rs", it.task.name));
    }
    Ok(names)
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

#[cfg(test)]
mod tests;
