//! Compiles an engine with the grader, and runs it within limits.
//!
//! Cargo builds the grader once. Each engine is then compiled by `rustc` alone, which takes any
//! file as it is, and lets several engines be compiled at the same time. Cargo's messages say where
//! the libraries are, because the layout of `target` differs between its versions.

use std::collections::BTreeSet;
use std::io::{self, IsTerminal};
use std::path::{Path, PathBuf};
use std::process::Command;
use std::sync::atomic::{AtomicU32, Ordering};
use std::time::Duration;
use std::{env, fs};

use catalogue::Task;
use serde::Deserialize;

use crate::compile::REMARK;
use crate::failure::Failure;
use crate::process::{self, Bounds, Ended, Patience};
use crate::timed::{self, Timed, UNBOUNDED};

/// The crates that an engine's program names.
const CRATES: [&str; 2] = ["course_api", "course_grader"];
/// If this program does not compile either, the engine is not to blame.
const WITHOUT_ENGINE: &str = "use {course_api as _, course_grader::main as _};\nfn main() {}\n";
/// The memory limit for each process of the grader, in bytes.
const MEMORY: u64 = 1 << 30;
/// The time limit for compiling an engine.
const COMPILING: Duration = Duration::from_secs(300);
/// The grader writes this character for a line break within a score.
const NEWLINE: char = '\u{1e}';

#[derive(Clone, Copy, Debug, PartialEq, Eq)]
pub(crate) enum Profile {
    /// Compiles fast.
    Quick,
    /// Runs fast, and still panics where `Quick` does.
    Optimised,
}

/// The compiled grader.
pub(crate) struct Grader {
    root: PathBuf,
    profile: Profile,
    /// The options with which `rustc` finds `CRATES` and their dependencies.
    libraries: BTreeSet<String>,
}

pub(crate) enum Built {
    Ready(Engine),
    /// The compiler's errors.
    Broken(String),
}

/// An engine, compiled with the grader into a folder that is deleted with this value.
pub(crate) struct Engine {
    root: PathBuf,
    folder: PathBuf,
}

/// The result of a scenario or of a batch of seeds.
#[derive(Debug)]
pub(crate) struct Check {
    pub(crate) name: String,
    pub(crate) claim: String,
    pub(crate) seconds: f64,
    pub(crate) verdict: Verdict,
    /// The common mistake that the grader has recognised.
    pub(crate) mistake: Option<String>,
}

#[derive(Debug)]
pub(crate) enum Verdict {
    Holds,
    /// The explanation.
    Fails(String),
    /// The reason.
    NotGraded(String),
}

/// How a stage is scored.
pub(crate) struct Trial<'a> {
    pub(crate) seeds: Option<u64>,
    pub(crate) secret: &'a str,
    pub(crate) limit: Duration,
    /// The option that chooses a single run, such as `--seed=7`. Its explanation is that of the
    /// shortest run, and ends with its trace.
    pub(crate) only: Option<&'a str>,
}

impl Trial<'_> {
    pub(super) fn arguments(&self) -> Vec<String> {
        let mut arguments = with_seeds("--scores", self.seeds);
        arguments.extend(self.only.map(str::to_owned));
        arguments
    }
}

/// The checks of a stage that have ended, in any order.
pub(crate) struct Scored {
    pub(crate) checks: Vec<Check>,
    /// Why the others have not, if there are any.
    pub(crate) why_not_all: String,
}

/// What cargo says about a crate that it has built.
#[derive(Deserialize)]
struct Artifact {
    target: Target,
    filenames: Vec<PathBuf>,
    executable: Option<PathBuf>,
}

#[derive(Deserialize)]
struct Target {
    name: String,
}

impl Artifact {
    fn rustc_options(&self) -> Vec<String> {
        let (name, mut options) = (self.target.name.as_str(), Vec::new());
        for file in &self.filenames {
            // A library's code and its metadata may be in separate files.
            if CRATES.contains(&name) {
                options.push(format!("--extern={name}={}", file.display()));
            }
            options.extend(
                file.parent()
                    .map(|it| format!("-Ldependency={}", it.display())),
            );
        }
        options
    }
}

/// A failure that no change to the engine can cure.
fn grader_failure(errors: &str) -> Failure {
    Failure::Failed(format!(
        "could not compile the grader. This is not a mistake in the engine:\n{}",
        errors.trim_end()
    ))
}

fn cargo_build(root: &Path, options: &[&str]) -> Result<Vec<Artifact>, Failure> {
    let mut cargo = process::cargo();
    cargo.args(["build", "--quiet", "--package=course-grader"]);
    cargo.arg("--message-format=json-render-diagnostics");
    let patience = Patience {
        limit: None,
        remark: Some(REMARK),
    };
    let ended = process::run(cargo.args(options).current_dir(root), patience)?;
    if !ended.status.is_some_and(|status| status.success()) {
        return Err(grader_failure(&ended.stderr));
    }
    let lines = ended.stdout.lines();
    Ok(lines
        .filter_map(|line| serde_json::from_str(line).ok())
        .collect())
}

