//! Finds the answers in one student's submission. A submission can be the whole repository, its
//! folder `exercises`, a chapter's folder, a project in any language, or single files.
//!
//! The rules: symbolic links are not followed, files that are too large to be an answer are not
//! read, and notes tell the teacher about files that were not graded. Whatever may hold an answer
//! that the search cannot use is an *obstacle*, and turns "not handed in" into "not graded".

mod folders;

use std::collections::BTreeSet;
use std::fs;
use std::path::{Path, PathBuf};

pub(super) use folders::{MAX_ENTRIES, OF_THE_BOOK, Place, SKIPPED};

use catalogue::Task;

use super::engines::{self, Form};
use super::handed_in::Student;
use super::known::{self, Known, Label, Likeness};
use super::{names, versions};
use crate::text;

/// The maximum size of an answer, in bytes.
pub(super) const MAX_BYTES: u64 = 1 << 20;
/// A document that is shorter than this and has an address may be a link to the answer.
const MAX_LINK_BYTES: usize = 500;
/// The maximum number of file names in a note.
const MAX_NAMES: usize = 5;

/// A file that answers a task.
#[derive(Clone, Debug)]
pub(crate) struct Answer<'a> {
    pub(crate) task: &'a Task,
    /// The file's path below the student's folder. If the student's files are not in a single
    /// folder, the path is relative to the folder with all submissions.
    pub(crate) file: PathBuf,
    /// The path by which the file can be opened.
    pub(crate) path: PathBuf,
    /// The name that it had before a platform or a file manager changed it.
    pub(crate) name: String,
    pub(crate) form: Form,
    /// The content, or why it cannot be graded.
    pub(crate) text: Result<String, String>,
    pub(crate) likeness: Likeness,
    /// The numbers of the tasks in which this has most of our solution.
    pub(crate) resembles: Vec<u32>,
    /// Those of them in which it may be a copy that was kept beside the real answer.
    pub(crate) borrowed: Vec<u32>,
}

impl Answer<'_> {
    pub(crate) fn is_begun(&self) -> bool {
        self.likeness != Likeness::Starter
    }

    pub(super) fn is_hidden(&self) -> bool {
        names::has_hidden_part(&self.file)
    }
}

/// A search through one student's submission.
pub(crate) struct Search<'a, 'b> {
    known: &'b [Known<'a>],
    /// The paths in notes are relative to this folder.
    base: &'b Path,
    /// Files of the exercises' crates that are not answers, such as `lib.rs`.
    support: &'b BTreeSet<String>,
    /// The files that `--run` names.
    named: &'b [PathBuf],
    found: Vec<Answer<'a>>,
    notes: Vec<String>,
    /// The notes on places that may hide an answer.
    obstacles: Vec<String>,
    /// The note on the first archive that is still packed.
    packed: Option<String>,
    /// Code that may be an engine, but does not say how to start it.
    sources: Vec<String>,
    /// Files that are neither answers nor part of a crate.
    others: Vec<String>,
    /// Those of them that may be an answer in a form that the grader does not know.
    candidates: Vec<String>,
    /// Those that have code, but are not source files, such as a notebook.
    misfits: Vec<String>,
    code: Vec<PathBuf>,
    entries: usize,
}

