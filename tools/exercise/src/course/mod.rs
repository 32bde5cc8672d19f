//! The course "Write Raft yourself": one file that grows through six stages.
//!
//! The crate `course-grader` judges an engine. This module compiles the two together, and runs
//! the result.
//!
//! | module | purpose |
//! |---|---|
//! | `build` | compiles an engine with the grader, and runs it within limits |
//! | `program` | checks an engine in any other language |
//! | `languages` | the starters for Python and Go |
//! | `solutions` | their solutions to each stage |
//! | `wording` | puts tasks and hints into those languages |
//! | `verify` | tests the solutions, and the grader itself |

mod build;
mod languages;
mod program;
mod solutions;
mod verify;
mod wording;

use std::fs;
use std::path::{Path, PathBuf};

pub(crate) use build::{Built, Check, Grader, Profile, Scored, Trial, Verdict};
pub(crate) use languages::{LANGUAGES, Language, write_starter};
pub(crate) use program::{Program, SOURCES, Tool, quoted};
pub(crate) use verify::verify;
pub(crate) use wording::translated;

use catalogue::Task;

use crate::check::Workspace;
use crate::failure::Failure;
use crate::progress::Status;
use crate::words::{columns, indented};
use crate::{copy, say, text};

/// Where the picture of a run is written, below the root of the repository.
const PICTURE: &str = "target/raft/run.svg";
/// From this many seeds on, optimising takes less time than it saves.
const MANY_SEEDS: u64 = 2_000;
const MAX_SEEDS: u64 = 10_000_000;

/// The stages of the course as they were when this program was compiled.
pub(crate) fn built_in_course() -> Vec<Task> {
    let files = [
        course_file!("stages/1/task.toml"),
        course_file!("stages/2/task.toml"),
        course_file!("stages/3/task.toml"),
        course_file!("stages/4/task.toml"),
        course_file!("stages/5/task.toml"),
        course_file!("stages/6/task.toml"),
    ];
    let stage = |(number, text)| catalogue::stage(number, text).expect("a valid task.toml");
    (1..).zip(files).map(stage).collect()
}

/// The options of `check` for a stage. The help text explains them.
#[derive(Clone, Debug, Default, PartialEq, Eq)]
pub(crate) struct Options {
    pub(crate) seed: Option<u64>,
    pub(crate) scenario: Option<String>,
    pub(crate) seeds: Option<u64>,
    pub(crate) secret: Option<String>,
    pub(crate) file: Option<PathBuf>,
    pub(crate) run: Option<String>,
    pub(crate) is_full: bool,
    pub(crate) is_trace: bool,
}

impl Options {
    pub(crate) fn validate(&self) -> Result<(), String> {
        let choices = [
            self.seed.is_some(),
            self.scenario.is_some(),
            self.seeds.is_some() || self.secret.is_some(),
        ];
        if choices.iter().filter(|is_given| **is_given).count() > 1 {
            return Err("give only one of --seed, --scenario, and --seeds or --secret".to_owned());
        }
        if self.run.is_some() && self.file.is_some() {
            return Err("give only one of --run and --file".to_owned());
        }
        if self
            .run
            .as_ref()
            .is_some_and(|it| it.trim().is_empty() || it.contains('\n'))
        {
            return Err(
                "--run takes a command of one line, such as \"python3 raft.py\"".to_owned(),
            );
        }
        if self.is_full && !self.is_single() {
            return Err("--full needs --seed or --scenario".to_owned());
        }
        if self
            .seeds
            .is_some_and(|seeds| !(1..=MAX_SEEDS).contains(&seeds))
        {
            return Err(format!("--seeds takes a number from 1 to {MAX_SEEDS}"));
        }
        if self.secret.as_ref().is_some_and(String::is_empty) {
            return Err("--secret must not be empty".to_owned());
        }
        Ok(())
    }

    fn is_single(&self) -> bool {
        self.seed.is_some() || self.scenario.is_some()
    }

