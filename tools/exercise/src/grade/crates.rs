//! Grades the programs that students wrote while following a chapter: `grade DIR 05.program`.

use std::cmp::Reverse;
use std::path::{Path, PathBuf};
use std::time::Duration;

use catalogue::{Claim, FOLDER};
use start::Chapter;
use walkdir::{DirEntry, WalkDir};

use super::handed_in::{Entry, Student};
use super::scores::{self, ClaimScore, Score, State, TaskScore};
use super::witness::Trial;
use super::{GradeOptions, names, results, search, students, versions};
use crate::claims::Outcome;
use crate::compile;
use crate::failure::Failure;
use crate::lesson::{Built, Crate, LIMIT_FACTOR, MAIN, Runner, Tests};

/// The time limit for compiling a crate, with the dependencies that the student has added.
const COMPILING: Duration = Duration::from_secs(600);
/// A test that fails after this time may have missed a deadline because the machine was busy.
const SLOW: Duration = Duration::from_secs(2);

/// Grades each student's crate. Returns whether all could be graded.
pub(crate) fn grade(
    root: &Path,
    chapter: Chapter,
    options: &GradeOptions,
) -> Result<bool, Failure> {
    let is_single = options.is_single || options.submissions.join(MAIN).exists();
    let mut all = students::find(options, is_single)?;
    // A hidden folder without a crate belongs to an editor or the like.
    all.students
        .retain(|it| is_single || !names::is_hidden(&it.id) || !find(it, chapter).is_empty());
    for student in &mut all.students {
        student
            .obstacles
            .extend(obstacle(&student.entries).or(all.problems.first().cloned()));
        let best = find(student, chapter).into_iter().next();
        if best.is_none_or(|it| student.attempt_of(&it.0) != student.last_attempt) {
            student.doubt_last_attempt();
        }
    }
    results::prepare(&mut all, options)?;
    if all.students.is_empty() {
        return Err(Failure::Failed(format!(
            "{} must contain a crate, or a folder for each student. Unpack archives first",
            options.submissions.display()
        )));
    }
    eprintln!("Checking the book's own program on this machine.");
    let mut runner = Runner::open(root, chapter, compile::WAIT)?;
    let claims = runner.claims(&build_book(&runner)?)?;
    runner.patience.limit = Some(COMPILING);
    runner.patience.remark = None;
    let class = Class {
        runner,
        chapter,
        claims,
        options,
    };
    class.check_machine()?;
    super::grade_class(&all, options, |_| 1, |it, _| class.grade(it))
}

fn build_book(runner: &Runner<'_>) -> Result<Tests, Failure> {
    match runner.build(&runner.book)? {
        Built::Ready(tests) => Ok(tests),
        Built::Broken { summary, errors } => Err(Failure::Failed(format!(
            "the book's own program {summary}:\n{errors}"
        ))),
    }
}

struct Class<'a> {
    runner: Runner<'a>,
    chapter: Chapter,
    claims: Vec<Claim>,
    options: &'a GradeOptions,
}

