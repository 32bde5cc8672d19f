//! Chooses among several versions of an answer.

use std::cmp::Reverse;
use std::collections::BTreeSet;
use std::path::Path;

use catalogue::{FOLDER, Task};

use super::engines::{self, Form};
use super::handed_in::Student;
use super::names;
use super::search::{Answer, listed};
use crate::code;

/// A version that was not graded. It makes a zero doubtful.
#[derive(Debug)]
pub(super) struct Rival<'a> {
    pub(super) task: &'a Task,
    pub(super) note: String,
    /// Whether it ranks as high as the graded version, which makes any failure doubtful.
    pub(super) is_tied: bool,
}

impl<'a> Rival<'a> {
    pub(super) fn new(task: &'a Task, note: String) -> Self {
        Rival {
            task,
            note,
            is_tied: false,
        }
    }
}

/// Gives the student the best of the files that answer `task`: one for each way to start it.
pub(super) fn keep<'a>(task: &'a Task, mut all: Vec<Answer<'a>>, student: &mut Student<'a>) {
    let attempt = |answer: &Answer<'_>| student.attempt_of(&answer.path).to_owned();
    let begun = || all.iter().filter(|it| it.is_begun());
    let attempts: BTreeSet<_> = begun().map(attempt).collect();
    if let Some(latest) = attempts.last().filter(|_| attempts.len() > 1) {
        // An attempt may replace only a module of the program.
        let is_whole = begun().any(|it| attempt(it) == *latest && it.form.is_main());
        all.retain(|it| !is_whole || attempt(it) == *latest);
        if is_whole {
            let note = format!("{} was graded from the attempt of {latest}", subject(task));
            student.notes.push(note);
        }
    }
    // Editors keep earlier versions in hidden folders.
    if all.iter().any(|it| it.is_begun() && !it.is_hidden()) {
        all.retain(|it| !it.is_hidden());
    }
    let mains = all.iter().filter(|it| it.is_begun() && it.form.is_main());
    let files: Vec<_> = mains.map(|it| it.file.as_path()).collect();
    if !student.is_one_person && student.crowd.is_none() {
        student.crowd = crowd(&files);
    }
    while let Some(rank) = all.iter().map(|it| it.form.rank()).min() {
        let versions = all.extract_if(.., |it| it.form.rank() == rank);
        let chosen = choose(task, versions.collect(), student);
        student.answers.extend(chosen);
    }
}

/// Returns a note if these answers to one task are in folders side by side, as in a section's folder.
pub(super) fn crowd(files: &[&Path]) -> Option<String> {
    let mut above = files.first()?.ancestors().skip(1);
    let common = above.find(|it| files.iter().all(|file| file.starts_with(it)))?;
    let mut folders = BTreeSet::new();
    for file in files {
        let folder = file.strip_prefix(common).ok()?.parent()?.iter().next()?;
        if is_impersonal(&folder.to_string_lossy()) {
            return None;
        }
        folders.insert(common.join(folder).display().to_string());
    }
    // The repository has a folder for each language.
    (!common.iter().any(|it| it == FOLDER)).then(|| {
        format!(
            "there are answers in {}. If these are students, move them into the class's folder; if \
             they are versions, keep one",
            listed(&Vec::from_iter(folders))
        )
    })
}

/// Whether a folder is named like `my-raft copy` or `stage2`, and so not after a student.
fn is_impersonal(folder: &str) -> bool {
    const WORDS: [&str; 11] = [
        FOLDER, "backup", "copy", "final", "my", "new", "old", "raft", "src", "stage", "try",
    ];
    let folder = folder.to_lowercase();
    let mut words = names::words(&folder);
    words.retain(|it| it.len() > 2 || !names::is_number(it));
    !words.is_empty() && words.iter().all(|it| WORDS.contains(it))
}

fn subject(task: &Task) -> String {
    if task.is_stage() {
        "the engine".to_owned()
    } else {
        task.id()
    }
}

/// The better version has the higher rank. The book's page "Grading" lists these criteria.
fn rank(answer: &Answer<'_>) -> ([bool; 6], Reverse<usize>) {
    let name = match &answer.form {
        Form::Rust => format!("{}.rs", answer.task.name).into(),
        Form::Source { language, .. } => language.file.into(),
        Form::Script => engines::SCRIPT.into(),
        Form::Named(path) => path.file_name().unwrap_or_default().to_owned(),
    };
    let merits = [
        answer.text.is_ok(),
        answer.is_begun(),
        answer.form.is_main(),
        !answer.file.iter().any(|it| {
            ["backup", "old", "solution", "solutions"]
                .iter()
                .any(|name| it.eq_ignore_ascii_case(name))
        }),
        answer
            .file
            .file_name()
            .is_some_and(|it| it.eq_ignore_ascii_case(&name)),
        answer.file.ends_with(Path::new("src").join(&name)),
    ];
    (merits, Reverse(answer.file.components().count()))
}

/// Whether nothing but the alphabet decides between two versions.
fn is_tied(one: &Answer<'_>, other: &Answer<'_>) -> bool {
    let letters = |it: &Answer<'_>| {
        it.file
            .to_string_lossy()
            .replace(|it: char| !it.is_alphabetic(), "")
    };
    rank(one) == rank(other) && letters(one) != letters(other)
}

/// Of equal ranks, the highest number in the name wins, because it is probably the latest version.
fn choose<'a>(
    task: &'a Task,
    mut versions: Vec<Answer<'a>>,
    student: &mut Student<'a>,
) -> Option<Answer<'a>> {
    versions.sort_by_cached_key(|it| (rank(it), names::numbered(&it.file.to_string_lossy())));
    let first = versions.pop()?;
    let has_script = student.engines().any(|it| matches!(it.form, Form::Script));
    if let Some(starter) = versions
        .iter()
        .find(|it| has_script && first.is_begun() && !it.is_begun())
    {
        let (starter, own) = (starter.file.display(), first.file.display());
        let note = format!(
            "{} may start the untouched {starter}, and not {own}",
            engines::SCRIPT
        );
        student.rivals.push(Rival::new(task, note));
    }
    // Neither an identical copy nor another file of the same program is another version.
    let is_other = |it: &&Answer<'_>| match (&it.form, &first.form, &it.text, &first.text) {
        (Form::Named(one), Form::Named(other), ..) if one != other => false,
        (form, chosen, ..)
            if !form.is_main()
                && chosen.is_main()
                && form.language().map(|it| it.file) == chosen.language().map(|it| it.file) =>
        {
            false
        }
        (Form::Rust, _, Ok(one), Ok(other)) => it.is_begun() && !code::is_same(one, other),
        (.., Ok(one), Ok(other)) => it.is_begun() && one != other,
        _ => true,
    };
    let others: Vec<_> = versions
        .iter()
        .rev()
        .filter(is_other)
        .map(|it| it.file.display().to_string())
        .collect();
    if !others.is_empty() {
        let note = format!(
            "{} was handed in more than once: {} was graded, not {}",
            subject(task),
            first.file.display(),
            others.join(", ")
        );
        student.rivals.push(Rival {
            is_tied: first.form.is_main()
                && versions
                    .iter()
                    .filter(is_other)
                    .any(|it| is_tied(it, &first)),
            ..Rival::new(task, format!("{note}. Keep only the version that counts"))
        });
        student.notes.push(note);
    }
    Some(first)
}
