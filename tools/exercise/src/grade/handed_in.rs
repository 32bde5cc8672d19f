//! Reads a folder of submissions: its students, and their answers.

use std::collections::BTreeSet;
use std::fs;
use std::num::NonZeroU64;
use std::path::{Path, PathBuf};

use catalogue::FOLDER;
use tempfile::TempDir;
use walkdir::DirEntry;

use super::archives::Download;
use super::class_list::ClassList;
use super::known::Known;
use super::names::{Platform, Sender};
use super::search::{Answer, Place, Search};
use super::versions::Version;
use super::{GradeOptions, copies, crate_search, engines, names, results, students};
use crate::failure::Failure;

/// A student's submission.
#[derive(Debug, Default)]
#[expect(clippy::struct_excessive_bools, reason = "they are independent")]
pub(crate) struct Student<'a> {
    /// The name of the student's folder, or the prefix of the student's files.
    pub(crate) id: String,
    /// The student's name, without anything added by a learning platform.
    pub(crate) name: String,
    /// The learning platform's id for the student, or else the name of the folder.
    pub(crate) platform_id: String,
    /// The platform whose download has these files.
    pub(super) platform: Option<Platform>,
    /// The student's row in the class list.
    pub(super) row: Option<usize>,
    /// Whether the platform, the class list or the teacher says that this is not a group of students.
    pub(super) is_one_person: bool,
    /// Whether the class list says that the files are only a draft.
    pub(super) is_draft: bool,
    /// A number that the members of a group share.
    pub(super) group: Option<usize>,
    /// The rows to which Canvas may copy the mark for this work.
    pub(super) partners: Vec<usize>,
    /// Whether these files are Moodle's copy of the group's folder.
    pub(super) is_copy: bool,
    /// The note that leaves the group's mark open if this work differs from a partner's.
    pub(super) if_different: Option<String>,
    /// The start of the name of the student's feedback page, which tells a platform whose it is.
    pub(super) address: String,
    /// The latest attempt in Blackboard, even if it has no file.
    pub(super) last_attempt: String,
    /// The files and folders, under the names that the student gave them.
    pub(super) entries: Vec<Entry>,
    /// The folder with the copy that `entries` are in, if the student has archives.
    pub(super) unpacked: Option<TempDir>,
    /// Whether a folder `target` was skipped when the student's files were unpacked.
    pub(super) has_skipped_target: bool,
    /// Whether a project of theirs has Cargo's `target`, which the copy that is graded may lack.
    pub(super) has_cargo_output: bool,
    /// The versions of all answers, in the tasks' order. A starter is one only if there is no other.
    pub(super) versions: Vec<Version<'a>>,
    /// Files that were not graded, and decisions that the teacher should know about.
    pub(crate) notes: Vec<String>,
    /// The notes on places that may hide an answer, such as an archive.
    pub(crate) obstacles: Vec<String>,
    /// The note on what may hold a later version, such as an archive that is still packed.
    pub(crate) unread: Option<String>,
    /// Code that may be an engine, but does not say how to start it.
    pub(crate) sources: Vec<String>,
    /// The student's own code in languages other than Rust.
    pub(super) code: Vec<PathBuf>,
    /// The note on code in a file that cannot be run, such as a notebook. It makes a zero doubtful.
    pub(super) misfit: Option<String>,
    /// The note that this may be the work of several students, or is incomplete.
    pub(super) crowd: Option<String>,
}

impl<'a> Student<'a> {
    /// A student without files, who is called `name` unless a platform has named them.
    pub(super) fn new(name: &str, sender: Option<Sender<'_>>, row: Option<usize>) -> Self {
        Student {
            id: sender.map_or(name, |it| it.key).to_owned(),
            name: sender.map_or(name, |it| it.name).to_owned(),
            platform_id: sender.map_or(name, |it| it.id).to_owned(),
            address: sender.map_or_else(|| name.to_owned(), |it| it.address(name)),
            row,
            ..Student::default()
        }
    }

    pub(super) fn works_with(&self, other: &Self) -> bool {
        self.group.is_some() && self.group == other.group
    }

    /// Whether this is the folder of Moodle's default group, which alone has no number.
    pub(super) fn is_of_default_group(&self) -> bool {
        self.platform == Some(Platform::Moodle) && self.platform_id.parse::<NonZeroU64>().is_err()
    }

    /// Whether this is a submission, and not only a name from a list.
    pub(super) fn is_present(&self) -> bool {
        self.platform.is_some() || !self.entries.is_empty()
    }

    /// Whether there are any files, and not only a draft.
    pub(super) fn has_handed_in(&self) -> bool {
        let is_empty = |it: &Entry| it.path.read_dir().is_ok_and(|mut it| it.next().is_none());
        !self.is_draft && !self.entries.iter().all(is_empty)
    }

    /// Whether this is work that the teacher has added to the download.
    pub(super) fn is_mail(&self) -> bool {
        self.platform.is_none() && self.has_handed_in()
    }

    /// Whether this is a draft, or an upload with nothing but documents and packed archives.
    pub(super) fn yields_to_mail(&self) -> bool {
        let mut files = self.entries.iter().flat_map(crate_search::walk);
        let is_no_code = |it: DirEntry| {
            let name = names::plain(&it.file_name().to_string_lossy());
            it.file_type().is_dir() || names::is_document(&name) && names::code(&name).is_none()
        };
        self.platform.is_some() && (self.is_draft || files.all(is_no_code))
    }

    /// The attempt that a file belongs to.
    pub(super) fn attempt_of(&self, path: &Path) -> &str {
        let entry = self.entries.iter().find(|it| path.starts_with(&it.path));
        entry.map_or("", |it| &it.attempt)
    }

