//! Checks an engine in any language: the option `--run`.

use std::ffi::OsStr;
use std::path::{Path, PathBuf};
use std::process::Command;
use std::time::{Duration, SystemTime};
use std::{env, fmt, fs};

use catalogue::Task;
use walkdir::{DirEntry, WalkDir};

use super::build::{self, Check, Scored, Trial, with_seeds};
use super::{Language, Options, PICTURE, translated};
use crate::failure::Failure;
use crate::process::{Bounds, Patience};
use crate::timed::{self, Timed, UNBOUNDED};
use crate::words::indented;
use crate::{copy, sample, say};

/// The extensions that `watch` looks at. Watching all files would make an engine that writes a log
/// start its own next check.
pub(crate) const SOURCES: [&str; 28] = [
    "c", "cc", "clj", "cpp", "cs", "dart", "erl", "ex", "exs", "fs", "go", "h", "hpp", "hs",
    "java", "js", "kt", "lua", "mjs", "ml", "php", "py", "rb", "rs", "scala", "swift", "ts", "zig",
];
/// How many files and folders `watch` visits below each starting point.
const MAX_WATCHED: usize = 10_000;
/// How many of its last lines are shown of a program that does not start.
const MAX_ERROR_LINES: usize = 40;

/// The command that the user has typed.
#[derive(Clone, Copy, Debug, PartialEq, Eq)]
pub(crate) enum Tool {
    Cargo,
    Standalone,
}

impl Tool {
    /// The command as the user has typed it, because `raft-grader` may not be on the `PATH`.
    pub(crate) fn as_typed(self) -> String {
        self.command(self.typed_path())
    }

    /// The command in a form that also works after a `cd`.
    pub(super) fn in_any_folder(self) -> String {
        self.command(self.typed_path().and_then(|it| fs::canonicalize(it).ok()))
    }

    fn command(self, path: Option<PathBuf>) -> String {
        path.map_or_else(|| self.to_string(), |it| quoted(&it.to_string_lossy()))
    }

    /// Always `None` on Windows, whose shells have no common way to quote a program's path.
    fn typed_path(self) -> Option<PathBuf> {
        let path = PathBuf::from(env::args_os().next()?);
        (cfg!(unix) && self == Tool::Standalone && path.components().count() > 1).then_some(path)
    }
}

impl fmt::Display for Tool {
    fn fmt(&self, f: &mut fmt::Formatter<'_>) -> fmt::Result {
        f.write_str(match self {
            Tool::Cargo => "cargo exercise",
            Tool::Standalone => "raft-grader",
        })
    }
}

/// The command that starts an engine, with a grader that can run it.
#[derive(Clone)]
pub(crate) struct Program {
    command: String,
    tool: Tool,
    /// The executable `raft-grader`.
    grader: PathBuf,
    picture: PathBuf,
}

impl Program {
    /// Compiles `raft-grader` in the repository at `root`.
    pub(crate) fn in_repository(root: &Path, command: &str) -> Result<Self, Failure> {
        Ok(Program {
            command: command.to_owned(),
            tool: Tool::Cargo,
            grader: build::standalone_grader(root)?,
            picture: root.join(PICTURE),
        })
    }

    /// For use within `raft-grader`.
    pub(crate) fn standalone(command: &str) -> Result<Self, Failure> {
        let lost = |error| Failure::Failed(format!("cannot find this program's file: {error}"));
        Ok(Program {
            command: command.to_owned(),
            tool: Tool::Standalone,
            grader: env::current_exe().map_err(lost)?,
            picture: "run.svg".into(),
        })
    }

    /// The same grader, for another engine.
    pub(crate) fn with_command(&self, command: &str) -> Self {
        Program {
            command: command.to_owned(),
            ..self.clone()
        }
    }

    /// Starts the engine once in `folder`. Returns the explanation if it does not greet.
    pub(crate) fn try_start(&self, folder: &Path) -> Result<Option<String>, Failure> {
        let mut grader = Command::new(&self.grader);
        grader.args(["--greet", &self.command]).current_dir(folder);
        let remark = Some((Duration::from_secs(5), "Waiting for the engine to start."));
        let patience = Patience {
            limit: None,
            remark,
        };
        let ended = timed::run(&mut grader, patience, UNBOUNDED)?.judged()?;
        let lines: Vec<_> = ended.stderr.lines().collect();
        let errors = lines[lines.len().saturating_sub(MAX_ERROR_LINES)..].join("\n");
        match ended.status.map(|status| status.code()) {
            Some(Some(0)) => Ok(None),
            Some(Some(1)) => Ok(Some(errors)),
            None => Ok(Some(format!(
                "`{}` prints to standard error without end.",
                self.command
            ))),
            Some(_) => Err(Failure::Failed(format!(
                "cannot start the engine: {errors}"
            ))),
        }
    }

    /// The checks of a stage, without running them.
    pub(crate) fn checks(&self, stage: &Task, seeds: Option<u64>) -> Result<Vec<Check>, Failure> {
        let arguments = with_seeds("--list", seeds);
        build::parse_list(self.judge(Path::new("."), stage, &arguments, "", None)?)
    }

