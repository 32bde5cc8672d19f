//! Lists the versions of an answer. Each is graded, and the best one counts.

use std::cmp::Reverse;
use std::collections::BTreeSet;
use std::path::Path;

use catalogue::FOLDER;

use super::engines::{self, Form};
use super::handed_in::Student;
use super::known::{Known, Likeness};
use super::scores::TaskScore;
use super::search::{Answer, listed, read_answer};
use super::{copies, names};
use crate::course::Language;

/// The maximum number of versions that are graded for one task. A student may keep one for each of
/// the six stages.
const MAX_VERSIONS: usize = 8;

/// One answer to a task, with the files that may start it.
#[derive(Debug)]
pub(super) struct Version<'a> {
    pub(super) answer: Answer<'a>,
    /// The file that `--run` names, and the script, in the order in which to try them.
    launchers: Vec<Answer<'a>>,
}

impl<'a> Version<'a> {
    pub(super) fn files(&self) -> impl Iterator<Item = &Answer<'a>> {
        self.launchers.iter().chain([&self.answer])
    }
}

/// Gives the student the versions among `all`, the files that answer one task.
pub(super) fn keep<'a>(mut all: Vec<Answer<'a>>, known: &Known<'_>, student: &mut Student<'a>) {
    let mut other_code = student
        .code
        .iter()
        .filter(|path| all.iter().all(|it| it.path != **path));
    let has_other_engine = all.iter().any(|it| it.task.is_stage())
        && other_code.any(|it| read_answer(it).is_ok_and(|it| engines::speaks(&it)));
    // Editors keep earlier versions in hidden folders.
    if all.iter().any(|it| it.is_begun() && !it.is_hidden()) {
        all.retain(|it| !it.is_hidden());
    }
    all.sort_by_key(|it| it.file.as_os_str().len());
    let (mut begun, starters): (Vec<_>, Vec<_>) = all.into_iter().partition(Answer::is_begun);
    let has_choice = has_other_engine || begun.len() + starters.len() > 1;
    for answer in &mut begun {
        answer.resembles = copies::borrowed(answer, known);
        if has_choice {
            answer.borrowed.clone_from(&answer.resembles);
        }
    }
    mark_wrappers(&mut begun);
    if !has_other_engine {
        trust_likeliest(&mut begun, &starters);
    }
    let mut versions = with_launchers(begun);

    let is_own = |it: &Answer<'_>| {
        !is_ours(it)
            && it.form.is_main()
            && it.form.is_code()
            && it.text.is_ok()
            && !is_discarded(&it.file)
    };
    let has_own = has_other_engine || versions.iter().flat_map(Version::files).any(is_own);
    let has_only_ours = versions.iter().all(|it| is_ours(&it.answer))
        && starters.is_empty()
        && student.sources.is_empty();
    let is_spare = |Version { answer, .. }: &mut Version<'_>| {
        is_ours(answer) && !has_only_ours && (has_own || !is_in_place(answer, &starters))
    };
    let spare = versions.extract_if(.., is_spare);
    student
        .notes
        .extend(spare.map(|it| not_counted(&it.answer.file)));

    // The other modules of a program are not versions of it.
    if versions
        .iter()
        .any(|it| it.answer.form.is_main() && it.answer.form.is_code())
    {
        versions.retain(|it| it.answer.form.is_main() || !it.launchers.is_empty());
    }
    if !student.is_one_person && student.crowd.is_none() {
        let files: Vec<_> = versions.iter().map(|it| &*it.answer.file).collect();
        student.crowd = crowd(&files);
    }
    let mut kept: Vec<Version<'_>> = Vec::new();
    for version in versions {
        if !kept.iter().any(|it| is_same(&it.answer, &version.answer)) {
            kept.push(version);
        }
    }
    if kept.is_empty() {
        kept.extend(with_launchers(starters).into_iter().next());
    }
    student.versions.extend(kept);
}

fn is_ours(answer: &Answer<'_>) -> bool {
    answer.likeness == Likeness::Solution
}

