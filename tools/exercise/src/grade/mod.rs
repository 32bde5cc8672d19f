//! Grades the answers of a class: `cargo exercise grade`.
//!
//! | step | modules |
//! |---|---|
//! | sort the files by student | `handed_in`, `students`, `names`, `class_list`, `download`, `groups`, `archives`, `reuse` |
//! | find the answers | `search`, `crate_search`, `known`, `engines`, `versions`, `copies` |
//! | choose the tasks that count | `selection` |
//! | test the chapters' tasks and programs | `build`, `witness`, `misconceptions`, `crates` |
//! | judge the project | `banks` |
//! | test the course's engines | `stages`, `programs`, `project`, `errors`, `interpreter` |
//! | report | `results`, `scores`, `weights`, `table`, `csv`, `junit`, `gradescope` |
//!
//! The book's own solutions are graded first. All claims must hold for them. Otherwise something is
//! wrong with the machine, and nobody gets a score.
//!
//! The rule: a claim fails only because of the answer. If the machine or the packaging prevents a
//! verdict, the claim is *not graded*, and every output says so.

mod archives;
pub(crate) mod banks;
mod build;
mod class_list;
mod copies;
mod crate_search;
pub(crate) mod crates;
mod csv;
mod download;
mod engines;
mod errors;
mod gradescope;
mod groups;
mod handed_in;
mod interpreter;
mod junit;
mod known;
mod misconceptions;
mod names;
mod programs;
mod project;
mod results;
mod reuse;
pub(crate) mod scores;
mod search;
mod selection;
mod stages;
mod students;
mod table;
mod versions;
mod weights;
pub(crate) mod witness;

use std::cell::RefCell;
use std::path::{Path, PathBuf};
use std::time::Duration;

use banks::Banks;
use build::{Builder, Built};
use catalogue::{Task, Wrong};
use handed_in::{Student, Submissions};
use known::Known;
use misconceptions::{Failures, Misconceptions};
use results::{Interim, grade_class};
use scores::{Score, State, TaskScore};
use search::Answer;
use stages::Stages;
pub(crate) use weights::Weights;
use witness::Trial;

use crate::bank::Milestone;
use crate::bench::Bench;
use crate::check::Workspace;
use crate::claims::Outcome;
use crate::failure::Failure;
use crate::{course, stubs, verify};

/// The time limit for compiling a student's answers. If they reach it together, each gets it again.
const COMPILING: Duration = Duration::from_secs(120);

/// What to grade, and how.
#[derive(Clone, Debug, Default, PartialEq)]
pub(crate) struct GradeOptions {
    /// The download or the folder with the submissions, or a single submission.
    pub(crate) submissions: PathBuf,
    /// The folder with the work that came by mail.
    pub(crate) added: Option<PathBuf>,
    /// Whether `submissions` is a single submission, even if it looks like a class.
    pub(crate) is_single: bool,
    /// The folder for the scores, if not the usual one.
    pub(crate) out: Option<PathBuf>,
    /// The class list that a learning platform has exported.
    pub(crate) class_list: Option<PathBuf>,
    /// The assignment in that list.
    pub(crate) column: Option<String>,
    /// Whether the marks that are in that list may change.
    pub(crate) replaces_marks: bool,
    /// The file that says who works together.
    pub(crate) groups: Option<PathBuf>,
    pub(crate) weights: Weights,
    /// Whether the feedback pages name secret seeds.
    pub(crate) shows_seeds: bool,
    /// The time limit for a task.
    pub(crate) limit: Duration,
    /// The text from which the course's seeds are derived, in place of the public ones.
    pub(crate) secret: Option<String>,
    /// How many seeds an engine faces, if not the usual number.
    pub(crate) seeds: Option<u64>,
    /// The teacher's command for starting an engine.
    pub(crate) run: Option<String>,
}

impl GradeOptions {
    /// Whether this is the class list, the file of groups or the folder of `--add`.
    fn is_input(&self, path: &Path) -> bool {
        let mut inputs = self
            .class_list
            .iter()
            .chain(&self.groups)
            .chain(&self.added)
            .flat_map(|it| it.canonicalize());
        path.canonicalize()
            .is_ok_and(|path| inputs.any(|it| it == path))
    }