    fn arguments(&self, picture: &Path) -> Vec<String> {
        let values = [
            ("--seed", self.seed.map(|it| it.to_string())),
            ("--scenario", self.scenario.clone()),
            ("--seeds", self.seeds.map(|it| it.to_string())),
            (
                "--replay-with",
                self.file
                    .as_ref()
                    .map(|it| format!("--file {}", program::quoted(&it.to_string_lossy()))),
            ),
            ("--svg", Some(picture.display().to_string())),
            ("--columns", Some(columns().to_string())),
        ];
        let values = values
            .into_iter()
            .filter_map(|(name, value)| Some(format!("{name}={}", value?)));
        let flags = [("--full", self.is_full), ("--trace", self.is_trace)];
        values
            .chain(
                flags
                    .into_iter()
                    .filter(|it| it.1)
                    .map(|it| it.0.to_owned()),
            )
            .collect()
    }
}

/// Checks the first of `stages` that is not done, or else the last. Returns whether it passes.
pub(crate) fn check(
    workspace: &Workspace,
    stages: &[&Task],
    options: &Options,
) -> Result<bool, Failure> {
    let Some(stage) = workspace
        .next(stages.iter().copied())?
        .or(stages.last().copied())
    else {
        return Ok(true);
    };
    // Read the answer before compiling. Otherwise, a change saved during compilation could be
    // marked as done without being checked.
    let (file, answer) = match &options.file {
        Some(file) => (file.clone(), None),
        None => (stage.file(), Some(workspace.answer(stage)?)),
    };
    let path = if options.file.is_some() {
        file.clone()
    } else {
        workspace.root.join(&file)
    };
    let path = fs::canonicalize(path).map_err(|error| Failure::file("open", &file, &error))?;
    if !text::is_utf8(&copy::read_bytes(&path)?) {
        return Err(Failure::Failed(format!(
            "{} is not saved as UTF-8, which the Rust compiler needs",
            file.display()
        )));
    }
    let profile = if options.seeds >= Some(MANY_SEEDS) {
        Profile::Optimised
    } else {
        Profile::Quick
    };
    let (id, file) = (stage.id(), file.display());
    let engine = match Grader::build(&workspace.root, profile)?.compile(&path)? {
        Built::Ready(engine) => engine,
        Built::Broken(errors) => {
            say!(
                "{errors}\n\n{file} does not compile yet.\nFix the errors above, starting with \
                 the first."
            );
            say!("The file must define `pub struct Raft`, and implement `Node` for it.");
            return Ok(false);
        }
    };
    let (report, passes) = engine.report(
        stage,
        &options.arguments(Path::new(PICTURE)),
        options.secret.as_deref().unwrap_or_default(),
    )?;
    if options.is_trace {
        say!("{}", report.trim_end());
        return Ok(passes);
    }
    say!("{}\n\n{}", stage.heading(), report.trim_end());
    // Only the usual check of the student's own file counts as progress.
    match answer.filter(|_| !options.is_single() && options.seeds.is_none()) {
        Some(answer) if passes => {
            workspace.progress.mark_done(stage, &answer)?;
            say_done(workspace, stage);
        }
        Some(_) if workspace.progress.status(stage)? == Status::NotBegun => {
            say!(
                "\nThe task:\n\n{}\n",
                indented(&translated(&stage.about.asks, None), 2)
            );
            say!("  1. Read {}", stage.page.display());
            say!("     `cargo book` opens the book in your browser.");
            say!("  2. Edit {file}");
            say!("  3. Run  cargo exercise check {id}\n");
            say!("Not sure how to start? Run `cargo exercise hint {id}`.");
        }
        Some(_) => say!(
            "\nNext: edit {file},\nthen run `cargo exercise check {id}` again.\nStuck? Run `cargo \
             exercise hint {id}`."
        ),
        None if passes && !options.is_single() => say!("\n{file} passes {id}."),
        None => {}
    }
    Ok(passes)
}

fn say_done(workspace: &Workspace, stage: &Task) {
    say!("\nDone: {}", stage.heading());
    say!(
        "Compare yours with the book's solution: cargo exercise solution {}",
        stage.id()
    );
    match workspace
        .course
        .iter()
        .find(|it| it.about.number > stage.about.number)
    {
        Some(next) => say!(
            "Next: read {}, and run `cargo exercise check {}`.",
            next.page.display(),
            next.id()
        ),
        None => say!("You have written Raft. Run it as three real processes: cargo run -p my-raft"),
    }
}