    /// Records that the latest attempt has no answer that the grader can use. Without a file, its
    /// receipt may have one.
    pub(super) fn doubt_last_attempt(&mut self) {
        let last = &self.last_attempt;
        let has_files = self.entries.iter().any(|it| it.attempt == *last);
        if !last.is_empty() && (!has_files || !self.obstacles.is_empty()) {
            self.unread.get_or_insert(format!(
                "found no answer in the attempt of {last}. Look at its files and its receipt"
            ));
        }
    }

    pub(super) fn answers(&self) -> impl Iterator<Item = &Answer<'a>> {
        self.versions.iter().flat_map(Version::files)
    }

    /// The answers to the course.
    pub(super) fn engines(&self) -> impl Iterator<Item = &Answer<'a>> {
        self.answers().filter(|it| it.task.is_stage())
    }

    /// Whether there is an engine that the grader compiles itself.
    pub(super) fn has_engine_in_rust(&self) -> bool {
        (self.engines()).any(|it| it.is_begun() && matches!(it.form, engines::Form::Rust))
    }
}

/// A folder of submissions.
#[derive(Debug)]
pub(crate) struct Submissions<'a> {
    pub(crate) students: Vec<Student<'a>>,
    /// Notes on the whole class, and on files that belong to no student.
    pub(crate) notes: Vec<String>,
    /// Notes on work whose mark does not reach a student. They make grading fail.
    pub(super) problems: Vec<String>,
    pub(super) list: Option<ClassList>,
    /// Whether the list is a Moodle group worksheet, in which "submitted" may mean a partner's files.
    pub(super) has_shared_status: bool,
    /// The rows of the students in Moodle's default group.
    pub(super) ungrouped: Vec<usize>,
    pub(super) download: Option<Download>,
    /// Whether the path that was given is itself the submission.
    pub(crate) is_single: bool,
}

/// A file or a folder.
#[derive(Clone, Debug)]
pub(super) struct Entry {
    pub(super) name: String,
    pub(super) is_folder: bool,
    pub(super) path: PathBuf,
    /// See `Sender::attempt`.
    pub(super) attempt: String,
}

impl Entry {
    pub(super) fn at(is_folder: bool, path: PathBuf) -> Self {
        Entry {
            name: path
                .file_name()
                .unwrap_or_default()
                .to_string_lossy()
                .into(),
            is_folder,
            path,
            attempt: String::new(),
        }
    }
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
        || options.class_list.is_none()
            && options.added.is_none()
            && is_one_student(folder, known, Search::new(known, folder, &support, &named))?;
    let mut all: Submissions<'a> = students::find(options, is_single)?;
    let is_single = all.is_single;
    let folder = (all.download.as_ref()).map_or(&**folder, |it| it.folder.path());
    for student in &mut all.students {
        let base = match &student.entries[..] {
            [entry] if entry.is_folder => entry.path.clone(),
            [entry] if is_single => entry.path.with_file_name(""),
            _ => (student.unpacked.as_ref().map_or(folder, TempDir::path)).to_owned(),
        };
        let mut search = Search::new(known, &base, &support, &named);
        for entry in &student.entries {
            if entry.is_folder {
                search.look_into(&entry.path, Place::default());
            } else {
                search.look_at(&entry.path, &entry.name, None, false);
            }
        }
        search.finish(student, options.run.is_some());
        let is_last =
            |it: &Answer<'_>| it.is_begun() && student.attempt_of(&it.path) == student.last_attempt;
        if !student.answers().any(is_last) {
            student.doubt_last_attempt();
        }
        // A file without an owner may be this student's.
        student.obstacles.extend(all.problems.first().cloned());
    }
    // A hidden folder without work belongs to an editor or the like.
    let is_idle =
        |it: &Student<'_>| it.versions.is_empty() && it.sources.is_empty() && it.unread.is_none();
    all.students
        .retain(|it| is_single || !(names::is_hidden(&it.id) && is_idle(it)));
    copies::note(&mut all.students, |answer| {
        let text = answer.text.as_deref().unwrap_or_default();
        let its = known.iter().find(|it| it.task.key() == answer.task.key());
        its.is_some_and(|it| it.is_asked && copies::is_telling(text, &it.starter))
    });
    Ok(all)
}

/// The entries of a folder, sorted, without files that an operating system or the grader wrote.
pub(super) fn entries(folder: &Path) -> Result<Vec<Entry>, Failure> {
    let failed = |error: &_| Failure::file("read the folder", folder, error);
    let mut entries = Vec::new();
    for entry in fs::read_dir(folder).map_err(|error| failed(&error))? {
        let entry = entry.map_err(|error| failed(&error))?;
        let is_folder = entry.file_type().is_ok_and(|kind| kind.is_dir());
        entries.push(Entry::at(is_folder, entry.path()));
    }
    entries.retain(|it| {
        !names::is_litter(&it.name, it.is_folder) && !results::is_own(&it.name) && !has_scores(it)
    });
    entries.sort_by(|one, other| one.name.cmp(&other.name));
    Ok(entries)
}

/// Whether this folder contains only the scores of an earlier run.
fn has_scores(entry: &Entry) -> bool {
    let Ok(files) = fs::read_dir(&entry.path) else {
        return false;
    };
    let mut names = files.flatten().map(|file| file.file_name()).peekable();
    names.peek().is_some() && names.all(|name| results::is_own(&name.to_string_lossy()))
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
    let archives = entries.iter().filter_map(|it| names::archive(&it.name));
    let has_several = archives.count() > 1 || entries.iter().all(|it| it.is_folder);
    if is_download || !has_sources && has_several {
        return Ok(false);
    }
    search.look_into(folder, Place::default());
    Ok(search.is_flat() || has_sources && !search.is_like_a_class())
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

#[cfg(test)]
mod tests;
