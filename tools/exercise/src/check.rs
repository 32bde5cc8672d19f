//! Checks a student's answers: shows which claims hold, why the first failing claim fails, and what
//! to do next. `watch` repeats this whenever a file is saved.
//!
//! The rule: the output always ends with the next step.

use std::fs;
use std::path::{Path, PathBuf};
use std::time::Duration;

use catalogue::{Chapter, Task};

use crate::bank;
use crate::claims::{self, LIMIT, Outcome, Tried};
use crate::compile::{self, Compiled, Place};
use crate::copy;
use crate::failure::Failure;
use crate::process;
use crate::progress::{Progress, Status};
use crate::say;
use crate::stubs;
use crate::text;
use crate::words::indented;

/// The interval at which `watch` reads the files. It polls because file notifications do not work
/// in every container or on every network disk. With so few files, polling is cheap.
const POLL_INTERVAL: Duration = Duration::from_millis(200);

/// The repository with its exercises, as a student sees it.
pub(crate) struct Workspace {
    pub(crate) root: PathBuf,
    pub(crate) chapters: Vec<Chapter>,
    /// The stages of the course "Write Raft yourself".
    pub(crate) course: Vec<Task>,
    pub(crate) progress: Progress,
}

impl Workspace {
    pub(crate) fn open(root: &Path) -> Result<Self, Failure> {
        Ok(Workspace {
            chapters: catalogue::read(root)?,
            course: catalogue::read_course(root)?,
            progress: Progress::of(root),
            root: root.to_owned(),
        })
    }

    /// Lists all chapters and their tasks, with the student's progress on each task.
    pub(crate) fn list(&self) -> Result<(), Failure> {
        let (mut done, mut all) = (0, 0);
        let chapters = self.chapters.iter().map(|chapter| {
            let title = format!("{} ({})", chapter.title, chapter.page.display());
            (title, chapter.tasks_by_level().collect::<Vec<_>>())
        });
        let course = self.course.first().map(|first| {
            let title = format!("Write Raft yourself ({})", first.page.display());
            (title, self.course.iter().collect())
        });
        for (title, tasks) in chapters.chain(course) {
            say!("{title}");
            for task in tasks {
                let status = self.progress.status(task)?;
                let hints = match self.progress.hints(&task.key())? {
                    0 => String::new(),
                    given => format!(", {given} of {} hints used", task.about.hints.len()),
                };
                let about = &task.about;
                say!(
                    "  {}  {:8}  {:7}  {:3} min  {} ({}{hints})",
                    task.id(),
                    about.level,
                    about.kind,
                    about.minutes,
                    about.title,
                    status.words()
                );
                done += usize::from(status == Status::Done);
                all += 1;
            }
        }
        if self.root.join(bank::PAGE).is_file() {
            bank::list();
        }
        say!("\n{done} of {all} done. A chapter's tasks are listed from easy to hard.");
        let tasks = self.chapters.iter().flat_map(Chapter::tasks_by_level);
        match self.next(tasks.chain(&self.course))? {
            Some(task) => say!("Next: cargo exercise check {}", task.id()),
            None => say!("You have solved them all."),
        }
        Ok(())
    }

