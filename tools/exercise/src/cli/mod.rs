//! The command line of `cargo exercise`, and that of `raft-grader`, which is a part of it.

mod help;
mod parse;
mod run;

use std::path::PathBuf;
use std::process::ExitCode;
use std::time::Duration;

use catalogue::COURSE;
use parse::parse;
use run::run;
use start::Chapter;

use crate::bank::Milestone;
use crate::course::{self, Language, Tool};
use crate::failure::Failure;
use crate::grade::GradeOptions;
use crate::sample;

#[derive(Clone, Debug, PartialEq, Eq)]
enum Command {
    Version,
    New(String, PathBuf),
    FirstHints(String, usize),
    Help,
    List,
    Check(String),
    Watch(String),
    Hint(String),
    Solution(String),
    Reset(String),
    Verify(Vec<String>),
    Grade(PathBuf, Vec<String>),
    Test(Chapter, Option<PathBuf>),
    TestBank(Vec<Milestone>, Option<PathBuf>),
    HintBank(Milestone),
    GradeCrates(PathBuf, Chapter),
    Offline(PathBuf),
}

impl Command {
    /// Whether this asks for the hints or the solution of a stage.
    fn takes_language(&self) -> bool {
        matches!(self, Self::Hint(task) | Self::FirstHints(task, _) | Self::Solution(task)
            if task.starts_with(COURSE))
    }
}

#[derive(Clone, Debug, Default)]
struct Options {
    language: Option<&'static Language>,
    is_sure: bool,
    is_diff: bool,
    limit: Option<Duration>,
    grade: GradeOptions,
    root: Option<PathBuf>,
    course: course::Options,
    sample: sample::Options,
}

impl Options {
    fn chosen_language(&self) -> Result<Option<&'static Language>, Failure> {
        self.language
            .map_or_else(Language::of_current_folder, |it| Ok(Some(it)))
    }

    fn for_grading(&self, submissions: PathBuf) -> GradeOptions {
        GradeOptions {
            run: self.course.run.clone(),
            limit: self.limit.unwrap_or(GRADING_LIMIT),
            secret: self.course.secret.clone(),
            seeds: self.course.seeds,
            submissions,
            ..self.grade.clone()
        }
    }
}

/// The default time limit for a task when grading. The slowest solution takes a fraction of a
/// second on an idle machine.
const GRADING_LIMIT: Duration = Duration::from_secs(10);

/// Runs `cargo exercise`. The help text explains the exit codes.
pub fn main() -> ExitCode {
    main_of(Tool::Cargo)
}

/// Runs the commands of `raft-grader`, which must be the current executable.
pub fn standalone() -> ExitCode {
    main_of(Tool::Standalone)
}

fn main_of(tool: Tool) -> ExitCode {
    let parsed = parse(tool, lexopt::Parser::from_env());
    match parsed.and_then(|(command, options)| run(tool, command, &options)) {
        Ok(()) => ExitCode::SUCCESS,
        Err(failure) => {
            if let Some(words) = failure.words() {
                eprintln!("{words}");
            }
            failure.exit_code()
        }
    }
}