impl<'a, 'b> Search<'a, 'b> {
    pub(crate) fn new(
        known: &'b [Known<'a>],
        base: &'b Path,
        support: &'b BTreeSet<String>,
        named: &'b [PathBuf],
    ) -> Self {
        Search {
            known,
            base,
            support,
            named,
            found: Vec::new(),
            obstacles: Vec::new(),
            packed: None,
            sources: Vec::new(),
            notes: Vec::new(),
            others: Vec::new(),
            candidates: Vec::new(),
            misfits: Vec::new(),
            code: Vec::new(),
            entries: 0,
        }
    }

    /// Whether several folders contain answers to the same task, which suggests submissions from a
    /// whole class.
    pub(crate) fn is_like_a_class(&self) -> bool {
        let folder = |answer: &Answer<'_>| {
            let mut parts = answer.file.components();
            parts
                .next()
                .filter(|_| parts.next().is_some())
                .map(|it| it.as_os_str().to_owned())
        };
        let begun = self
            .found
            .iter()
            .filter(|it| it.is_begun() && !it.is_hidden());
        let firsts = begun.map(|it| (it.task.key(), folder(it)));
        let mut firsts: Vec<_> = firsts.filter(|it| it.1.is_some()).collect();
        firsts.sort();
        firsts.dedup();
        firsts.windows(2).any(|pair| pair[0].0 == pair[1].0)
    }

    /// Whether there are answers, all directly in the folder, and not `anna.py` beside `ben.py`.
    pub(crate) fn is_flat(&self) -> bool {
        let is_at_top = |it: &Answer<'_>| it.file.components().count() == 1;
        let is_id = |word: &&str| word.len() > 3 && names::is_number(word);
        let is_renamed = |it: &&Answer<'_>| {
            let stem = it.file.file_stem().map(|it| it.to_string_lossy());
            it.is_begun()
                && it.form.is_main()
                && it.form.rank() == Form::Rust.rank()
                && stem.is_some_and(|stem| {
                    !stem.starts_with(&it.task.name) || names::words(&stem).iter().any(is_id)
                })
        };
        let renamed: Vec<_> = self
            .found
            .iter()
            .filter(is_renamed)
            .map(|it| it.task.key())
            .collect();
        self.found.iter().any(is_at_top)
            && (self.found.iter()).all(|it| is_at_top(it) || !it.is_begun() || it.is_hidden())
            && BTreeSet::from_iter(&renamed).len() == renamed.len()
    }

    /// Gives the student the answers and the notes. `has_command` says whether there is a `--run`.
    pub(crate) fn finish(mut self, student: &mut Student<'a>, has_command: bool) {
        // The other files of a project belong to its engine.
        let is_project = has_command && !self.sources.is_empty()
            || self
                .found
                .iter()
                .any(|it| !matches!(it.form, Form::Rust) && it.is_begun());
        self.others
            .retain(|it| !is_project || self.misfits.contains(it));
        // A report beside an answer is no reason to look.
        let has_answer = self.found.iter().any(Answer::is_begun);
        (self.others).retain(|it| !has_answer || self.candidates.contains(it));
        if !self.others.is_empty() {
            self.others.sort();
            self.notes.push(format!(
                "not recognized as an answer: {}",
                listed(&self.others)
            ));
        }
        if !self.candidates.is_empty() {
            let files = listed(&self.candidates);
            self.obstacles
                .push(format!("not recognized as an answer: {files}"));
        }
        student.notes.extend(self.notes);
        student.sources = self.sources;
        student.code = self.code;
        student.misfit =
            (self.misfits.first()).map(|it| format!("not recognized as an answer: {it}"));
        for known in self.known {
            let its = self
                .found
                .extract_if(.., |it| it.task.key() == known.task.key());
            versions::keep(its.collect(), known, student);
        }
        student.notes.dedup();
        student.obstacles.extend(self.obstacles);
        student.unread = student.unread.take().or(self.packed);
    }

    /// Whether this text contains an answer, whatever its file is called.
    fn is_evident(&self, text: &str, is_rust: bool) -> bool {
        self.known.iter().any(|it| it.has_title(text))
            || known::is_engine(text)
            || !is_rust && engines::speaks(text)
    }

    /// Looks at a file. `name` is its name without the prefix that identifies the student.
    pub(crate) fn look_at(
        &mut self,
        path: &Path,
        name: &str,
        chapter: Option<u32>,
        is_in_crate: bool,
    ) {
        if names::archive(name).is_some() {
            if names::is_packed(path) {
                self.obstacle(path, names::PACKED);
                self.packed = self.packed.take().or(self.obstacles.last().cloned());
            }
            return;
        }
        if let Err(error) = fs::File::open(path) {
            return self.obstacle(path, &format!("cannot be read: {error}"));
        }
        if self.look_for_engine(path, name) {
            return;
        }
        let Some(stem) = names::code(name) else {
            if !is_in_crate || self.is_named(name) {
                self.note_other(path, name);
            }
            return;
        };
        let words = names::words(stem);
        let before = self
            .known
            .iter()
            .find_map(|it| names::before_task(&words, &it.task.name));
        let number = before.and_then(|words| words.last()?.parse().ok());
        let label = Label {
            stem,
            is_rust: name.to_lowercase().contains(".rs"),
            chapter: self.known_chapter(number).or(chapter),
        };
        let text = read_answer(path);
        let content = text.as_deref().unwrap_or_default();
        // `raft.txt` may be in any language.
        let is_in_rust = |_: &&Known<'_>| label.is_rust || content.contains("fn ");
        let Some(it) = known::recognize(self.known, label, content).filter(is_in_rust) else {
            if label.is_rust && engines::speaks(content) {
                self.sources.push(self.below(path).display().to_string());
            }
            // `raft-grader` does not know the files of the exercises' crates.
            let is_exercise = ["../tasks", "../stages"]
                .iter()
                .any(|it| path.with_file_name(it).is_dir());
            let is_in_place = path.parent().is_some_and(|it| it.ends_with("src"));
            let is_support = self.support.contains(name) && (is_in_place || name != "main.rs")
                || self.support.is_empty() && is_exercise
                || is_in_crate && !label.is_rust;
            if !is_support {
                self.note_unknown(path, name, label, text.err());
            }
            return;
        };
        let (task, likeness) = (it.task, it.likeness(content));
        let other = label.chapter.filter(|other| *other != task.chapter);
        if let Some(other) = other.filter(|_| likeness != Likeness::Starter) {
            let id = task.id();
            let what = format!(
                "was graded as {id} because of its content, although its name or folder suggests \
                 chapter {other:02}"
            );
            self.note(path, &what);
        }
        if let Err(why) = &text {
            self.note(path, why);
        }
        self.found.push(Answer {
            task,
            file: self.below(path),
            path: path.to_owned(),
            name: names::plain(name),
            form: Form::Rust,
            text,
            likeness,
            resembles: Vec::new(),
            borrowed: Vec::new(),
        });
    }

    /// Returns whether the file belongs to an engine that is a program of its own.
    fn look_for_engine(&mut self, path: &Path, name: &str) -> bool {
        let Some(Known { task, .. }) = self.known.iter().find(|it| it.task.is_stage()) else {
            return false;
        };
        let plain = names::plain(name);
        let is_source =
            engines::is_source(&plain) && names::code(name).is_none_or(|stem| stem.contains('.'));
        // An interpreter may accept another encoding, so it has the last word.
        let lossy = || {
            let is_small = fs::metadata(path).is_ok_and(|it| it.len() <= MAX_BYTES);
            let bytes = is_small.then(|| fs::read(path).ok()).flatten();
            String::from_utf8_lossy(&bytes.unwrap_or_default()).into_owned()
        };
        let text = match is_source.then(|| read_answer(path)) {
            Some(Err(why)) if lossy().contains('\0') => {
                self.obstacle(path, &why);
                return true;
            }
            text => text.map_or(String::new(), |it| it.unwrap_or_else(|_| lossy())),
        };
        let (forms, likeness) = engines::recognize(path, name, &text, self.named);
        let is_of_starter = likeness != Likeness::Neither || engines::is_library(&plain);
        if forms.is_empty() && is_source && !is_of_starter {
            self.sources.push(self.below(path).display().to_string());
        }
        if is_source && !is_of_starter {
            self.code.push(path.to_owned());
        }
        let is_taken = is_of_starter || is_source && !forms.is_empty();
        for form in forms {
            self.found.push(Answer {
                task,
                file: self.below(path),
                path: path.to_owned(),
                name: names::plain(name),
                form,
                text: if is_source && text.trim().is_empty() {
                    Err("is empty".to_owned())
                } else {
                    Ok(text.clone())
                },
                likeness,
                resembles: Vec::new(),
                borrowed: Vec::new(),
            });
        }
        is_taken
    }
}

