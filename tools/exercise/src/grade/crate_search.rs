//! Finds the crates that students have handed in.
//!
//! `usual` is where the book has readers keep the crate that is due, such as `mine/small`.
//! The rule: a bank is never taken for a chapter's program, nor the other way round.

use std::path::{Path, PathBuf};

use catalogue::FOLDER;
use start::bank::FOLDER as BANK;
use walkdir::{DirEntry, WalkDir};

use super::handed_in::{Entry, Student, Submissions};
use super::{GradeOptions, names, results, search, students, versions};
use crate::failure::Failure;
use crate::lesson::{Crate, MAIN, is_of_a_chapter};

/// The file that `cargo start bank` adds.
pub(super) const PARSER: &str = "src/order.rs";

/// A student's crate.
pub(super) struct Found {
    pub(super) folder: PathBuf,
    /// The path of its main file inside the submission.
    pub(super) main: PathBuf,
    /// Whether its folder has the name that the book uses.
    pub(super) has_usual_name: bool,
}

/// Sorts the submissions by student, for a run that grades only crates.
pub(super) fn students(
    options: &GradeOptions,
    usual: &str,
) -> Result<Submissions<'static>, Failure> {
    let is_single = options.is_single || options.submissions.join(MAIN).exists();
    let mut all = students::find(options, is_single)?;
    let is_single = all.is_single;
    // A hidden folder without a crate belongs to an editor or the like.
    all.students
        .retain(|it| is_single || !names::is_hidden(&it.id) || !find(it, usual).is_empty());
    for student in &mut all.students {
        student
            .obstacles
            .extend(obstacle(&student.entries, usual).or(all.problems.first().cloned()));
        let is_last = |it: &Found| student.attempt_of(&it.folder) == student.last_attempt;
        if !find(student, usual).iter().any(is_last) {
            student.doubt_last_attempt();
        }
    }
    results::prepare(&mut all, options)?;
    if all.students.is_empty() {
        return Err(Failure::Failed(format!(
            "{} must contain a crate, or a folder for each student",
            options.submissions.display()
        )));
    }
    Ok(all)
}

/// The student's versions of the crate that is due.
pub(super) fn find(student: &Student<'_>, usual: &str) -> Vec<Found> {
    let mut found = find_all(student, usual);
    found.retain(|it| is_bank(&it.folder) == (usual == BANK));
    // The folder `mine` also has the crates of other chapters.
    if found.iter().any(|it| it.has_usual_name) {
        found.retain(|it| it.has_usual_name || !is_of_a_chapter(&it.folder));
    }
    found
}

fn find_all(student: &Student<'_>, usual: &str) -> Vec<Found> {
    let mut found = Vec::new();
    for top in student.entries.iter().filter(|it| it.is_folder) {
        for folder in walk(top).filter(|it| it.file_type().is_dir()) {
            if folder.path().join(MAIN).is_file()
                && let Ok(relative) = folder.path().strip_prefix(&top.path)
            {
                found.push(Found {
                    main: relative.join(MAIN),
                    has_usual_name: relative.file_name() == Path::new(usual).file_name(),
                    folder: folder.into_path(),
                });
            }
        }
    }
    found
}

/// Whether this folder is a crate of the project "Your own bank".
pub(super) fn is_bank(folder: &Path) -> bool {
    folder.join(MAIN).is_file()
        && (folder.ends_with(crate::bank::NAME) || !is_of_a_chapter(folder) && takes_orders(folder))
}

/// Students may move the parser, but the specification fixes the words of an answer.
fn takes_orders(folder: &Path) -> bool {
    let has_words =
        |code: String| code.contains("OrderCommand") || code.contains("balance too large");
    Crate::read(folder).is_ok_and(|it| has_words(it.code()))
}

/// The note on a bank that [`find`] has skipped, because it is in a chapter's folder.
pub(super) fn misplaced_bank(student: &Student<'_>) -> Option<String> {
    let mut all = find_all(student, BANK).into_iter();
    let main = all
        .find(|it| !is_bank(&it.folder) && takes_orders(&it.folder))?
        .main;
    Some(format!(
        "{} looks like a bank. If it is, move its crate to {BANK}",
        main.display()
    ))
}

/// The crates with the usual name or, if there are none, all of them.
fn preferred(crates: &[Found]) -> impl Iterator<Item = &Found> {
    let has_usual = crates.iter().any(|it| it.has_usual_name);
    crates
        .iter()
        .filter(move |it| it.has_usual_name == has_usual)
}

/// The note that these crates may be the work of several students.
pub(super) fn crowd(student: &Student<'_>, crates: &[Found]) -> Option<String> {
    let files: Vec<_> = preferred(crates).map(|it| &*it.main).collect();
    versions::crowd(&files).filter(|_| !student.is_one_person)
}

/// Removes the copies of `ours` that are beside the student's own work, and returns notes on them.
pub(super) fn remove_spare_copies(crates: &mut Vec<Found>, ours: &Crate) -> Vec<String> {
    let is_ours = |it: &Found| Crate::read(&it.folder).is_ok_and(|it| it.is_copy_of(ours));
    let has_own = preferred(crates).any(|it| !is_ours(it) && !versions::is_discarded(&it.main));
    let spare = crates.extract_if(.., |it| has_own && is_ours(it));
    spare.map(|it| versions::not_counted(&it.main)).collect()
}

/// The note on an upload that may hold a program, although it is not a crate.
fn obstacle(sent: &[Entry], usual: &str) -> Option<String> {
    sent.iter().flat_map(walk).find_map(|file| {
        let name = file.file_name().to_string_lossy();
        if file.file_type().is_file() && names::is_packed(file.path()) {
            return Some(format!("{name} {}", names::PACKED));
        }
        // A student without a bank may still hand in other crates, and the exercises.
        let mut above = file.path().ancestors().take(file.depth() + 1);
        let is_other_work = |it: &Path| it.join(MAIN).is_file() || it.ends_with(FOLDER);
        if usual == BANK && above.any(is_other_work) {
            return None;
        }
        let is_candidate = name.to_lowercase().contains(".rs")
            || names::is_typed_in(&name)
            || file.path_is_symlink();
        is_candidate.then(|| format!("found {name}, but no {MAIN}"))
    })
}

/// A student's own files and folders in an upload.
pub(super) fn walk(top: &Entry) -> impl Iterator<Item = DirEntry> + use<> {
    walk_without(top, |it| {
        it.ends_with(FOLDER) && it.with_file_name("chapters").is_dir() || is_of_book(it)
    })
}

/// A copy of the whole repository also contains the book's programs.
pub(super) fn is_of_book(path: &Path) -> bool {
    search::OF_THE_BOOK.iter().any(|it| path.ends_with(it))
        && path.with_file_name("chapters").is_dir()
}

pub(super) fn walk_without(
    top: &Entry,
    is_skipped: fn(&Path) -> bool,
) -> impl Iterator<Item = DirEntry> + use<> {
    let is_searched = move |entry: &DirEntry| {
        let name = entry.file_name().to_string_lossy();
        let is_litter = names::is_litter(&name, entry.file_type().is_dir());
        entry.depth() == 0
            || !is_skipped(entry.path()) && !is_litter && !search::SKIPPED.contains(&&*name)
    };
    let walk = WalkDir::new(&top.path).sort_by_file_name().into_iter();
    walk.filter_entry(is_searched).flatten()
}
