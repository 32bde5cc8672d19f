//! Tests the course's solutions, and the grader itself, as CI does.
//!
//! For every stage:
//!
//! - What the stage begins with fails it: the starter, or the solution to the stage before.
//! - The solution passes, and so does a second engine with a different design.
//! - An engine that does nothing gets no point.
//! - Each typical mistake in `grader/mistakes/N.toml`, an edit of the solution, fails with the
//!   right rule and the right advice. Its replay command fails in the same way.
//! - Each harmless edit in that file passes.
//! - The stage has hints, and its page has the command.
//!
//! A sample compiles only some of the engines. The checks that compile nothing, such as whether an
//! edit applies, always cover all stages.

use std::num::NonZero;
use std::path::Path;
use std::thread;
use std::time::{Duration, Instant};

use catalogue::{COURSE_FOLDER, Replacement, Task, read_toml};
use serde::Deserialize;

use super::build::{Built, Engine, Grader, Profile};
use crate::check::Workspace;
use crate::edit;
use crate::failure::Failure;
use crate::sample::{self, Chosen, Scope};
use crate::verify::MIN_HINTS;
use crate::{say, text};

/// The time limit for the scores of the engine that does nothing.
const LIMIT: Duration = Duration::from_secs(600);

/// The contents of `grader/mistakes/N.toml`.
#[derive(Deserialize)]
#[serde(deny_unknown_fields)]
struct Edits {
    mistake: Vec<Edit>,
    #[serde(default)]
    harmless: Vec<Edit>,
}

#[derive(Deserialize)]
#[serde(deny_unknown_fields)]
struct Edit {
    name: String,
    replace: Vec<Replacement>,
    /// Texts that the report must contain.
    #[serde(default)]
    says: Vec<String>,
}

/// The result of applying an `Edit` to a stage's solution.
struct Edited {
    name: String,
    says: Vec<String>,
    text: String,
}

struct Verifier<'a> {
    root: &'a Path,
    grader: Grader,
    findings: Vec<String>,
}

/// Tests these stages. Returns whether there are no problems.
pub(crate) fn verify(
    workspace: &Workspace,
    stages: &[&Task],
    scope: &Scope,
) -> Result<bool, Failure> {
    let (began, root) = (Instant::now(), workspace.root.as_path());
    let mut verifier = Verifier {
        root,
        grader: Grader::build(root, Profile::Quick)?,
        findings: Vec::new(),
    };
    let engines = Path::new(COURSE_FOLDER).join("grader/engines");
    let second = verifier.compile_file(&engines.join("second.rs"))?;
    let idle = verifier.compile_file(&engines.join("idle.rs"))?;
    let (mut mistakes, mut harmless) = (Vec::new(), Vec::new());
    for stage in stages {
        verifier.read_through(stage)?;
        let edits: Edits = read_toml(&root.join(stage.mistakes()))?;
        mistakes.extend(verifier.apply(stage, edits.mistake)?);
        harmless.extend(verifier.apply(stage, edits.harmless)?);
    }
    let solutions = stages.iter().map(|stage| (*stage, ())).collect();
    let solutions = scope.choose(sample::STAGES, solutions, |()| "");
    let mistakes = scope.choose(sample::MISTAKES, mistakes, |it| &it.name);
    let harmless = scope.choose(sample::HARMLESS_EDITS, harmless, |it| &it.name);

    for stage in stages {
        let has_solution = !of_stage(&solutions, stage).is_empty();
        let (mistakes, harmless) = (of_stage(&mistakes, stage), of_stage(&harmless, stage));
        if !has_solution && mistakes.is_empty() && harmless.is_empty() {
            continue;
        }
        if has_solution && !verifier.try_solution(stage, &second, &idle)? {
            // Its edits would fail for the same reason.
            continue;
        }
        for (edit, engine) in verifier.compile_edits(stage, &mistakes)? {
            verifier.expect_failure(stage, edit, &engine)?;
        }
        for (edit, engine) in verifier.compile_edits(stage, &harmless)? {
            verifier.expect_pass(stage, &format!("\"{}\"", edit.name), &engine)?;
        }
        say!(
            "{} is checked after {} s",
            stage.id(),
            began.elapsed().as_secs()
        );
    }
    for finding in &verifier.findings {
        say!("\n{finding}");
    }
    let problems = match verifier.findings.len() {
        0 => "No problems".to_owned(),
        many => format!("Problems: {many}"),
    };
    let checked = match scope {
        Scope::Everything => format!(
            "Stages checked: {}, with {} typical mistakes",
            stages.len(),
            mistakes.checks.len()
        ),
        Scope::Sample(_) => format!(
            "Sample of the course: {} stages, {} typical mistakes, {} harmless edits",
            solutions.share(),
            mistakes.share(),
            harmless.share()
        ),
    };
    say!("\n{checked}. {problems} ({} s).", began.elapsed().as_secs());
    Ok(verifier.findings.is_empty())
}

fn of_stage<'a, T>(chosen: &'a Chosen<'_, T>, stage: &Task) -> Vec<&'a T> {
    let checks = chosen.checks.iter().filter(|it| it.0.id() == stage.id());
    checks.map(|(_, check)| check).collect()
}