impl Search<'_, '_> {
    fn note_unknown(&mut self, path: &Path, name: &str, label: Label<'_>, why: Option<String>) {
        let tasks = self.known.iter().filter(|it| it.is_named(label.stem));
        let tasks: Vec<_> = tasks.map(|it| it.task.id()).collect();
        if label.is_rust && !tasks.is_empty() {
            let unclear = || {
                let tasks = tasks.join(", ");
                format!(
                    "was not graded, because it could answer any of {tasks}. Put it into a folder \
                     with the chapter's number, such as 01"
                )
            };
            self.obstacle(path, &why.unwrap_or_else(unclear));
        } else {
            self.note_other(path, name);
        }
    }

    fn note_other(&mut self, path: &Path, name: &str) {
        let file = self.below(path).display().to_string();
        // The grader leaves its page beside an engine.
        let text = read_answer(path).ok().filter(|_| !name.starts_with("run."));
        let text = text.unwrap_or_default();
        let has_code = text.contains("pub fn ") || self.is_evident(&text, false);
        let is_link = text.len() < MAX_LINK_BYTES && text.contains("://");
        let plain = names::plain(name);
        if has_code
            || is_link
            || names::is_typed_in(name)
            || self.is_named(name)
            || !names::is_document(&plain)
        {
            self.candidates.push(file.clone());
        }
        if has_code && !engines::is_source(&plain) {
            self.misfits.push(file.clone());
        }
        self.others.push(file);
    }

    fn is_named(&self, name: &str) -> bool {
        let stem = name.rsplit_once('.').map_or(name, |it| it.0);
        self.known
            .iter()
            .any(|it| it.is_named(stem) || stem.ends_with(&it.task.id()))
    }

    fn known_chapter(&self, number: Option<u32>) -> Option<u32> {
        number.filter(|number| self.known.iter().any(|it| it.task.chapter == *number))
    }

    fn note(&mut self, path: &Path, what: &str) {
        let below = self.below(path);
        self.notes.push(format!("{} {what}", below.display()));
    }

    fn obstacle(&mut self, path: &Path, what: &str) {
        self.note(path, what);
        self.obstacles.extend(self.notes.last().cloned());
    }

    fn below(&self, path: &Path) -> PathBuf {
        path.strip_prefix(self.base).unwrap_or(path).to_owned()
    }
}

/// The first few of these names.
pub(super) fn listed(names: &[String]) -> String {
    let (shown, more) = names.split_at(names.len().min(MAX_NAMES));
    match more.len() {
        0 => shown.join(", "),
        more => format!("{} and {more} more", shown.join(", ")),
    }
}

/// Reads a file, or says why it cannot be graded.
pub(super) fn read_answer(path: &Path) -> Result<String, String> {
    let unreadable = |error| format!("cannot be read: {error}");
    let length = fs::metadata(path).map_err(unreadable)?.len();
    if length > MAX_BYTES {
        return Err(format!(
            "cannot be graded: it is longer than {MAX_BYTES} bytes"
        ));
    }
    let bytes = fs::read(path).map_err(unreadable)?;
    let text = text::decode(&bytes).map_err(|error| format!("cannot be graded: {error}"))?;
    if text.trim().is_empty() {
        return Err("cannot be graded: it is empty".to_owned());
    }
    Ok(text)
}