/// Students may continue from our solution, so its code is in doubt only beside a file that is more
/// likely to be their answer.
fn trust_likeliest(files: &mut [Answer<'_>], starters: &[Answer<'_>]) {
    let doubt = |it: &Answer<'_>, task: u32| {
        let path = it.file.to_string_lossy().to_lowercase();
        let is_aside = path.contains("solution") || !it.name.contains(&it.task.name);
        if it.borrowed.contains(&task) {
            1 + u8::from(is_aside)
        } else {
            u8::from(!it.is_begun() || is_discarded(&it.file))
        }
    };
    let mut all = [files, starters].concat();
    all.retain(|it| it.form.is_main() && it.form.is_code() && it.text.is_ok());
    for file in files {
        let has_rival = |task: &u32| {
            let is_rival = |it: &Answer<'_>| {
                !belong_together(it, file) && doubt(it, *task) < doubt(file, *task)
            };
            all.iter().any(is_rival)
        };
        file.borrowed = file.borrowed.iter().copied().filter(has_rival).collect();
    }
}

/// A few lines of Python that only import our solution are our solution too.
fn mark_wrappers(files: &mut [Answer<'_>]) {
    for place in 0..files.len() {
        let file = &files[place];
        let is_short = file.form.language().is_some_and(|it| !it.has_modules)
            && file.text.as_ref().is_ok_and(|it| !it.contains("\nclass "))
            && copies::is_short(file);
        let mut imported = files
            .iter()
            .filter(|it| is_short && it.path != file.path && mentions(file, it));
        let borrowed: Vec<_> = imported
            .clone()
            .flat_map(|it| it.borrowed.clone())
            .collect();
        if imported.next().is_some_and(is_ours) && imported.all(is_ours) {
            files[place].likeness = Likeness::Solution;
        }
        files[place].borrowed.extend(borrowed);
    }
}

/// Whether the student calls this version outdated. The final one may then well equal our solution.
pub(super) fn is_discarded(file: &Path) -> bool {
    let path = file.to_string_lossy().to_lowercase();
    names::words(&path)
        .iter()
        .any(|it| ["backup", "draft", "old"].contains(it))
}

pub(super) fn not_counted(copy: &Path) -> String {
    let copy = copy.display();
    format!("{copy} does not count, because it is a copy of the book's solution")
}

/// A launcher that starts none of the other files is a version by itself.
fn with_launchers(mut files: Vec<Answer<'_>>) -> Vec<Version<'_>> {
    let mut versions: Vec<Version<'_>> = Vec::new();
    files.sort_by_key(|it| Reverse(it.form.rank()));
    for answer in files {
        let mut is_launcher = false;
        for version in &mut versions {
            let is_free = version
                .files()
                .all(|it| it.form.rank() > answer.form.rank());
            if is_free && version.files().any(|it| belong_together(&answer, it)) {
                version.launchers.insert(0, answer.clone());
                is_launcher = true;
            }
        }
        if !is_launcher {
            let launchers = Vec::new();
            versions.push(Version { answer, launchers });
        }
    }
    versions
}

/// Whether these are one file in two roles, or a script and the file that it starts.
fn belong_together(one: &Answer<'_>, other: &Answer<'_>) -> bool {
    let starts = |script: &Answer<'_>, engine: &Answer<'_>| {
        let text = script.text.as_deref().unwrap_or_default();
        // `node raft.js` does not start `raft.py`, but `python3 -m raft` does.
        let has_tool = |it: &Language| engines::words(text).any(|word| word.starts_with(it.name));
        let is_named = (text.contains(&engine.name)
            || engine.form.language().is_some_and(has_tool))
            && mentions(script, engine);
        let is_built = text.contains("cargo")
            && engine.path == script.path.with_file_name("src").join("raft.rs");
        Path::new(&script.name)
            .extension()
            .is_some_and(|it| it == "sh")
            && (is_named || is_built)
    };
    one.path == other.path || starts(one, other) || starts(other, one)
}

/// Whether `launcher` has all words of the path from its folder to `engine`.
fn mentions(launcher: &Answer<'_>, engine: &Answer<'_>) -> bool {
    let script = launcher.text.as_deref().unwrap_or_default();
    let commands = script.lines().filter(|it| !it.starts_with('#'));
    let words = commands
        .flat_map(engines::words)
        .flat_map(|it| it.split(['/', '.']));
    let words: BTreeSet<_> = words.collect();
    let mut path = engine.path.with_file_name(&engine.name).with_extension("");
    // Go's commands name only the folder.
    if engine.form.language().is_some_and(|it| it.has_modules) {
        path.pop();
    }
    let is_named = |path: &Path| path.iter().all(|it| words.contains(&*it.to_string_lossy()));
    let below = path.strip_prefix(launcher.path.with_file_name(""));
    below.is_ok_and(is_named)
}

/// Whether a file was handed in as the answer, and not just kept near the starter.
fn is_in_place(answer: &Answer<'_>, starters: &[Answer<'_>]) -> bool {
    let is_above = |it: &Answer<'_>| {
        let mut above = answer.file.ancestors().skip(2);
        above.any(|folder| Some(folder) == it.file.parent())
    };
    answer.name.starts_with(&format!("{}.", answer.task.name))
        && !answer
            .file
            .to_string_lossy()
            .to_lowercase()
            .contains("solution")
        && !starters.iter().any(is_above)
}

