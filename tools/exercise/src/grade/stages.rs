//! Grades the engines of the course. Each scenario of a stage, and each hundred of its seeds, is a
//! claim.

use std::rc::Rc;

use catalogue::{Claim, Task};

use super::engines::{Form, SCRIPT};
use super::handed_in::Student;
use super::programs::{Graded, Programs};
use super::results::Interim;
use super::scores::{State, TaskScore};
use super::search::{Answer, listed};
use super::{GradeOptions, errors, known, versions};
use crate::check::Workspace;
use crate::course::{Built, Check, Grader, Profile, Program, Scored, Trial, Verdict};
use crate::failure::Failure;
use crate::text;

/// A stage may take this many times as long as a task of a chapter. The grader limits each call of
/// an engine, so reaching this limit proves no mistake, and leaves the remaining claims open.
pub(super) const LIMIT_FACTOR: u32 = 60;
/// What remains in `results.json` if grading never gets to the end of a stage.
const STOPPED: &str = "grading was stopped, or ran out of time, before this stage ended";
const SKIPPED: &str = "the engine may need the folder `target`, which is skipped. Have the script \
                       or --run build it, or see \"Archives\" on the book's page \"Grading\"";

/// The stages to grade.
pub(crate) struct Stages<'a> {
    /// The stages, with their claims filled in.
    asked: Vec<Task>,
    /// The grader for engines in Rust.
    rust: Option<Grader>,
    /// The grader for engines that are programs.
    program: Option<Program>,
    options: &'a GradeOptions,
}

