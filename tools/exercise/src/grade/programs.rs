//! Grades an engine that is a program of its own, in any language.
//!
//! A version may offer several ways to start it: the teacher's `--run`, its own `run.sh`, and
//! the usual command of its language. The first that greets the grader is graded.

use std::path::{self, Path, PathBuf};
use std::rc::Rc;

use catalogue::Task;

use super::engines::{self, Form, SCRIPT};
use super::handed_in::Student;
use super::project::{Library, Project};
use super::results::Interim;
use super::scores::{State, TaskScore};
use super::search::{Answer, listed};
use super::{GradeOptions, copies, errors, interpreter, stages, versions};
use crate::course::{Language, Program, Trial, quoted};
use crate::failure::Failure;
use crate::progress;

/// The result for a submission whose engine, if it has one, is a program.
#[derive(Default)]
pub(super) struct Graded {
    pub(super) tasks: Vec<TaskScore>,
    pub(super) notes: Vec<String>,
    /// Whether a better engine might have started with the student's folder `target`.
    pub(super) may_need_target: bool,
}

impl Graded {
    pub(super) fn has_started(&self) -> bool {
        self.tasks
            .iter()
            .any(|it| it.state == State::Tried || it.has_verdicts())
    }

    fn held(&self) -> usize {
        self.tasks.iter().map(|it| it.held).sum()
    }

    /// Among engines that start, work that was not graded never loses to a lower mark.
    fn merit(&self) -> (bool, usize, usize) {
        let open: usize = self.tasks.iter().map(TaskScore::not_graded).sum();
        (self.has_started(), self.held() + open, self.held())
    }
}

/// A way to start an engine.
struct Way<'a> {
    folder: PathBuf,
    command: String,
    /// `None` for a command that names no file of the submission.
    answer: Option<&'a Answer<'a>>,
}

impl Way<'_> {
    fn interpreter(&self) -> Option<String> {
        let is_script =
            |it: &&Answer<'_>| Path::new(&it.name).extension().is_some_and(|it| it == "sh");
        let script = self
            .answer
            .filter(is_script)
            .and_then(|it| it.text.as_deref().ok());
        let commands = format!("{}\n{}", self.command, script.unwrap_or_default());
        interpreter::version(&commands, &self.folder)
    }

    /// A script that starts no engine may lack any file. And unless a script or `--run` has built
    /// a `target`, nothing shows whether it has fallen back on another engine.
    fn may_need_target(&self, project: &Project<'_>, student: &Student<'_>, starts: bool) -> bool {
        let is_left_out = student.has_skipped_target || starts && student.has_cargo_output;
        is_left_out
            && match self.answer.map(|it| &it.form) {
                Some(Form::Source { .. }) => false,
                Some(Form::Script) if !starts => true,
                _ => !project.has_target(),
            }
    }
}

pub(super) struct Programs<'a> {
    pub(super) grader: &'a Program,
    /// The stages to grade, with their claims filled in.
    pub(super) stages: &'a [Task],
    pub(super) options: &'a GradeOptions,
    pub(super) interim: Interim<'a>,
}

