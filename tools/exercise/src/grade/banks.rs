//! Grades the project "Your own bank". Each milestone is a task, and each promise a claim.

use std::path::Path;
use std::time::Instant;

use bank_judge::{Promise, Verdict};
use catalogue::Claim;
use start::Chapter;
use start::bank::FOLDER;

use super::crate_search::{self, Found, PARSER};
use super::handed_in::Student;
use super::scores::{self, ClaimScore, Score, State, TaskScore};
use super::{GradeOptions, copies, crates, versions, witness};
use crate::bank::{FOUNDATION, Milestone};
use crate::compile;
use crate::failure::Failure;
use crate::lesson::{Built, Crate, Runner};

const UNDECIDED: &str = "the judge reached no verdict. Grade again when this machine is idle. \
    If the ? recurs, the bank probably hangs: read the statement, count that promise as broken, \
    and enter the mark by hand";
const NOT_STARTED: &str = "The bank's commands are not connected yet. To begin, follow the steps \
    at the top of src/order.rs.";

/// Grades these milestones, and no other tasks. Returns whether all banks could be graded.
pub(crate) fn grade(
    root: &Path,
    milestones: &[Milestone],
    options: &GradeOptions,
) -> Result<bool, Failure> {
    options
        .weights
        .check(milestones.iter().map(Milestone::to_string))?;
    let mut all = crate_search::students(options, FOLDER)?;
    let banks = Banks::prepare(root, milestones, &mut all.students)?;
    super::grade_class(&all, options, count, |student, _| {
        let mut notes = Vec::new();
        let tasks = banks.grade(student, &mut notes)?;
        Ok(Score::new(student, tasks, notes))
    })
}

/// The number of banks that a student has handed in.
pub(super) fn count(student: &Student<'_>) -> u32 {
    crate_search::find(student, FOLDER).iter().map(|_| 1).sum()
}

pub(super) struct Banks<'a> {
    runner: Runner<'a>,
    milestones: &'a [Milestone],
    solution: Crate,
    /// The code that every student is given.
    starter: String,
}