impl Class<'_> {
    fn limit(&self) -> Duration {
        self.options.limit * LIMIT_FACTOR
    }

    /// Fails unless the book's program passes now, in half of the time that a student gets.
    fn check_machine(&self) -> Result<(), Failure> {
        let tests = build_book(&self.runner)?;
        let trials = self
            .runner
            .try_all(&tests, &self.claims, self.limit() / 2)?;
        match trials.iter().find_map(|it| scores::reason(&it.outcome)) {
            None => Ok(()),
            Some(why) => Err(Failure::Failed(format!(
                "the book's own program fails on this machine. Grade again when it is idle, or \
                 with a higher --limit.\n{why}"
            ))),
        }
    }

    fn grade(&self, student: &Student<'_>) -> Result<Score, Failure> {
        let mut task = TaskScore {
            task: format!("{}.program", self.chapter),
            title: format!("The program of chapter {}", self.chapter),
            state: State::Missing,
            file: None,
            // Students type the book's program, so being the same says nothing.
            is_the_solution: false,
            held: 0,
            claims: self.claims.iter().map(ClaimScore::untried).collect(),
            why: None,
        };
        let mut notes = Vec::new();
        let crates = find(student, self.chapter);
        let best = crates.iter().filter(|it| {
            rank(student, it, self.chapter) == rank(student, &crates[0], self.chapter)
        });
        let mains: Vec<_> = best.map(|it| it.0.join(MAIN)).collect();
        let mains: Vec<_> = mains.iter().map(PathBuf::as_path).collect();
        if let Some(crowd) = versions::crowd(&mains).filter(|_| !student.is_one_person) {
            task.leave_open(&crowd);
        } else if let Some((folder, relative)) = crates.first() {
            let file = task.file.insert(relative.join(MAIN)).display();
            if crates.len() > 1 {
                notes.push(format!(
                    "handed in {} crates; {file} was graded",
                    crates.len()
                ));
            }
            match self.judge(folder, &mut task, &mut notes) {
                Err(Failure::Failed(why)) => task.leave_open(&why),
                other => other?,
            }
            if task.held == 0 && crates.len() > 1 {
                task.leave_open(&notes[0]);
            }
        } else {
            notes.push(format!("found no {MAIN}"));
        }
        Ok(Score::new(student, vec![task], notes))
    }

    fn judge(
        &self,
        folder: &Path,
        task: &mut TaskScore,
        notes: &mut Vec<String>,
    ) -> Result<(), Failure> {
        match self.runner.build(&Crate::read(folder)?)? {
            Built::Broken { summary, errors } => {
                notes.push(format!("the crate {}", summary.replace('\n', " ")));
                task.why = Some(scores::shortened(&format!(
                    "The crate {summary}.\n{errors}"
                )));
                task.state = State::Broken;
            }
            Built::Ready(tests) => {
                let mut trials = self.runner.try_all(&tests, &self.claims, self.limit())?;
                let is_doubtful = |it: &Trial<'_>| {
                    !matches!(it.outcome, Outcome::Holds | Outcome::NotGraded(_)) && it.took > SLOW
                };
                if trials.iter().any(is_doubtful) {
                    match self.check_machine() {
                        Ok(()) => notes.push(
                            "a test failed slowly or timed out. It counts, because the book's \
                             program passed right afterwards"
                                .into(),
                        ),
                        Err(Failure::Failed(why)) => {
                            for trial in trials.iter_mut().filter(|it| is_doubtful(it)) {
                                trial.outcome = Outcome::NotGraded(why.clone());
                            }
                        }
                        Err(other) => return Err(other),
                    }
                }
                task.state = State::Tried;
                task.set_claims(trials.iter().map(|it| scores::judged(&[], it)).collect());
            }
        }
        Ok(())
    }
}

/// The note on an upload that may hold a program, although it is not a crate.
fn obstacle(sent: &[Entry]) -> Option<String> {
    sent.iter().flat_map(walk).find_map(|file| {
        let name = file.file_name().to_string_lossy();
        if names::archive(&name).is_some() && !names::is_unpacked(file.path()) {
            return Some(format!("{name} is an archive. Unpack it and grade again"));
        }
        let is_candidate = name.to_lowercase().contains(".rs")
            || names::is_typed_in(&name)
            || file.path_is_symlink();
        is_candidate.then(|| format!("found {name}, but no {MAIN}"))
    })
}

/// A student's own files and folders in an upload.
fn walk(top: &Entry) -> impl Iterator<Item = DirEntry> {
    let is_searched = |entry: &DirEntry| {
        let name = entry.file_name().to_string_lossy();
        // A copy of the whole repository also contains the book's programs.
        let is_book = (name == FOLDER || search::OF_THE_BOOK.contains(&&*name))
            && entry.path().with_file_name("chapters").is_dir();
        let is_litter = names::is_litter(&name, entry.file_type().is_dir());
        entry.depth() == 0 || !is_book && !is_litter && !search::SKIPPED.contains(&&*name)
    };
    let walk = WalkDir::new(&top.path).sort_by_file_name().into_iter();
    walk.filter_entry(is_searched).flatten()
}

/// Crates of the latest attempt come first, then those in no hidden folder, those with the name that
/// the chapter uses, and the least deeply nested.
fn rank<'a>(
    student: &'a Student<'_>,
    (folder, relative): &(PathBuf, PathBuf),
    chapter: Chapter,
) -> (Reverse<&'a str>, bool, bool, usize) {
    (
        Reverse(student.attempt_of(folder)),
        names::has_hidden_part(relative),
        relative.file_name() != Path::new(chapter.crate_folder()).file_name(),
        relative.components().count(),
    )
}

/// Finds a student's crates, the best first: the folder of each, and its path inside the submission.
fn find(student: &Student<'_>, chapter: Chapter) -> Vec<(PathBuf, PathBuf)> {
    let mut found = Vec::new();
    for top in student.entries.iter().filter(|it| it.is_folder) {
        for folder in walk(top).filter(|it| it.file_type().is_dir()) {
            if folder.path().join(MAIN).is_file()
                && let Ok(relative) = folder.path().strip_prefix(&top.path)
            {
                found.push((folder.path().to_owned(), relative.to_owned()));
            }
        }
    }
    found.sort_by_key(|it| rank(student, it, chapter));
    found
}