impl Verifier<'_> {
    fn find(&mut self, stage: &Task, what: &str) {
        self.findings.push(format!("{}: {what}", stage.id()));
    }

    fn compile_file(&self, file: &Path) -> Result<Engine, Failure> {
        match self.grader.compile(&self.root.join(file))? {
            Built::Ready(engine) => Ok(engine),
            Built::Broken(errors) => Err(Failure::Failed(format!(
                "{} does not compile:\n{errors}",
                file.display()
            ))),
        }
    }

    fn read_through(&mut self, stage: &Task) -> Result<(), Failure> {
        let read = |file: &Path| text::read(&self.root.join(file));
        let is_edited = stage.about.number == 1 && read(&stage.file())? != read(&stage.starter())?;
        let command = format!("cargo exercise check {}", stage.id());
        if !read(&stage.page).is_ok_and(|page| page.contains(&command)) {
            self.find(
                stage,
                &format!("{} lacks the command: {command}", stage.page.display()),
            );
        }
        if is_edited {
            let (file, starter) = (stage.file(), stage.starter());
            self.find(
                stage,
                &format!(
                    "{} differs from {}. In the repository they must be the same",
                    file.display(),
                    starter.display()
                ),
            );
        }
        if stage.about.hints.len() < MIN_HINTS {
            self.find(stage, &format!("it has fewer than {MIN_HINTS} hints"));
        }
        Ok(())
    }

    /// Returns whether the engine passes.
    fn expect_pass(&mut self, stage: &Task, name: &str, engine: &Engine) -> Result<bool, Failure> {
        let (report, passes) = engine.report(stage, &[], "")?;
        if !passes {
            self.find(stage, &format!("{name} should pass:\n{report}"));
        }
        Ok(passes)
    }

    /// Tests the stage with the engines that are not edits. Returns whether the solution passes.
    fn try_solution(
        &mut self,
        stage: &Task,
        second: &Engine,
        idle: &Engine,
    ) -> Result<bool, Failure> {
        let starter = self.compile_file(&stage.starter())?;
        if starter.report(stage, &[], "")?.1 {
            self.find(stage, &format!("{} passes", stage.starter().display()));
        }
        let solution = self.compile_file(&stage.solution())?;
        if !self.expect_pass(stage, "the solution", &solution)? {
            return Ok(false);
        }
        self.expect_pass(stage, "the second engine", second)?;
        let trial = super::Trial {
            seeds: None,
            only: None,
            secret: "",
            limit: LIMIT,
        };
        let checks = idle.scores(stage, &trial)?.checks;
        let fails = |it: &super::Check| matches!(it.verdict, super::Verdict::Fails(_));
        if checks.len() != idle.checks(stage, None)?.len() || !checks.iter().all(fails) {
            self.find(stage, "an engine that does nothing gets a point");
        }
        Ok(true)
    }

    /// Applies each edit to the stage's solution. Reports and omits those that do not apply.
    fn apply<'t>(
        &mut self,
        stage: &'t Task,
        edits: Vec<Edit>,
    ) -> Result<Vec<(&'t Task, Edited)>, Failure> {
        let solution = text::read(&self.root.join(stage.solution()))?;
        let mut edited = Vec::new();
        for Edit {
            name,
            replace,
            says,
        } in edits
        {
            match edit::apply(&solution, &replace) {
                Ok(text) => edited.push((stage, Edited { name, says, text })),
                Err(why) => self.find(stage, &format!("\"{name}\" {why}")),
            }
        }
        Ok(edited)
    }

    /// Compiles the edits in parallel. Reports and omits those that do not compile.
    fn compile_edits<'e>(
        &mut self,
        stage: &Task,
        edits: &[&'e Edited],
    ) -> Result<Vec<(&'e Edited, Engine)>, Failure> {
        let cores = thread::available_parallelism().map_or(1, NonZero::get);
        let mut engines = Vec::new();
        for batch in edits.chunks(cores) {
            let grader = &self.grader;
            let built: Vec<_> = thread::scope(|scope| {
                let start = |edit: &&'e Edited| {
                    let text = &edit.text;
                    scope.spawn(move || grader.compile_text(text))
                };
                let threads: Vec<_> = batch.iter().map(start).collect();
                threads
                    .into_iter()
                    .map(thread::ScopedJoinHandle::join)
                    .collect()
            });
            for (edit, built) in batch.iter().zip(built) {
                match built.unwrap_or_else(|panic| std::panic::resume_unwind(panic))? {
                    Built::Ready(engine) => engines.push((*edit, engine)),
                    Built::Broken(errors) => {
                        self.find(
                            stage,
                            &format!("\"{}\" does not compile:\n{errors}", edit.name),
                        );
                    }
                }
            }
        }
        Ok(engines)
    }

    fn expect_failure(
        &mut self,
        stage: &Task,
        edit: &Edited,
        engine: &Engine,
    ) -> Result<(), Failure> {
        let (report, passes) = engine.report(stage, &[], "")?;
        let words = report.split_whitespace().collect::<Vec<_>>().join(" ");
        if passes || edit.says.is_empty() || !edit.says.iter().all(|text| words.contains(text)) {
            self.find(
                stage,
                &format!(
                    "\"{}\" should fail with {:?}:\n{report}",
                    edit.name, edit.says
                ),
            );
            return Ok(());
        }
        let Some((_, command)) = words.split_once("Replay: cargo exercise check ") else {
            return Ok(());
        };
        let arguments: Vec<_> = command
            .split(' ')
            .skip(1)
            .take(2)
            .map(str::to_owned)
            .collect();
        let replayed = engine.report(stage, &arguments, "")?.0;
        // The list of checks comes before the first empty line.
        if replayed.split_once("\n\n").map(|it| it.1) != report.split_once("\n\n").map(|it| it.1) {
            self.find(
                stage,
                &format!(
                    "\"{}\" fails differently when it is replayed:\n{report}\n{replayed}",
                    edit.name
                ),
            );
        }
        Ok(())
    }
}