    /// The first of these tasks that is not done.
    pub(crate) fn next<'a>(
        &self,
        tasks: impl IntoIterator<Item = &'a Task>,
    ) -> Result<Option<&'a Task>, Failure> {
        for task in tasks {
            if self.progress.status(task)? != Status::Done {
                return Ok(Some(task));
            }
        }
        Ok(None)
    }

    /// Checks these tasks. Returns whether all of them are done.
    pub(crate) fn check(&self, tasks: &[&Task]) -> Result<bool, Failure> {
        let mut begun = Vec::new();
        for task in tasks {
            match self.progress.status(task)? {
                Status::NotBegun => {}
                _ => begun.push(*task),
            }
        }
        if !begun.is_empty() {
            self.refuse_other_encodings(&begun)?;
            // Read the answers before compiling. Otherwise, a change saved during compilation could
            // be marked as done without being checked.
            let answers = begun.iter().map(|task| self.answer(task));
            let answers = answers.collect::<Result<Vec<_>, _>>()?;
            let place = Place {
                root: &self.root,
                copy: None,
                selects_all_packages: false,
            };
            let compiled = compile::compile(place, &begun)?;
            if !compiled.is_success {
                self.say_errors(tasks, &compiled);
                return Ok(false);
            }
            for (task, answer) in begun.iter().zip(answers) {
                let program = compiled.program(task).ok_or_else(|| {
                    Failure::Failed(format!("cargo built no test program for {}", task.id()))
                })?;
                let tried = claims::try_all(task, program)?;
                say!("{}\n", task.heading());
                say_claims(&tried, LIMIT);
                if tried.iter().all(|(_, outcome)| *outcome == Outcome::Holds) {
                    self.progress.mark_done(task, &answer)?;
                } else if tried.iter().any(|(_, outcome)| *outcome == Outcome::Holds) {
                    let results = tried.iter().map(|(claim, outcome)| (*claim, outcome));
                    if stubs::do_as_well(&stubs::read(&self.root, task)?, results) {
                        let note = format!("No points yet. {}", stubs::EXPLANATION);
                        say!("{}\n", indented(&note, 0));
                    }
                }
            }
        }
        self.say_next(tasks)
    }

    pub(crate) fn answer(&self, task: &Task) -> Result<String, Failure> {
        let file = self.root.join(task.file());
        if !file.exists() {
            return Err(Failure::Failed(format!(
                "{} is missing. `cargo exercise reset {}` restores the starter",
                task.file().display(),
                task.id()
            )));
        }
        Ok(text::read(&file)?)
    }

    /// Returns an error if a file is not UTF-8. The compiler's own error would not name the file.
    /// All files of a chapter are checked, because they are compiled together.
    fn refuse_other_encodings(&self, tasks: &[&Task]) -> Result<(), Failure> {
        let all = self.chapters.iter().flat_map(|chapter| &chapter.tasks);
        let is_compiled = |it: &&Task| tasks.iter().any(|task| task.package == it.package);
        for task in all.filter(is_compiled) {
            self.answer(task)?;
            if !text::is_utf8(&copy::read_bytes(&self.root.join(task.file()))?) {
                return Err(Failure::Failed(format!(
                    "{} is saved as UTF-16, which the Rust compiler cannot read. Save the file as UTF-8",
                    task.file().display()
                )));
            }
        }
        Ok(())
    }

    fn say_next(&self, tasks: &[&Task]) -> Result<bool, Failure> {
        if let Some(task) = self.next(tasks.iter().copied())? {
            match self.progress.status(task)? {
                Status::NotBegun => self.say_invitation(task)?,
                _ => say!(
                    "Next: edit {},\n\
                     then run `cargo exercise check {}` again.\n\
                     Stuck? Run `cargo exercise hint {1}`.",
                    task.file().display(),
                    task.id()
                ),
            }
            return Ok(false);
        }
        for task in tasks {
            say!("Done: {}", task.heading());
        }
        say!(
            "Compare yours with the book's solution: cargo exercise solution {}",
            tasks[0].id()
        );
        // Suggest the first unfinished task after the ones that were checked. If there is none,
        // suggest an earlier unfinished task.
        let all = || self.chapters.iter().flat_map(Chapter::tasks_by_level);
        let is_earlier = |task: &&Task| tasks.iter().all(|done| done.id() != task.id());
        match self.next(all().skip_while(is_earlier).chain(all()))? {
            Some(task) => say!("Next: cargo exercise check {}", task.id()),
            None => say!("You have solved all exercises."),
        }
        Ok(true)
    }

    fn say_errors(&self, tasks: &[&Task], compiled: &Compiled) {
        for error in compiled.errors() {
            say!("{}", error.rendered.trim_end());
            say!("");
        }
        let files: Vec<_> = compiled.errors().flat_map(|error| &error.files).collect();
        let is_hit = |task: &&Task| files.iter().any(|file| **file == task.file());
        if let Some(task) = tasks.iter().find(|task| is_hit(task)) {
            say!(
                "{} does not compile yet.\n\
                 Fix the errors above, starting with the first.\n\
                 Then run `cargo exercise check {}` again.",
                task.file().display(),
                task.id()
            );
            return;
        }
        let all = self.chapters.iter().flat_map(|chapter| &chapter.tasks);
        if let Some(other) = all.into_iter().find(is_hit) {
            say!(
                "{} does not compile.\n\
                 It belongs to task {}, but all tasks of a chapter are compiled together.\n\
                 Fix it, or restore its starter: `cargo exercise reset {1}` keeps a copy of yours.",
                other.file().display(),
                other.id()
            );
            return;
        }
        let of_tests = tasks
            .iter()
            .find(|task| files.iter().any(|file| **file == task.tests()));
        match of_tests {
            Some(task) => say!(
                "The tests need names or types that {} no longer has.\nKeep the original names and \
                 types. `cargo exercise reset {}` restores the starter,\nand keeps a copy of \
                 yours.",
                task.file().display(),
                task.id()
            ),
            None => {
                say!("The errors are not in your answers. Undo your changes to other files.");
            }
        }
    }

    /// Explains how to start a task.
    fn say_invitation(&self, task: &Task) -> Result<(), Failure> {
        let id = task.id();
        let page = text::read(&self.root.join(&task.page))?;
        let section = task.section(&page).unwrap_or(&task.about.section);
        say!("{}\n", task.heading());
        say!("You have not started this task yet.\n");
        say!("  1. Read \"{section}\" in chapter {:02}.", task.chapter);
        say!("     `cargo book` opens the book in your browser.");
        say!("  2. Open {}", task.file().display());
        say!("     and replace each `todo!` with your answer.");
        say!("  3. Run  cargo exercise check {id}\n");
        say!("The task:\n\n{}\n", indented(&task.about.asks, 2));
        say!("Not sure how to start? Run `cargo exercise hint {id}`.");
        Ok(())
    }

    /// Calls `check`, and calls it again whenever the state of the files changes, until Ctrl-C.
    pub(crate) fn watch<State: PartialEq>(
        files: impl Fn() -> State,
        check: impl Fn() -> Result<bool, Failure>,
    ) -> Result<(), Failure> {
        loop {
            let seen = files();
            match check() {
                Err(Failure::Failed(why)) => say!("error: {why}"),
                other => drop(other?),
            }
            say!("\nWatching. Save a file to check it again, or press Ctrl-C to stop.");
            while files() == seen {
                process::pause(POLL_INTERVAL)?;
            }
            say!("\n{}\n", "=".repeat(40));
        }
    }
}