impl<'a> Banks<'a> {
    /// Fails unless our own bank runs here. Gives a note to students who have the same code.
    pub(super) fn prepare(
        root: &'a Path,
        milestones: &'a [Milestone],
        students: &mut [Student<'_>],
    ) -> Result<Self, Failure> {
        eprintln!("Checking the book's own bank on this machine.");
        let solution = start::bank::solution(root)
            .map_err(|error| Failure::Failed(format!("cannot read the book's bank: {error}")))?;
        let solution = Crate::new(root.join(FOLDER), solution);
        let chapter = Chapter::new(11).expect("the bank begins as chapter 11's program");
        let mut runner = Runner::open(root, chapter, compile::WAIT)?;
        let problem = match runner.build_executable(&solution)? {
            Built::Ready(executable) => {
                let score = judge(&executable, &runner.scratch()?, FOUNDATION)?;
                score.statement.or(score.why)
            }
            Built::Broken { errors, .. } => Some(errors),
        };
        if let Some(why) = problem {
            return Err(Failure::Failed(format!(
                "nobody was graded, because the book's own bank fails on this machine:\n{why}"
            )));
        }
        runner.patience = crates::COMPILING;
        let starter = runner.book.code() + &solution.text(PARSER);
        copies::note_same(students, |student| {
            let banks = crate_search::find(student, FOLDER).into_iter();
            let banks = banks.flat_map(|it| Crate::read(&it.folder));
            let own = banks
                .filter(|it| !it.is_copy_of(&solution))
                .map(|it| it.code());
            let own = own.filter(|it| copies::is_telling(it, &starter));
            own.map(|it| ("the bank".to_owned(), copies::essence("", &it)))
                .collect()
        });
        Ok(Banks {
            runner,
            milestones,
            solution,
            starter,
        })
    }

    /// In each milestone, the best of the student's banks counts.
    pub(super) fn grade(
        &self,
        student: &Student<'_>,
        notes: &mut Vec<String>,
    ) -> Result<Vec<TaskScore>, Failure> {
        let mut best = self.untried();
        let mut banks = crate_search::find(student, FOLDER);
        if let Some(why) = crate_search::crowd(student, &banks) {
            for task in &mut best {
                task.leave_open(&why);
            }
            return Ok(best);
        }
        notes.extend(crate_search::remove_spare_copies(
            &mut banks,
            &self.solution,
        ));
        let has_own =
            (banks.iter()).any(|it| !self.resembles_ours(it) && !versions::is_discarded(&it.main));
        for (place, bank) in banks.iter().enumerate() {
            let mut tasks = self.untried();
            let allowed = versions::check_limit(place).map_err(Failure::Failed);
            match allowed.and_then(|()| self.try_all(bank, &mut tasks)) {
                Err(Failure::Failed(why)) => tasks.iter_mut().for_each(|it| it.leave_open(&why)),
                other => other?,
            }
            let resembles_ours = self.resembles_ours(bank);
            for task in &mut tasks {
                task.file = Some(bank.main.clone());
                task.resembles_the_solution = resembles_ours;
                if resembles_ours && has_own {
                    task.doubt_edited_copy(&bank.main);
                }
            }
            versions::improve(&mut best, tasks);
        }
        // A student may have started `mine/bank`, and then gone on typing in `mine/small`.
        if let Some(why) = crate_search::misplaced_bank(student) {
            for task in best.iter_mut().filter(|it| it.held < it.claims.len()) {
                task.leave_open(&why);
            }
        } else if banks.is_empty() && !student.entries.is_empty() {
            notes.push(format!("found no bank, such as {FOLDER}"));
        }
        Ok(best)
    }

    fn untried(&self) -> Vec<TaskScore> {
        let task = |milestone: &Milestone| TaskScore {
            task: milestone.to_string(),
            title: milestone.title().to_owned(),
            claims: milestone.promises().map(untried).collect(),
            ..TaskScore::default()
        };
        self.milestones.iter().map(task).collect()
    }

    fn resembles_ours(&self, bank: &Found) -> bool {
        let ours = self.solution.code();
        let part = |text: &str| copies::essence("", text);
        Crate::read(&bank.folder)
            .is_ok_and(|it| copies::has_most(&it.code(), [&self.starter, &ours, &ours], part))
    }

    fn try_all(&self, bank: &Found, tasks: &mut [TaskScore]) -> Result<(), Failure> {
        let bank = Crate::read(&bank.folder)?;
        if is_starter(&bank) {
            for task in tasks {
                (task.state, task.why) = (State::NotBegun, Some(NOT_STARTED.to_owned()));
            }
            return Ok(());
        }
        match self.runner.build_executable(&bank)? {
            Built::Broken { summary, errors } => {
                let why = scores::shortened(&format!("The crate {summary}.\n{errors}"));
                for task in tasks {
                    (task.state, task.why) = (State::Broken, Some(why.clone()));
                }
            }
            Built::Ready(executable) => {
                let is_ours = bank.is_copy_of(&self.solution);
                for (task, claims) in tasks.iter_mut().zip(self.judge_all(&executable)?) {
                    (task.state, task.is_the_solution) = (State::Tried, is_ours);
                    task.set_claims(claims);
                }
            }
        }
        Ok(())
    }

    /// Judges the milestones side by side, because a scene spends most of its time waiting.
    fn judge_all(&self, executable: &Path) -> Result<Vec<Vec<ClaimScore>>, Failure> {
        let scratch = self.runner.scratch()?;
        let foundation = judge(executable, &scratch, FOUNDATION)?;
        let score = |promise: &Promise| {
            if promise.name == FOUNDATION.name {
                Ok(foundation.clone())
            } else if foundation.holds {
                judge(executable, &scratch, promise)
            } else {
                Ok(self.skipped(promise, &foundation))
            }
        };
        witness::in_parallel(self.milestones, |it| it.promises().map(score).collect())
    }

    /// Scores a promise of a bank that has not kept the foundation. Only the first promise that is
    /// due shows the statement; unless `bank.1` is left out, that is the foundation itself.
    fn skipped(&self, promise: &Promise, foundation: &ClaimScore) -> ClaimScore {
        let first = self.milestones.iter().flat_map(|it| it.promises()).next();
        let is_first = first.is_some_and(|it| it.name == promise.name);
        let note = format!(
            "Not judged, because it depends on the first promise of bank.1:\n{}.",
            FOUNDATION.text
        );
        let with_note = |text: &Option<String>| {
            let text = text.as_ref().filter(|_| is_first)?;
            Some(format!("{note}\n\n{text}"))
        };
        ClaimScore {
            is_graded: foundation.is_graded,
            statement: with_note(&foundation.statement),
            why: if foundation.is_graded {
                with_note(&foundation.why).or(Some(note))
            } else {
                // Tasks with the same reason share one note under "Please check".
                foundation.why.clone()
            },
            ..untried(promise)
        }
    }
}

/// Whether the crate has the supplied parser, but neither uses it nor has commands of its own. There
/// is no text to compare it with, because the starter is a copy of the student's own program.
fn is_starter(bank: &Crate) -> bool {
    let parser = bank.text(PARSER);
    let rest = bank.code().replacen(&*parser, "", 1).to_lowercase();
    let signs = ["mod order", "order.rs", "ordercommand", "deposit"];
    !parser.is_empty() && !signs.iter().any(|it| rest.contains(it))
}

fn untried(promise: &Promise) -> ClaimScore {
    ClaimScore::untried(&Claim {
        test: promise.name.to_owned(),
        says: promise.text.to_owned(),
    })
}

fn judge(executable: &Path, scratch: &Path, promise: &Promise) -> Result<ClaimScore, Failure> {
    let (began, mut score) = (Instant::now(), untried(promise));
    match bank_judge::judge(executable, scratch, promise)? {
        Verdict::Kept => score.holds = true,
        // It is not shortened, because its conclusion comes last.
        Verdict::Broken(report) => {
            let command = format!("cargo exercise test bank.{}", promise.milestone);
            score.why = Some(format!(
                "{}\nTo try it yourself: {command}",
                report.statement
            ));
        }
        Verdict::Undecided(report) => {
            score.leave_open(&format!("{UNDECIDED}\n\n{}", report.statement));
            score.statement = Some(report.statement);
        }
        _ => score.leave_open(UNDECIDED),
    }
    score.seconds = began.elapsed().as_secs_f64().round();
    Ok(score)
}