    /// Runs all checks of a stage in `folder`.
    pub(crate) fn scores(
        &self,
        folder: &Path,
        stage: &Task,
        trial: &Trial<'_>,
    ) -> Result<Scored, Failure> {
        let arguments = trial.arguments();
        let timed = self.judge(folder, stage, &arguments, trial.secret, Some(trial.limit))?;
        Ok(build::parse_scores(timed))
    }

    /// The engine keeps the environment, which interpreters and compilers need.
    fn judge(
        &self,
        folder: &Path,
        stage: &Task,
        arguments: &[String],
        secret: &str,
        limit: Option<Duration>,
    ) -> Result<Timed, Failure> {
        let mut grader = Command::new(&self.grader);
        grader.args(["--judge", &stage.about.number.to_string()]);
        grader.args(["--run", &self.command, "--tool", &self.tool.to_string()]);
        grader.args(["--replay-with", &self.option()]);
        grader.args(arguments).current_dir(folder);
        // The grader watches the engine's memory itself.
        let bounds = Bounds {
            input: secret,
            memory: Bounds::ANY_MEMORY,
        };
        build::run_grader(&mut grader, bounds, limit)
    }

    fn option(&self) -> String {
        format!("--run {}", quoted(&self.command))
    }

    /// Checks `stages` in order, up to the first that fails. Returns whether all pass.
    pub(crate) fn check(
        &self,
        course: &[Task],
        stages: &[&Task],
        options: &Options,
    ) -> Result<bool, Failure> {
        if stages.len() > 1 && (options.is_single() || options.is_trace) {
            return Err(Failure::Usage("name one stage, such as raft.1".to_owned()));
        }
        let (here, tool, option) = (Path::new("."), self.tool.as_typed(), self.option());
        if let Some(errors) = self.try_start(here)? {
            say!("The engine does not start.\n\n{}", indented(&errors, 2));
            return Ok(false);
        }
        let secret = options.secret.as_deref().unwrap_or_default();
        // This overrides the plain name, which suits `grade`: its reports are read on other machines.
        let mut arguments = options.arguments(&self.picture);
        arguments.push(format!("--tool={tool}"));
        for stage in stages {
            let id = stage.id();
            if !options.is_trace {
                say!("{}\n", stage.heading());
            }
            let timed = self.judge(here, stage, &arguments, secret, None)?;
            let ended = build::finished(timed)?;
            let passes = ended.status.is_some_and(|status| status.success());
            say!("{}", ended.stdout.trim_end());
            if options.is_trace || options.is_single() {
                return Ok(passes);
            } else if !passes {
                let language = Language::of_command(&self.command);
                let asks = translated(&stage.about.asks, language);
                let choice = language.map_or_default(Language::option);
                say!("\nThe task:\n\n{}\n", indented(&asks, 2));
                say!("Stuck? Run `{tool} hint {id}{choice}`.");
                return Ok(false);
            }
            say!("\nThe engine passes {id}.\n");
        }
        let last = stages.last().map_or(0, |stage| stage.about.number);
        let cluster = match self.tool {
            Tool::Cargo => "cargo run -p my-raft --".to_owned(),
            Tool::Standalone => format!("{tool} cluster"),
        };
        match course.iter().find(|it| it.about.number > last) {
            Some(next) => say!("Next: {tool} check {} {option}", next.id()),
            None => {
                say!(
                    "You have written Raft. Run it as three real processes:\n  {cluster} {option}"
                );
            }
        }
        Ok(true)
    }

    /// The size and time of the files that the command names, and of the source files below the
    /// current folder and below the folders that it names.
    pub(crate) fn sources(&self) -> Vec<(PathBuf, u64, Option<SystemTime>)> {
        let words = self
            .command
            .split(['"', '\''])
            .chain(self.command.split_whitespace());
        let is_searched = |entry: &DirEntry| {
            let name = entry.file_name().to_string_lossy();
            entry.depth() == 0 || !name.starts_with('.') && !copy::GENERATED.contains(&&*name)
        };
        let is_source = |entry: &DirEntry| {
            let extension = entry.path().extension().and_then(OsStr::to_str);
            entry.depth() == 0 || extension.is_some_and(|it| SOURCES.contains(&it))
        };
        let entries = words.chain(["."]).flat_map(|start| {
            let walk = WalkDir::new(start).sort_by_file_name().into_iter();
            walk.filter_entry(is_searched).take(MAX_WATCHED).flatten()
        });
        let files = entries.filter(is_source).filter_map(|entry| {
            let file = fs::metadata(entry.path())
                .ok()
                .filter(fs::Metadata::is_file)?;
            Some((entry.into_path(), file.len(), file.modified().ok()))
        });
        files.collect()
    }
}

/// Quotes a word for the user's shell. Double quotes work on all systems, so they are preferred.
pub(crate) fn quoted(word: &str) -> String {
    match sample::quoted(word) {
        plain if plain == word => plain,
        _ if cfg!(windows) => format!("\"{}\"", word.replace('"', "\\\"")),
        single if word.contains(['"', '$', '`', '\\', '!']) => single,
        _ => format!("\"{word}\""),
    }
}