/// The content of each file, or `None` if it cannot be read. A file can be missing for a moment
/// while an editor replaces it.
pub(crate) fn contents(files: &[PathBuf]) -> Vec<Option<Vec<u8>>> {
    files.iter().map(|file| fs::read(file).ok()).collect()
}

/// Prints each claim with its outcome. Only one failure is explained, because the others often have
/// the same cause: the one that has kept a claim from being judged, or else the first.
pub(crate) fn say_claims(tried: &[Tried<'_>], limit: Duration) {
    let mut outcomes = tried.iter().map(|it| &it.1);
    let obstacle = outcomes.clone().find_map(|it| match it {
        Outcome::NotJudged { why, printed } => Some((why, printed)),
        _ => None,
    });
    let cause = obstacle.and_then(|(obstacle, _)| {
        outcomes.position(
            |it| matches!(it, Outcome::Fails { why, .. } if section(why) == section(obstacle)),
        )
    });
    let mut is_explained = false;
    // Whether the output ends with an empty line.
    let mut is_apart = false;
    for (place, (claim, outcome)) in tried.iter().enumerate() {
        let mut says = claim.says.clone();
        let (mark, why) = match outcome {
            Outcome::Holds => ("holds", None),
            Outcome::Open(what) => ("todo ", Some(format!("not implemented yet: {what}"))),
            Outcome::Fails { why, printed } => ("FAILS", Some(with_output(why, printed))),
            Outcome::NotJudged { .. } => {
                says += " (not judged)";
                ("  ?  ", None)
            }
            Outcome::TooLong => {
                let seconds = limit.as_secs();
                let why = format!("Stopped after {seconds} seconds. Is there an endless loop?");
                ("FAILS", Some(why))
            }
            Outcome::Died(why) => ("FAILS", Some(why.clone())),
            Outcome::NotTried => ("  ?  ", None),
            Outcome::NotGraded(why) => ("  ?  ", Some(why.clone())),
        };
        say!("  {mark}  {}", indented(&says, 9).trim_start());
        is_apart = false;
        if let Some(why) = why.filter(|_| !is_explained && cause.is_none_or(|it| it == place)) {
            say_explanation(&why);
            is_explained = true;
            is_apart = true;
        }
    }
    if !is_apart {
        say!("");
    }
    if cause.is_some() {
        say!("The claims with ? can be judged once you have fixed the failure above.\n");
    } else if let Some((why, printed)) = obstacle {
        say!("The claims with ? can be judged once you have fixed this:");
        say_explanation(&with_output(why, printed));
    }
}

/// The line that names a section of the book. Unlike the rest of the explanation, it is the same
/// in every scenario that one mistake stops.
fn section(why: &str) -> Option<&str> {
    why.lines().find(|line| line.starts_with("See "))
}

fn with_output(why: &str, printed: &str) -> String {
    match printed {
        "" => why.to_owned(),
        _ => format!("{why}\n\nYour code printed:\n{printed}"),
    }
}

fn say_explanation(why: &str) {
    say!("");
    for line in why.trim_end().lines() {
        // Wrapping would move the bars of a time line.
        if line.contains("-|") {
            say!("         {line}");
        } else {
            say!("{}", indented(line, 9));
        }
    }
    say!("");
}
