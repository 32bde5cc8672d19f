//! Grades the programs that students wrote while following a chapter: `grade DIR 05.program`.

use std::path::{Path, PathBuf};
use std::time::Duration;

use start::Chapter;
use walkdir::{DirEntry, WalkDir};

use super::handed_in::{self, Entry, Student};
use super::scores::{self, ClaimScore, Score, State, TaskScore};
use super::witness::Trial;
use super::{GradeOptions, names, search};
use crate::catalogue::Claim;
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
    let all = handed_in::read_files(&options.submissions, is_single)?;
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
    super::grade_class(&all, options, |_| 1, |it| class.grade(it))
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
        let crates = find(&student.entries, self.chapter);
        if let Some((folder, relative)) = crates.first() {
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
        } else if let Some(archive) = find_archive(&student.entries) {
            task.leave_open(&format!(
                "{archive} is an archive. Unpack it and grade again"
            ));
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

/// The name of an archive among a student's uploads that has not been unpacked.
fn find_archive(sent: &[Entry]) -> Option<String> {
    let mut files = sent
        .iter()
        .flat_map(|it| WalkDir::new(&it.path).max_depth(2))
        .flatten();
    files.find_map(|file| {
        let name = file.file_name().to_string_lossy();
        (names::archive(&name).is_some() && !names::is_unpacked(file.path()))
            .then(|| name.into_owned())
    })
}

/// Finds a student's crates: the folder of each, and its path inside the submission. Those with the
/// name that the chapter uses come first, and then the least deeply nested.
fn find(sent: &[Entry], chapter: Chapter) -> Vec<(PathBuf, PathBuf)> {
    let is_searched = |entry: &DirEntry| {
        let name = entry.file_name().to_string_lossy();
        // A copy of the whole repository also contains the book's programs.
        let is_book = name != "mine" && entry.path().with_file_name("chapters").is_dir();
        let is_skipped = is_book || names::is_litter(&name) || search::SKIPPED.contains(&&*name);
        entry.file_type().is_dir() && (entry.depth() == 0 || !is_skipped)
    };
    let mut found = Vec::new();
    for top in sent.iter().filter(|it| it.is_folder) {
        let walk = WalkDir::new(&top.path).sort_by_file_name().into_iter();
        for folder in walk.filter_entry(is_searched).flatten() {
            if folder.path().join(MAIN).is_file()
                && let Ok(relative) = folder.path().strip_prefix(&top.path)
            {
                found.push((folder.path().to_owned(), relative.to_owned()));
            }
        }
    }
    let usual = Path::new(chapter.crate_folder()).file_name();
    found.sort_by_key(|(_, it)| (it.file_name() != usual, it.components().count()));
    found
}