/// Builds `raft-grader`, and returns its path.
pub(super) fn standalone_grader(root: &Path) -> Result<PathBuf, Failure> {
    let artifacts = cargo_build(root, &["--bin=raft-grader"])?;
    let program = artifacts.into_iter().find_map(|it| it.executable);
    program.ok_or_else(|| Failure::Failed("cargo did not build raft-grader".to_owned()))
}

impl Grader {
    pub(crate) fn build(root: &Path, profile: Profile) -> Result<Self, Failure> {
        let mut options = vec!["--lib", "--no-default-features"];
        options.extend((profile == Profile::Optimised).then_some("--release"));
        let artifacts = cargo_build(root, &options)?;
        Ok(Grader {
            root: root.to_owned(),
            profile,
            libraries: artifacts.iter().flat_map(Artifact::rustc_options).collect(),
        })
    }

    /// Compiles the engine in `file`, an absolute path.
    pub(crate) fn compile(&self, file: &Path) -> Result<Built, Failure> {
        self.compile_into(Engine::new(&self.root)?, file, io::stdout().is_terminal())
    }

    /// Compiles an engine whose errors and panics name the file `raft.rs`.
    pub(crate) fn compile_text(&self, text: &str) -> Result<Built, Failure> {
        let engine = Engine::new(&self.root)?;
        let file = engine.write("raft.rs", text)?;
        self.compile_into(engine, &file, false)
    }

    fn compile_into(
        &self,
        engine: Engine,
        file: &Path,
        has_colour: bool,
    ) -> Result<Built, Failure> {
        let main = format!(
            "#![forbid(unsafe_code)]\n#[path = {:?}]\nmod raft;\nfn main() -> \
             std::process::ExitCode {{\n    course_grader::main::<raft::Raft>()\n}}\n",
            file.to_string_lossy()
        );
        let ended = self.rustc(&engine, &main, has_colour)?;
        let errors = ended.stderr.trim_end().to_owned();
        match ended.status {
            Some(status) if status.success() => Ok(Built::Ready(engine)),
            // An error without a place in the code is the machine's: a full disk, or no linker.
            Some(status) if !errors.contains("--> ") => Err(Failure::Failed(format!(
                "the compiler failed ({status}): {errors}"
            ))),
            Some(_) => {
                let control = self.rustc(&engine, WITHOUT_ENGINE, has_colour)?;
                if control.status.is_some_and(|status| status.success()) {
                    Ok(Built::Broken(errors))
                } else {
                    Err(grader_failure(&control.stderr))
                }
            }
            None => Ok(Built::Broken("Compiling it took too long.".to_owned())),
        }
    }

    fn rustc(&self, engine: &Engine, main: &str, has_colour: bool) -> Result<Ended, Failure> {
        let mut rustc = Command::new(env::var_os("RUSTC").unwrap_or_else(|| "rustc".into()));
        rustc
            .current_dir(&self.root)
            .arg(engine.write("main.rs", main)?);
        rustc.args([
            "--edition=2024",
            "--allow=warnings",
            "-Cdebug-assertions=on",
            "-Cstrip=debuginfo",
        ]);
        rustc.args((self.profile == Profile::Optimised).then_some("-Copt-level=3"));
        rustc.args(has_colour.then_some("--color=always"));
        for folder in [&self.root, &engine.folder] {
            rustc.arg(format!("--remap-path-prefix={}=", folder.display()));
        }
        rustc.args(&self.libraries);
        rustc.arg("-o").arg(engine.program());
        let patience = Patience {
            limit: Some(COMPILING),
            remark: None,
        };
        timed::run(&mut rustc, patience, UNBOUNDED)?.judged()
    }
}

impl Engine {
    fn new(root: &Path) -> Result<Self, Failure> {
        static COUNT: AtomicU32 = AtomicU32::new(0);
        let name = format!(
            "engine-{}-{}",
            std::process::id(),
            COUNT.fetch_add(1, Ordering::Relaxed)
        );
        let folder = root.join("target").join("raft").join(name);
        fs::create_dir_all(&folder).map_err(|error| Failure::file("make", &folder, &error))?;
        Ok(Engine {
            root: root.to_owned(),
            folder,
        })
    }

    fn write(&self, name: &str, text: &str) -> Result<PathBuf, Failure> {
        let path = self.folder.join(name);
        fs::write(&path, text).map_err(|error| Failure::file("write", &path, &error))?;
        Ok(path)
    }

    fn program(&self) -> PathBuf {
        self.folder
            .join(format!("engine{}", env::consts::EXE_SUFFIX))
    }