    pub(crate) fn trial(&self) -> course::Trial<'_> {
        course::Trial {
            seeds: self.seeds,
            only: None,
            secret: self.secret.as_deref().unwrap_or_default(),
            limit: self.limit * stages::LIMIT_FACTOR,
        }
    }
}

/// Grades these tasks and milestones. Without tasks, grades every chapter for which at least one
/// student submitted an answer. Returns whether every answer could be graded.
pub(crate) fn grade(
    workspace: &Workspace,
    tasks: &[&Task],
    milestones: &[Milestone],
    options: &GradeOptions,
) -> Result<bool, Failure> {
    results::remove_upload(options)?;
    let tasks_of_all = workspace.chapters.iter().flat_map(|chapter| &chapter.tasks);
    // The first stage stands for the course's file.
    let tasks_of_all = tasks_of_all.chain(workspace.course.first());
    let known = tasks_of_all.map(|task| Known::read(&workspace.root, task, tasks));
    let mut known = known.collect::<Result<Vec<_>, _>>()?;
    let mut all = read(Some(&workspace.root), &known, !tasks.is_empty(), options)?;
    let due = selection::select(workspace, tasks, &mut all);
    let ids = due.iter().map(|it| it.id());
    options
        .weights
        .check(ids.chain(milestones.iter().map(Milestone::to_string)))?;
    let prepare = || Banks::prepare(&workspace.root, milestones, &mut all.students);
    let banks = (!milestones.is_empty()).then(prepare).transpose()?;
    let (stages, asked): (Vec<_>, Vec<_>) = due.into_iter().partition(|it| it.is_stage());
    // If one task of a chapter is graded, keep the whole chapter, because all tasks of a chapter
    // are compiled together.
    known.retain(|it| asked.iter().any(|task| task.chapter == it.task.chapter));
    let mut bench = Bench::open(&workspace.root, &asked)?;
    for task in &asked {
        bench.add_to_tests(task, &witness::witness_code(task));
    }
    eprintln!(
        "Checking the book's own solutions on this machine.\n\
         (The first time, compiling takes about a minute.)"
    );
    let prepare = || Stages::prepare(Some(workspace), &stages, &all.students, options);
    let mut class = Class {
        root: &workspace.root,
        asked,
        misconceptions: RefCell::default(),
        stages: (!stages.is_empty()).then(prepare).transpose()?,
        banks,
        builder: Builder {
            bench: &bench,
            known: &known,
            limit: None,
        },
        options,
    };
    class.prove_solutions()?;
    let answers = |student: &Student<'_>| {
        let has_engine = class.stages.is_some() && student.engines().next().is_some();
        let to_try = student.answers().filter(|it| class.is_to_try(it));
        let banks = class.banks.as_ref().map_or(0, |_| banks::count(student));
        to_try.map(|_| 1).sum::<u32>() + u32::from(has_engine) + banks
    };
    grade_class(&all, options, answers, |student, interim| {
        class.grade_one(student, interim)
    })
}

/// Grades these stages of `course` without the repository, as `raft-grader` does. Returns whether
/// every engine could be graded.
pub(crate) fn grade_engines(
    course: &[Task],
    stages: &[&Task],
    options: &GradeOptions,
) -> Result<bool, Failure> {
    results::remove_upload(options)?;
    options.weights.check(stages.iter().map(|it| it.id()))?;
    let known: Vec<_> = course.first().map(Known::built_in).into_iter().collect();
    let all = read(None, &known, true, options)?;
    let stages = Stages::prepare(None, stages, &all.students, options)?;
    grade_class(
        &all,
        options,
        |student| student.engines().map(|_| 1).sum(),
        |student, interim| {
            let graded = stages.grade(student, interim)?;
            Ok(Score::new(student, graded.tasks, graded.notes))
        },
    )
}