fn is_same(one: &Answer<'_>, other: &Answer<'_>) -> bool {
    match (&one.form, &other.form) {
        (Form::Rust, Form::Rust) => one.text == other.text,
        // `--run` names several files of one program.
        (Form::Named(one), Form::Named(other)) if one != other => true,
        // In another folder, the same file may start other modules.
        _ => one.text == other.text && one.path.parent() == other.path.parent(),
    }
}

/// Fails if the version at this place, counted from 0, is beyond the limit.
pub(super) fn check_limit(place: usize) -> Result<(), String> {
    let why =
        format!("there are more than {MAX_VERSIONS} versions. Remove those that do not count");
    if place < MAX_VERSIONS {
        Ok(())
    } else {
        Err(why)
    }
}

/// Keeps the better score for each task in `best`, which may be empty.
pub(super) fn improve(best: &mut Vec<TaskScore>, tasks: Vec<TaskScore>) {
    if best.is_empty() {
        *best = tasks;
        return;
    }
    for (best, other) in best.iter_mut().zip(tasks) {
        best.improve(other);
    }
}

/// Returns a note if these answers to one task are in folders side by side, as in a section's folder.
pub(super) fn crowd(files: &[&Path]) -> Option<String> {
    let mut above = files.first()?.ancestors().skip(1);
    let common = above.find(|it| files.iter().all(|file| file.starts_with(it)))?;
    let mut folders = BTreeSet::new();
    for file in files {
        let folder = file.strip_prefix(common).ok()?.parent()?.iter().next()?;
        let folder = folder.to_string_lossy();
        let folder = names::archive(&folder).unwrap_or(&folder);
        if is_impersonal(folder) {
            return None;
        }
        folders.insert(common.join(folder).display().to_string());
    }
    // The repository has a folder for each language.
    (folders.len() > 1 && !common.iter().any(|it| it == FOLDER)).then(|| {
        format!(
            "there are answers in {}. If these are students, move them into the class's folder; if \
             they are versions, grade with a class list or --single",
            listed(&Vec::from_iter(folders))
        )
    })
}

/// Whether a folder is named like `my-raft copy` or `stage2`, and so not after a student.
fn is_impersonal(folder: &str) -> bool {
    const WORDS: [&str; 14] = [
        FOLDER, "backup", "copy", "draft", "final", "my", "new", "old", "raft", "src", "stage",
        "try", "v", "version",
    ];
    let folder = folder.to_lowercase();
    let mut words = names::words(&folder);
    words.retain(|it| it.len() > 2 || !names::is_number(it));
    !words.is_empty() && words.iter().all(|it| WORDS.contains(it))
}