    /// Runs the grader in the folder `place`.
    fn run(
        &self,
        place: &Path,
        stage: &Task,
        arguments: &[String],
        secret: &str,
        limit: Option<Duration>,
    ) -> Result<Timed, Failure> {
        let mut command = Command::new(self.program());
        command.arg(stage.about.number.to_string()).args(arguments);
        command.current_dir(place);
        // The environment may contain private data. By default, glibc reserves a lot of address
        // space for each thread, and this space counts towards the memory limit.
        command.env_clear().env("MALLOC_ARENA_MAX", "2");
        command.envs(env::var_os("SystemRoot").map(|value| ("SystemRoot", value)));
        let bounds = Bounds {
            input: secret,
            memory: MEMORY,
        };
        run_grader(&mut command, bounds, limit)
    }

    /// Returns the grader's output, and whether the engine passes.
    pub(crate) fn report(
        &self,
        stage: &Task,
        arguments: &[String],
        secret: &str,
    ) -> Result<(String, bool), Failure> {
        let ended = finished(self.run(&self.root, stage, arguments, secret, None)?)?;
        Ok((
            ended.stdout,
            ended.status.is_some_and(|status| status.success()),
        ))
    }

    /// The checks of a stage, without running them.
    pub(crate) fn checks(&self, stage: &Task, seeds: Option<u64>) -> Result<Vec<Check>, Failure> {
        parse_list(self.run(&self.folder, stage, &with_seeds("--list", seeds), "", None)?)
    }

    /// Runs all checks of a stage.
    pub(crate) fn scores(&self, stage: &Task, trial: &Trial<'_>) -> Result<Scored, Failure> {
        let arguments = trial.arguments();
        let timed = self.run(
            &self.folder,
            stage,
            &arguments,
            trial.secret,
            Some(trial.limit),
        )?;
        Ok(parse_scores(timed))
    }
}

impl Drop for Engine {
    fn drop(&mut self) {
        // `cargo clean` removes what is left.
        let _ = fs::remove_dir_all(&self.folder);
    }
}

pub(super) fn with_seeds(format: &str, seeds: Option<u64>) -> Vec<String> {
    let seeds = seeds.map(|count| format!("--seeds={count}"));
    seeds.into_iter().chain([format.to_owned()]).collect()
}

/// Runs a grader whose input is the secret.
pub(super) fn run_grader(
    command: &mut Command,
    bounds: Bounds<'_>,
    limit: Option<Duration>,
) -> Result<Timed, Failure> {
    // The grader reads its input first, so it starts no process before the limit is set.
    command.arg("--secret-from-input");
    let patience = Patience {
        limit,
        remark: None,
    };
    timed::run(command, patience, bounds)
}

/// Fails if the grader has ended without a verdict. An engine that fails is not an error.
pub(super) fn finished(timed: Timed) -> Result<Ended, Failure> {
    let ended = timed.judged()?;
    match ended.status {
        Some(status) if !matches!(status.code(), Some(0 | 1)) => {
            Err(Failure::Failed(match ended.stderr.trim_end() {
                "" => format!("the grader ended without a result ({status})"),
                why => why.to_owned(),
            }))
        }
        _ => Ok(ended),
    }
}

pub(super) fn parse_list(timed: Timed) -> Result<Vec<Check>, Failure> {
    let list = finished(timed)?.stdout;
    let checks: Option<Vec<_>> = list.lines().map(parse_check).collect();
    let unreadable = || Failure::Failed(format!("cannot read the grader's checks:\n{list}"));
    checks.filter(|it| !it.is_empty()).ok_or_else(unreadable)
}

/// Keeps the checks that have ended, whatever became of the grader afterwards.
pub(super) fn parse_scores(timed: Timed) -> Scored {
    let lines = timed.ended.stdout.split_inclusive('\n');
    let checks = lines.filter_map(|line| parse_check(line.strip_suffix('\n')?));
    let checks = checks.collect();
    let why_not_all = match finished(timed) {
        Err(Failure::Failed(why)) => why,
        Ok(Ended {
            status: None,
            is_loud: false,
            ..
        }) => "the stage reached its time limit. Set a higher --limit".to_owned(),
        _ => "the grader gave no result".to_owned(),
    };
    Scored {
        checks,
        why_not_all,
    }
}

fn parse_check(line: &str) -> Option<Check> {
    let [name, claim, result, seconds, mistake, why] =
        line.splitn(6, '\t').collect::<Vec<_>>().try_into().ok()?;
    let why = why.replace(NEWLINE, "\n");
    Some(Check {
        name: name.to_owned(),
        claim: claim.to_owned(),
        seconds: seconds.parse().ok()?,
        verdict: match result {
            "pass" => Verdict::Holds,
            "fail" => Verdict::Fails(why),
            _ => Verdict::NotGraded(why),
        },
        mistake: (!mistake.is_empty()).then(|| mistake.to_owned()),
    })
}