/// Reads the submissions, and fails if there is nothing to grade.
fn read<'a>(
    root: Option<&Path>,
    known: &[Known<'a>],
    has_tasks: bool,
    options: &GradeOptions,
) -> Result<Submissions<'a>, Failure> {
    let mut all = handed_in::read(root, known, options)?;
    results::prepare(&mut all, options)?;
    // Print the notes before grading, so that the teacher need not wait for the scores.
    for note in all.problems.iter().chain(&all.notes) {
        eprintln!("{}", table::shown(note));
    }
    let has_work = |it: &Student<'_>| {
        let is_expected = all.is_single || options.run.is_some() || !it.sources.is_empty();
        it.answers().any(Answer::is_begun) || has_tasks && (is_expected || banks::count(it) > 0)
    };
    if all.students.iter().any(has_work) {
        return Ok(all);
    }
    for student in &all.students {
        for note in &student.notes {
            eprintln!("{}: {}", table::shown(&student.name), table::shown(note));
        }
    }
    if all.students.iter().any(|it| banks::count(it) > 0) {
        eprintln!("To grade the banks, name them: cargo exercise grade FOLDER bank");
    }
    Err(Failure::Failed(format!(
        "found no answers in {} (an unchanged starter does not count). It must be a platform's \
         download, or have a folder for each student. If it is one submission, add --single",
        options.submissions.display()
    )))
}

/// Finds the tasks whose starter or solution the grader cannot recognize without knowing the
/// chapter. `verify` reports these tasks as problems.
pub(crate) fn unrecognized(workspace: &Workspace, tasks: &[&Task]) -> Result<Vec<String>, Failure> {
    let all = workspace.chapters.iter().flat_map(|chapter| &chapter.tasks);
    let known = all.map(|task| Known::read(&workspace.root, task, &[]));
    let known = known.collect::<Result<Vec<_>, _>>()?;
    let is_found = |task: &Task| {
        let its = known.iter().find(|it| it.task.key() == task.key());
        its.is_some_and(|it| it.is_recognized(&known))
    };
    let lost = tasks.iter().filter(|task| !is_found(task));
    let lost = lost.map(|task| {
        format!(
            "{}: the grader cannot tell its solution from answers to other tasks. The first line \
             of the starter, or its public names, must differ from theirs",
            task.id()
        )
    });
    Ok(lost.collect())
}

/// The information needed to grade a student's answers.
struct Class<'a, 'b> {
    root: &'b Path,
    asked: Vec<&'a Task>,
    misconceptions: RefCell<Misconceptions>,
    stages: Option<Stages<'b>>,
    banks: Option<Banks<'b>>,
    builder: Builder<'a, 'b>,
    options: &'b GradeOptions,
}