impl<'a> Stages<'a> {
    /// Builds the graders that these students need. Without a `workspace`, this is `raft-grader`.
    pub(crate) fn prepare(
        workspace: Option<&Workspace>,
        stages: &[&Task],
        students: &[Student<'_>],
        options: &'a GradeOptions,
    ) -> Result<Self, Failure> {
        let begun = students
            .iter()
            .flat_map(Student::engines)
            .filter(|it| it.is_begun());
        let (in_rust, others): (Vec<_>, Vec<_>) =
            begun.partition(|it| matches!(it.form, Form::Rust));
        let program = match workspace {
            None => Some(Program::standalone("")?),
            Some(_) if others.is_empty() && options.run.is_none() => None,
            Some(workspace) => Some(Program::in_repository(&workspace.root, "")?),
        };
        let mut this = Stages {
            asked: Vec::new(),
            rust: None,
            program,
            options,
        };
        match (workspace, &this.program) {
            (Some(workspace), program) if program.is_none() || !in_rust.is_empty() => {
                this.prepare_rust(workspace, stages)?;
            }
            (_, Some(program)) => {
                for stage in stages {
                    this.asked
                        .push(with_claims(stage, program.checks(stage, options.seeds)?));
                }
            }
            (_, None) => {}
        }
        Ok(this)
    }

    /// Grades the book's own solution, which also tells what the claims are.
    fn prepare_rust(&mut self, workspace: &Workspace, stages: &[&Task]) -> Result<(), Failure> {
        let root = &workspace.root;
        let last = workspace.course.last().map(Task::solution);
        let solution = text::read(&root.join(last.unwrap_or_default()))?;
        let grader = Grader::build(root, Profile::Quick)?;
        let wrong = |why: &str| {
            Failure::Failed(format!(
                "nobody was graded, because the book's own engine fails on this machine: {why}"
            ))
        };
        let engine = match grader.compile_text(&solution)? {
            Built::Ready(engine) => engine,
            Built::Broken(errors) => return Err(wrong(&errors)),
        };
        for stage in stages {
            for check in engine.scores(stage, &self.options.trial())?.checks {
                if let Verdict::Fails(why) = check.verdict {
                    return Err(wrong(&why));
                }
            }
            self.asked.push(with_claims(
                stage,
                engine.checks(stage, self.options.seeds)?,
            ));
        }
        self.rust = Some(grader);
        Ok(())
    }

    /// Returns a score for each stage, and notes for the teacher.
    pub(super) fn grade(
        &self,
        student: &Student<'_>,
        interim: Interim<'_>,
    ) -> Result<Graded, Failure> {
        interim(self.untried(None, State::NotGraded, Some(STOPPED)).tasks)?;
        let begun = student
            .versions
            .iter()
            .filter(|it| it.answer.task.is_stage() && it.answer.is_begun());
        let mut all: Vec<Vec<_>> = begun.map(|it| it.files().collect()).collect();
        if all.is_empty() {
            // The teacher's command may start code that the search does not know.
            all.push(Vec::new());
        }
        let (mut best, mut may_need_target) = (Graded::default(), false);
        for (place, files) in all.iter().enumerate() {
            let answer = files.last().copied();
            let allowed = versions::check_limit(place).map_err(Failure::Failed);
            let graded = match allowed.and_then(|()| self.grade_version(student, files, interim)) {
                Err(Failure::Failed(why)) => self.untried(answer, State::NotGraded, Some(&why)),
                other => other?,
            };
            versions::improve(&mut best.tasks, graded.tasks);
            may_need_target |= graded.may_need_target;
            let file = answer.filter(|_| all.len() > 1);
            let prefix = file.map_or(String::new(), |it| format!("{}: ", it.file.display()));
            best.notes
                .extend(graded.notes.iter().map(|note| format!("{prefix}{note}")));
        }
        let is_zero = best.tasks.iter().all(|it| it.held == 0);
        may_need_target |= is_zero && student.has_skipped_target;
        if may_need_target && !student.has_engine_in_rust() {
            // A stage that is already open names another cause, so a note adds this one.
            if best.tasks.iter().any(|it| it.state == State::NotGraded) {
                best.notes.push(SKIPPED.to_owned());
            }
            let was_run = |it: &&mut TaskScore| matches!(it.state, State::Tried | State::Broken);
            for task in best.tasks.iter_mut().filter(was_run) {
                task.doubt_failures(|_| Some(SKIPPED.to_owned()));
            }
        }
        Ok(best)
    }

    fn grade_version(
        &self,
        student: &Student<'_>,
        files: &[&Answer<'_>],
        interim: Interim<'_>,
    ) -> Result<Graded, Failure> {
        let mut as_program = None;
        if let Some(grader) = &self.program {
            let (stages, options) = (&self.asked[..], self.options);
            as_program = Programs {
                grader,
                stages,
                options,
                interim,
            }
            .grade(student, files)?;
        }
        let in_rust = files.iter().find(|it| matches!(it.form, Form::Rust));
        match (as_program, in_rust) {
            (Some(graded), in_rust) if graded.has_started() || in_rust.is_none() => Ok(graded),
            (_, Some(answer)) => self.grade_rust(answer, interim),
            _ if !student.sources.is_empty() => Err(Failure::Failed(format!(
                "found {}, but no way to start an engine. Add a {SCRIPT}, or use --run",
                listed(&student.sources)
            ))),
            _ => Ok(match student.engines().next() {
                None => self.untried(None, State::Missing, None),
                starter => self.untried(starter, State::NotBegun, None),
            }),
        }
    }

    fn grade_rust(&self, answer: &Answer<'_>, interim: Interim<'_>) -> Result<Graded, Failure> {
        let Some(grader) = &self.rust else {
            return Err(Failure::Failed(format!(
                "{} is in Rust, which needs the repository. Grade the class with `cargo exercise grade`",
                answer.file.display()
            )));
        };
        let broken = |why: &str| self.untried(Some(answer), State::Broken, Some(why));
        let text = match &answer.text {
            Ok(text) => text,
            Err(why) => return Ok(broken(&format!("the file {why}"))),
        };
        let engine = match grader.compile_text(text)? {
            Built::Ready(engine) => engine,
            Built::Broken(errors) => {
                let note = format!("the engine does not compile: {}", errors::quote(&errors));
                return Ok(Graded {
                    notes: vec![note],
                    ..broken(&errors)
                });
            }
        };
        let run = move |stage: &Task, trial: &Trial<'_>| engine.scores(stage, trial);
        let tasks = score_each(
            &self.asked,
            Some(answer),
            known::stage_of(text),
            run,
            self.options,
            interim,
        )?;
        Ok(Graded {
            tasks,
            ..Graded::default()
        })
    }

    fn untried(&self, answer: Option<&Answer<'_>>, state: State, why: Option<&str>) -> Graded {
        let task = |stage| TaskScore::untried(stage, answer, state, why.map(str::to_owned));
        Graded {
            tasks: self.asked.iter().map(task).collect(),
            ..Graded::default()
        }
    }
}

/// Scores an engine in each stage. `copied` is the stage whose solution it is, if any.
pub(super) fn score_each(
    stages: &[Task],
    answer: Option<&Answer<'_>>,
    copied: Option<u32>,
    run: impl Fn(&Task, &Trial<'_>) -> Result<Scored, Failure> + 'static,
    options: &GradeOptions,
    interim: Interim<'_>,
) -> Result<Vec<TaskScore>, Failure> {
    let open = |stage| TaskScore::untried(stage, None, State::NotGraded, Some(STOPPED.to_owned()));
    let mut tasks: Vec<_> = stages.iter().map(open).collect();
    let run = Rc::new(run);
    for (place, stage) in stages.iter().enumerate() {
        tasks[place] = TaskScore::of_stage(stage, answer, run(stage, &options.trial()))?;
        let (run, own) = (Rc::clone(&run), stage.clone());
        tasks[place].rerun = Some(Rc::new(move |trial| run(&own, trial)));
        // Continuing from a solution is part of the course, so only the stages that it solves count
        // as copied.
        tasks[place].is_the_solution = Some(stage.about.number) <= copied;
        interim(tasks.clone())?;
    }
    Ok(tasks)
}

/// A copy of `stage` with a claim for each of its checks.
fn with_claims(stage: &Task, checks: Vec<Check>) -> Task {
    let mut stage = stage.clone();
    let claims = checks.into_iter().map(|check| Claim {
        test: check.name,
        says: check.claim,
    });
    stage.about.claims = claims.collect();
    stage
}