impl Programs<'_> {
    /// Returns `None` if there is no way to start the version that has these `files`.
    pub(super) fn grade(
        &self,
        student: &Student<'_>,
        files: &[&Answer<'_>],
    ) -> Result<Option<Graded>, Failure> {
        let (rust, answers): (Vec<&Answer<'_>>, Vec<_>) =
            files.iter().partition(|it| matches!(it.form, Form::Rust));
        // A command such as `make run` fits any project, but `node raft.js` only one with that file.
        let run = self.options.run.as_deref();
        let is_general =
            run.is_some_and(|run| !engines::named_files(run).iter().any(engines::is_source));
        let is_compiled_in =
            |it: &&Answer<'_>| it.text.as_ref().is_ok_and(|it| it.contains("course_api"));
        let tries_top = is_general && !rust.iter().any(is_compiled_in);
        if answers.is_empty() && !tries_top {
            return Ok(None);
        }
        let attempt = |library| {
            let mut project = Project::copy(&student.entries, run.unwrap_or_default())?;
            let ways = self.ways(&mut project, &answers, tries_top, library)?;
            let graded = self.try_ways(&project, &ways, student)?;
            Ok::<_, Failure>((graded, project.has_other_library))
        };
        let (theirs, has_other_library) = attempt(Library::Keep)?;
        let claims: usize = self.stages.iter().map(|it| it.about.claims.len()).sum();
        if !has_other_library || theirs.as_ref().is_some_and(|it| it.held() == claims) {
            return Ok(theirs);
        }
        // The library may be outdated, or the student may have added to it.
        Ok(match (theirs, attempt(Library::Replace)?.0) {
            (Some(theirs), Some(mut ours)) if ours.merit() > theirs.merit() => {
                let note = "graded with the current library of the starter, in place of its own";
                ours.notes.push(note.to_owned());
                Some(ours)
            }
            (theirs, _) => theirs,
        })
    }

    fn ways<'w>(
        &self,
        project: &mut Project<'_>,
        answers: &[&'w Answer<'w>],
        tries_top: bool,
        library: Library,
    ) -> Result<Vec<Way<'w>>, Failure> {
        let run = self.options.run.as_deref().unwrap_or_default();
        let mut ways = Vec::new();
        // If two answers need the same name, the one that is tried first is installed last.
        for answer in answers.iter().rev() {
            let (folder, name) = project.install(answer, library)?;
            let command = match answer.form {
                Form::Named(_) => run.to_owned(),
                Form::Source { language, .. } => {
                    let has_file = engines::words(run).any(|word| word == language.file);
                    let usual = if has_file { run } else { language.command };
                    usual.replace(language.file, &name.to_string_lossy())
                }
                Form::Script | Form::Rust => {
                    let first = answer.text.as_deref().ok().and_then(|it| it.lines().next());
                    let is_bash =
                        first.is_some_and(|it| it.starts_with("#!") && it.contains("bash"));
                    format!("{} {SCRIPT}", if is_bash { "bash" } else { "sh" })
                }
            };
            let answer = Some(*answer);
            ways.insert(
                0,
                Way {
                    folder,
                    command,
                    answer,
                },
            );
        }
        if tries_top && !answers.iter().any(|it| matches!(it.form, Form::Named(_))) {
            let mut folders: Vec<_> = ways.iter().map(|it| it.folder.clone()).collect();
            folders.push(project.top(run)?);
            folders.dedup();
            let general = folders.into_iter().map(|folder| Way {
                folder,
                command: run.to_owned(),
                answer: None,
            });
            ways.splice(0..0, general);
        }
        for way in &mut ways {
            way.command = with_outside_paths(&way.command, project, &way.folder);
        }
        Ok(ways)
    }

    fn try_ways(
        &self,
        project: &Project<'_>,
        ways: &[Way<'_>],
        student: &Student<'_>,
    ) -> Result<Option<Graded>, Failure> {
        let mut failed: Vec<(&Way<'_>, String)> = Vec::new();
        let mut may_need_target = false;
        for way in ways {
            let same = failed
                .iter()
                .find(|(it, _)| (&it.folder, &it.command) == (&way.folder, &way.command));
            let errors = match same {
                Some((_, errors)) => Some(errors.clone()),
                None => self
                    .grader
                    .with_command(&way.command)
                    .try_start(&way.folder)?,
            };
            may_need_target |= way.may_need_target(project, student, errors.is_none());
            let Some(errors) = errors else {
                let mut graded = self.score(project, way, ways, student)?;
                graded.may_need_target = may_need_target;
                return Ok(Some(graded));
            };
            // Tracebacks name files in the copy.
            let inside = format!("{}{}", way.folder.display(), path::MAIN_SEPARATOR);
            let errors = errors.replace(&inside, "");
            failed.push((way, errors.replace(&*project.root().to_string_lossy(), ".")));
        }
        if failed.iter().any(|(way, _)| way.answer.is_some()) {
            failed.retain(|(way, _)| way.answer.is_some());
        } else if student.sources.is_empty() {
            return Ok(None);
        }
        let untried = |way: &Way<'_>, state, why: &str, notes| {
            let version = way.interpreter();
            let task = |stage| TaskScore {
                interpreter: version.clone(),
                ..TaskScore::untried(stage, way.answer, state, Some(why.to_owned()))
            };
            let tasks = self.stages.iter().map(task).collect();
            Some(Graded {
                tasks,
                notes,
                may_need_target,
            })
        };
        for (way, errors) in &failed {
            if let Some(why) = self.lack_of_machine(way, errors, student)? {
                return Ok(untried(way, State::NotGraded, &why, Vec::new()));
            }
        }
        Ok(failed.first().and_then(|(way, errors)| {
            let line = errors::quote(errors);
            // Unless its errors name the student's code, the command may be for another language.
            let mut names = student
                .sources
                .iter()
                .filter_map(|it| Path::new(it).file_name());
            if way.answer.is_none() && !names.any(|it| errors.contains(&*it.to_string_lossy())) {
                let found = listed(&student.sources);
                let why = format!("found {found}, but --run starts no engine: {line}");
                return untried(way, State::NotGraded, &why, Vec::new());
            }
            // A typo in an outdated version must not hold up the mark of the final one.
            let is_outdated = |it: &Answer<'_>| versions::is_discarded(&it.file);
            let matters =
                !way.answer.is_some_and(is_outdated) || student.engines().all(is_outdated);
            let doubtful = failed
                .iter()
                .find(|it| matters && interpreter::may_start_with_newer(&it.1));
            if let Some((way, errors)) = doubtful {
                let mut graded = untried(way, State::NotGraded, errors, Vec::new())?;
                for task in &mut graded.tasks {
                    task.doubt_interpreter(errors);
                }
                return Some(graded);
            }
            let note = format!("the engine does not start: {line}");
            untried(way, State::Broken, errors, vec![note])
        }))
    }

    /// Returns what this machine lacks, if that may be why an engine does not start.
    fn lack_of_machine(
        &self,
        way: &Way<'_>,
        errors: &str,
        student: &Student<'_>,
    ) -> Result<Option<String>, Failure> {
        let command = &way.command;
        let is_skipped = |line: &String| student.has_skipped_target && line.contains("target/");
        if let Some(line) = errors::missing_program(errors).filter(|it| !is_skipped(it)) {
            return Ok(Some(format!(
                "`{command}` needs a program that this machine lacks: {line}"
            )));
        }
        if let Some(why) = errors::missing_package(errors, &student.code) {
            return Ok(Some(why));
        }
        let Some(language) = way.answer.and_then(|it| it.form.language()) else {
            return Ok(None);
        };
        Ok(self.start_solution(language)?.map(|errors| {
            let (usual, line) = (language.command, errors::quote(&errors));
            format!("`{usual}` does not start even the book's solution on this machine: {line}")
        }))
    }

    fn start_solution(&self, language: &Language) -> Result<Option<String>, Failure> {
        let empty = Project::copy(&[], "")?;
        for (name, text) in language
            .library
            .iter()
            .chain([&(language.file, language.solution)])
        {
            progress::write(&empty.root().join(name), text)?;
        }
        self.grader
            .with_command(language.command)
            .try_start(empty.root())
    }

    fn score(
        &self,
        project: &Project<'_>,
        way: &Way<'_>,
        ways: &[Way<'_>],
        student: &Student<'_>,
    ) -> Result<Graded, Failure> {
        let program = self.grader.with_command(&way.command);
        // The engine's own file tells whether it is a copy, which a script does not.
        let inside = ways.iter().filter(|it| it.folder.starts_with(&way.folder));
        let answer = inside
            .filter_map(|it| it.answer)
            .rfind(|it| it.form.is_code())
            .or(way.answer);
        let copied =
            answer.and_then(|it| copies::stage_of(it.form.language()?, it.text.as_ref().ok()?));
        let (copy, folder) = (Rc::clone(&project.folder), way.folder.clone());
        let run = move |stage: &Task, trial: &Trial<'_>| {
            // The copy is deleted with its last owner.
            let _ = &copy;
            program.scores(&folder, stage, trial)
        };
        let mut tasks =
            stages::score_each(self.stages, answer, copied, run, self.options, self.interim)?;
        let version = way.interpreter();
        for task in &mut tasks {
            task.interpreter.clone_from(&version);
            let mut reasons = task.claims.iter().filter_map(|it| it.why.as_deref());
            task.doubtful_errors = reasons.find_map(interpreter::missing_function);
            task.doubt_failures(|why| {
                let error = interpreter::missing_function(why)?;
                Some(interpreter::doubt(version.as_deref(), &error))
            });
            // An engine may import a package only when it first needs it.
            task.doubt_failures(|why| errors::missing_package(why, &student.code));
        }
        let mut notes = Vec::new();
        // Any crash or uncaught error can come from a difference between versions.
        let mut reasons = tasks
            .iter()
            .flat_map(|it| &it.claims)
            .flat_map(|it| &it.why);
        if let Some(version) = version
            && reasons.any(|it| it.contains("(exit") || it.contains("No uncaught errors"))
        {
            notes.push(format!("the engine crashes with {version}. Run `check` on it to see whether it needs a newer version"));
        }
        let is_as_told = self.options.run.is_none()
            || way
                .answer
                .is_none_or(|it| matches!(it.form, Form::Named(_)));
        if !is_as_told {
            notes.push(format!(
                "graded with `{}`, because --run does not fit",
                way.command
            ));
        }
        Ok(Graded {
            tasks,
            notes,
            ..Graded::default()
        })
    }
}

/// Makes the paths absolute that lead from the student's folder to the teacher's files.
fn with_outside_paths(command: &str, project: &Project<'_>, folder: &Path) -> String {
    let words = command.split(' ').map(|word| {
        let is_outside = word.starts_with("../") && !folder.join(word).exists();
        let original = project.original_of(folder).filter(|_| is_outside);
        match original.and_then(|it| it.join(word).canonicalize().ok()) {
            Some(path) => quoted(&path.to_string_lossy()),
            None => word.to_owned(),
        }
    });
    words.collect::<Vec<_>>().join(" ")
}