impl<'a> Class<'a, '_> {
    /// Grades the book's own solutions, and sets the time limit for compiling.
    fn prove_solutions(&mut self) -> Result<(), Failure> {
        let of = |task: &Task| {
            self.builder
                .known
                .iter()
                .find(|it| it.task.key() == task.key())
        };
        let texts = self
            .asked
            .iter()
            .filter_map(|task| Some((*task, of(task)?.solution.clone())));
        let built = self.builder.build(&texts.collect::<Vec<_>>())?;
        self.builder.limit = Some(COMPILING);
        for (task, built) in built {
            let wrong = |what: &str| {
                Err(Failure::Failed(format!(
                    "nobody was graded, because the book's own solution to {} fails on this machine: \
                     {what}",
                    task.id()
                )))
            };
            let program = match built {
                Built::Ready(program) => program,
                Built::Broken(why) | Built::Unclear(why) => return wrong(&why),
            };
            for Trial { claim, outcome, .. } in self.try_all(task, &program)? {
                match scores::reason(&outcome) {
                    None => {}
                    Some(_) if matches!(outcome, Outcome::NotGraded(_)) => {}
                    Some(_) if outcome == Outcome::TooLong => {
                        return wrong("it took too long. Set a higher --limit");
                    }
                    Some(why) => return wrong(&format!("{}: {why}", claim.says)),
                }
            }
        }
        Ok(())
    }

    fn is_to_try(&self, answer: &Answer<'_>) -> bool {
        let is_asked = self
            .asked
            .iter()
            .any(|task| task.key() == answer.task.key());
        is_asked && answer.is_begun() && answer.text.is_ok()
    }

    fn grade_one(&self, student: &Student<'a>, interim: Interim<'_>) -> Result<Score, Failure> {
        let mut tasks = Vec::new();
        // Each round compiles one version of every task, because that takes only one run of cargo.
        for round in 0.. {
            let version = |task: &&Task| {
                student
                    .answers()
                    .filter(|it| it.task.key() == task.key())
                    .nth(round)
            };
            let answers: Vec<_> = self.asked.iter().map(version).collect();
            if round > 0 && answers.iter().all(Option::is_none) {
                break;
            }
            let to_try = answers.iter().flatten().filter(|it| self.is_to_try(it));
            let texts = to_try.filter_map(|it| Some((it.task, it.text.clone().ok()?)));
            let built = match versions::check_limit(round) {
                Ok(()) => self.builder.build(&texts.collect::<Vec<_>>())?,
                Err(why) => texts
                    .map(|it| (it.0, Built::Unclear(why.clone())))
                    .collect(),
            };
            let scores = self.asked.iter().zip(answers).map(|(task, answer)| {
                let built = built.iter().find(|it| it.0.key() == task.key());
                self.score(task, answer, built.map(|it| &it.1))
            });
            versions::improve(&mut tasks, scores.collect::<Result<_, _>>()?);
        }
        // This comes last, because compiling our wrong answers replaces the student's programs.
        for (task, score) in self.asked.iter().zip(&mut tasks) {
            let test = |wrong: &Wrong| self.try_wrong(task, wrong);
            self.misconceptions.borrow_mut().add_to(score, task, test)?;
        }
        let mut notes = Vec::new();
        if let Some(stages) = &self.stages {
            let graded = stages.grade(student, &|it| interim([tasks.clone(), it].concat()))?;
            tasks.extend(graded.tasks);
            notes = graded.notes;
        }
        if let Some(banks) = &self.banks {
            tasks.extend(banks.grade(student, &mut notes)?);
        }
        Ok(Score::new(student, tasks, notes))
    }

    fn score(
        &self,
        task: &Task,
        answer: Option<&Answer<'_>>,
        built: Option<&Built>,
    ) -> Result<TaskScore, Failure> {
        let untried = |state, why| Ok(TaskScore::untried(task, answer, state, why));
        let Some(answer) = answer else {
            return untried(State::Missing, None);
        };
        if let Err(why) = &answer.text {
            return untried(State::Broken, Some(format!("the file {why}")));
        }
        match built {
            None => untried(State::NotBegun, None),
            Some(Built::Broken(why)) => untried(State::Broken, Some(why.clone())),
            Some(Built::Unclear(why)) => untried(State::NotGraded, Some(why.clone())),
            Some(Built::Ready(program)) => match self.try_all(task, program) {
                Ok(tried) => {
                    let stubs = stubs::read(self.root, task)?;
                    Ok(TaskScore::tried(task, answer, &tried, &stubs))
                }
                Err(Failure::Failed(why)) => untried(State::NotGraded, Some(why)),
                Err(other) => Err(other),
            },
        }
    }

    /// Tests one of our wrong answers. No mark depends on it, so one that cannot be tested has no
    /// results, and matches no student's answer.
    fn try_wrong(&self, task: &'a Task, wrong: &Wrong) -> Result<Failures, Failure> {
        let trials = verify::wrong_answer(self.root, task, wrong).and_then(|text| {
            match self.builder.build(&[(task, text)])?.pop() {
                Some((_, Built::Ready(program))) => self.try_all(task, &program),
                _ => Ok(Vec::new()),
            }
        });
        match trials {
            Err(Failure::Failed(_)) => Ok(Failures::new()),
            trials => Ok(trials?.iter().map(|it| scores::judged(it).why).collect()),
        }
    }

    fn try_all<'t>(&self, task: &'t Task, program: &Path) -> Result<Vec<Trial<'t>>, Failure> {
        let scratch = self.builder.bench.scratch()?;
        witness::try_all(task, program, self.options.limit, &scratch)
    }
}
