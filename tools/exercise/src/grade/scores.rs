//! The results, in the format of `scores.json`.
//!
//! Each claim is worth one point. Tasks that were not submitted still count towards the maximum
//! score.

use std::collections::BTreeSet;
use std::path::{Path, PathBuf};
use std::rc::Rc;

use catalogue::{Claim, Task};
use serde::{Serialize, Serializer};

use super::handed_in::Student;
use super::interpreter;
use super::known::Likeness;
use super::search::{Answer, listed};
use super::witness::Trial;
use crate::claims::{self, Outcome};
use crate::course::{self, Scored, Verdict};
use crate::failure::Failure;
use crate::stubs::{self, Stub};

/// The maximum length of an explanation. The rest is cut off.
const MAX_CHARACTERS: usize = 4000;

/// Runs a stage on an engine, whose files exist as long as this value.
pub(crate) type Rerun = Rc<dyn Fn(&course::Trial<'_>) -> Result<Scored, Failure>>;

#[derive(Serialize)]
pub(crate) struct Scores {
    /// False if grading was stopped before the last student.
    pub(crate) is_complete: bool,
    /// The time limit for a task, in seconds.
    pub(crate) limit: u64,
    /// Notes on the whole class, and on files that belong to no student.
    pub(crate) notes: Vec<String>,
    /// The name of the file to import, if there is a class list.
    #[serde(skip_serializing_if = "Option::is_none")]
    pub(crate) upload: Option<&'static str>,
    pub(crate) students: Vec<Score>,
}

#[derive(Default, Serialize)]
pub(crate) struct Score {
    /// The name of the student's folder, or the prefix of the student's files.
    pub(crate) student: String,
    /// The student's name, without anything added by a learning platform.
    pub(crate) name: String,
    /// The learning platform's id for the student, or else the name of the folder.
    pub(crate) id: String,
    /// The number of claims that hold.
    pub(crate) held: usize,
    /// The number of claims without a verdict. Unless it is 0, `held` is not a mark.
    pub(crate) not_graded: usize,
    /// The total number of claims.
    pub(crate) claims: usize,
    /// The percentage of claims that hold, rounded down.
    pub(crate) percent: usize,
    /// The mark under the teacher's weights, rounded to hundredths.
    #[serde(skip_serializing_if = "Option::is_none")]
    pub(crate) weighted_percent: Option<f64>,
    pub(crate) tasks: Vec<TaskScore>,
    /// Files that were not graded, and decisions that the teacher should know about.
    pub(crate) notes: Vec<String>,
    /// The notes that ask nothing of the teacher.
    #[serde(skip)]
    pub(crate) facts: Vec<String>,
}

#[derive(Clone, Default, Serialize)]
pub(crate) struct TaskScore {
    /// The task's number, such as `01.2`.
    pub(crate) task: String,
    pub(crate) title: String,
    pub(crate) state: State,
    /// The answer's path below the student's folder. If the student's files are not in a single
    /// folder, the path is relative to the folder with all submissions.
    #[serde(serialize_with = "as_text")]
    pub(crate) file: Option<PathBuf>,
    /// Whether the answer is the book's own solution.
    pub(crate) is_the_solution: bool,
    /// Whether an engine or a bank has most of our solution.
    #[serde(skip)]
    pub(crate) resembles_the_solution: bool,
    pub(crate) held: usize,
    pub(crate) claims: Vec<ClaimScore>,
    /// Why claims were not tested: the compiler's errors, for example.
    pub(crate) why: Option<String>,
    /// The version of the interpreter or compiler, if it is known.
    #[serde(skip_serializing_if = "Option::is_none")]
    pub(crate) interpreter: Option<String>,
    /// Errors that a newer interpreter may not have. Unlike other reasons for an open mark, they
    /// are shown to the student.
    #[serde(skip)]
    pub(crate) doubtful_errors: Option<String>,
    /// The other versions that were graded, each with its score.
    #[serde(skip)]
    pub(crate) others: Vec<String>,
    /// The text of `file`.
    #[serde(skip)]
    pub(crate) code: Option<String>,
    #[serde(skip)]
    pub(crate) rerun: Option<Rerun>,
}

/// Of two versions with the same score, the one with the later state tells the student more.
#[derive(Clone, Copy, Debug, Default, PartialEq, Eq, PartialOrd, Ord, Serialize)]
#[serde(rename_all = "snake_case")]
pub(crate) enum State {
    #[default]
    Missing,
    /// The answer is the starter.
    NotBegun,
    /// The answer could not be read, or does not compile.
    Broken,
    Tried,
    /// Some or all claims have no verdict, for a reason that says nothing about the answer.
    NotGraded,
}

impl State {
    pub(super) fn words(self) -> &'static str {
        match self {
            State::Missing => "not handed in",
            State::NotBegun => "not started",
            State::Broken => "does not compile or start",
            State::Tried => "graded",
            State::NotGraded => "not graded",
        }
    }
}

#[derive(Clone, Debug, Serialize)]
#[allow(
    clippy::struct_excessive_bools,
    reason = "`scores.json` fixes two of them"
)]
pub(crate) struct ClaimScore {
    /// The test's name.
    pub(crate) test: String,
    /// The description of the claim.
    pub(crate) claim: String,
    /// Whether the claim earns its point.
    pub(crate) holds: bool,
    /// Whether the test passed, but earns nothing because a stub does as well as the answer.
    #[serde(skip)]
    pub(crate) is_vacuous: bool,
    /// Whether another failure stopped the test. Unlike a claim that is not graded, it earns nothing.
    #[serde(skip)]
    pub(crate) is_not_judged: bool,
    /// False if it is not known whether the claim holds.
    pub(crate) is_graded: bool,
    /// The duration of the test.
    pub(crate) seconds: f64,
    pub(crate) why: Option<String>,
    /// The statement of the bank's judge, if it reached no verdict. Unlike the rest of `why`, it is
    /// shown to the student.
    #[serde(skip)]
    pub(crate) statement: Option<String>,
    /// The misconception behind this failure, if the answer's failures single one out.
    pub(crate) misconception: Option<String>,
}

impl Score {
    pub(crate) fn new(
        student: &Student<'_>,
        mut tasks: Vec<TaskScore>,
        notes: Vec<String>,
    ) -> Self {
        for task in &mut tasks {
            // A feature that is unstable here may be stable in the student's Rust.
            if task.state == State::Broken
                && let Some(errors) = task.why.take_if(|it| it.contains("error[E0658]"))
            {
                task.interpreter = interpreter::version("rustc", Path::new("."));
                task.doubt_interpreter(&errors);
            }
            let misfit = student.misfit.as_ref().filter(|_| task.held == 0);
            // An answer that was not found may still have been handed in.
            let is_absent = matches!(task.state, State::Missing | State::NotBegun);
            let obstacle = student.obstacles.first().filter(|_| is_absent);
            if let Some(why) = student.crowd.as_ref().or(obstacle) {
                task.leave_open(why);
            } else if let Some(doubt) = student.unread.as_ref().or(misfit) {
                task.doubt_failures(|_| Some(doubt.clone()));
            }
        }
        let mut score = Score {
            student: student.id.clone(),
            name: student.name.clone(),
            id: student.platform_id.clone(),
            notes: [student.notes.clone(), notes].concat(),
            ..Score::default()
        };
        score.set_tasks(tasks);
        score
    }

    pub(super) fn set_tasks(&mut self, tasks: Vec<TaskScore>) {
        self.held = tasks.iter().map(|task| task.held).sum();
        self.not_graded = tasks.iter().map(TaskScore::not_graded).sum();
        self.claims = tasks.iter().map(|task| task.claims.len()).sum();
        self.percent = self.held * 100 / self.claims.max(1);
        self.tasks = tasks;
    }

    /// Adds a note that asks nothing of the teacher.
    pub(super) fn record(&mut self, fact: String) {
        self.notes.push(fact.clone());
        self.facts.push(fact);
    }

    /// The total, in words.
    pub(crate) fn total(&self) -> String {
        let held = format!("{} of {}", self.held, self.claims);
        match (self.not_graded, self.weighted_percent) {
            (open, _) if open == self.claims => "not graded".to_owned(),
            (0, None) => format!("{held} ({} %)", self.percent),
            (0, Some(percent)) => format!("{held} (weighted: {percent} %)"),
            (open, _) => format!("{held}, {open} not graded"),
        }
    }

    pub(super) fn interpreters(&self) -> BTreeSet<&str> {
        self.tasks
            .iter()
            .filter_map(|it| it.interpreter.as_deref())
            .collect()
    }

    /// Everything that the teacher should check: work that was not graded, copies, and the notes.
    pub(super) fn remarks(&self) -> Vec<String> {
        let mut reasons: Vec<(&str, Vec<&str>)> = Vec::new();
        for task in self.tasks.iter().filter(|it| it.state == State::NotGraded) {
            let why = task.why.as_deref().unwrap_or_default();
            match reasons.iter_mut().find(|it| it.0 == why) {
                Some((_, tasks)) => tasks.push(&task.task),
                None => reasons.push((why, vec![&task.task])),
            }
        }
        let mut remarks = Vec::new();
        for (why, tasks) in &reasons {
            let start: Vec<_> = why.lines().take(2).collect();
            remarks.push(format!(
                "not graded in {}: {}",
                tasks.join(", "),
                start.join(" ")
            ));
        }
        let copied = self.tasks.iter().filter(|task| task.is_the_solution);
        let copied: Vec<_> = copied.map(|task| task.task.as_str()).collect();
        if !copied.is_empty() {
            remarks.push(format!(
                "copied from the book's solution: {}",
                copied.join(", ")
            ));
        }
        let is_edited =
            |it: &&TaskScore| it.resembles_the_solution && !it.is_the_solution && it.held > 0;
        let edited: Vec<_> = self
            .tasks
            .iter()
            .filter(is_edited)
            .map(|it| &*it.task)
            .collect();
        if !edited.is_empty() {
            remarks.push(format!(
                "the graded code has most of the book's solution: {}",
                edited.join(", ")
            ));
        }
        let is_new = |note: &&String| reasons.iter().all(|it| !it.0.starts_with(*note));
        remarks.extend(self.notes.iter().filter(is_new).cloned());
        remarks
    }
}

impl TaskScore {
    /// A task whose claims were not tested.
    pub(crate) fn untried(
        task: &Task,
        answer: Option<&Answer<'_>>,
        state: State,
        why: Option<String>,
    ) -> Self {
        let claims = task.about.claims.iter();
        let mut score = Self::of(task, answer, state, claims.map(ClaimScore::untried), why);
        for claim in &mut score.claims {
            claim.is_graded = state != State::NotGraded;
        }
        score
    }

    pub(crate) fn tried(
        task: &Task,
        answer: &Answer<'_>,
        trials: &[Trial<'_>],
        stubs: &[Stub],
    ) -> Self {
        let is_stub = stubs::do_as_well(stubs, trials.iter().map(|it| (it.claim, &it.outcome)));
        let claims = trials.iter().map(judged).map(|mut claim| {
            if is_stub && claim.holds {
                (claim.holds, claim.is_vacuous) = (false, true);
                claim.why = Some(format!("Passed, but not counted. {}", stubs::EXPLANATION));
            }
            claim
        });
        Self::of(task, Some(answer), State::Tried, claims, None)
    }

    /// A stage of the course, with the grader's results.
    pub(crate) fn of_stage(
        stage: &Task,
        answer: Option<&Answer<'_>>,
        scored: Result<Scored, Failure>,
    ) -> Result<Self, Failure> {
        let (checks, why_not_all) = match scored {
            Ok(scored) => (scored.checks, scored.why_not_all),
            Err(Failure::Failed(why)) => (Vec::new(), why),
            Err(other) => return Err(other),
        };
        let claims = stage.about.claims.iter().map(|claim| {
            let mut score = ClaimScore::untried(claim);
            let Some(check) = checks.iter().find(|it| it.name == claim.test) else {
                score.leave_open(&why_not_all);
                return score;
            };
            score.seconds = check.seconds;
            match &check.verdict {
                Verdict::Holds => score.holds = true,
                Verdict::NotGraded(why) => score.leave_open(why),
                Verdict::Fails(why) => {
                    score.why = Some(shortened(why));
                    score.misconception.clone_from(&check.mistake);
                }
            }
            score
        });
        Ok(Self::of(stage, answer, State::Tried, claims, None))
    }

    /// Takes the score of another version if that is better. Claims that may still hold count first,
    /// so work that was not graded never loses to a lower mark.
    pub(super) fn improve(&mut self, mut other: Self) {
        let merit = |it: &Self| (it.held + it.not_graded(), it.held, it.state);
        if merit(&other) > merit(self) {
            std::mem::swap(self, &mut other);
        }
        self.others.append(&mut other.others);
        // The members of a group may hand in the same file.
        let other = other
            .file_and_score()
            .filter(|it| Some(it) != self.file_and_score().as_ref());
        self.others.extend(other);
    }

    fn file_and_score(&self) -> Option<String> {
        Some(format!(
            "{} ({})",
            self.file.as_ref()?.display(),
            self.in_words()
        ))
    }

    /// The score, or why there is none.
    pub(crate) fn in_words(&self) -> String {
        match self.state {
            State::Tried => format!("{} of {}", self.held, self.claims.len()),
            other => other.words().to_owned(),
        }
    }

    /// Says which of several versions counts.
    pub(super) fn choice(&self) -> Option<String> {
        let best = self.file_and_score().filter(|_| !self.others.is_empty())?;
        Some(format!(
            "in {}, {best} counts, not {}",
            self.task,
            listed(&self.others)
        ))
    }

    /// Leaves each failed claim open for whose explanation `doubt` returns a reason.
    pub(super) fn doubt_failures(&mut self, doubt: impl Fn(&str) -> Option<String>) {
        let mut claims = std::mem::take(&mut self.claims);
        for claim in claims.iter_mut().filter(|it| it.is_graded && !it.holds) {
            if let Some(why) = doubt(claim.why.as_deref().unwrap_or_default()) {
                claim.leave_open(&why);
            }
        }
        self.set_claims(claims);
    }

    /// The number of claims without a verdict.
    pub(super) fn not_graded(&self) -> usize {
        self.claims.iter().filter(|claim| !claim.is_graded).count()
    }

    /// Whether a claim was tested to its end.
    pub(super) fn has_verdicts(&self) -> bool {
        matches!(self.state, State::Tried | State::NotGraded)
            && self.not_graded() < self.claims.len()
    }

    /// Takes the claims' results. If one of them has no verdict, the task is not graded.
    pub(super) fn set_claims(&mut self, claims: Vec<ClaimScore>) {
        if let Some(open) = claims.iter().find(|claim| !claim.is_graded) {
            self.state = State::NotGraded;
            self.why = open.why.clone().or(self.why.take());
        }
        self.held = claims.iter().filter(|claim| claim.holds).count();
        self.claims = claims;
    }

    /// Records that the answer does not start, perhaps because the interpreter is too old.
    pub(super) fn doubt_interpreter(&mut self, errors: &str) {
        self.leave_open(&interpreter::doubt(self.interpreter.as_deref(), errors));
        self.doubtful_errors = Some(shortened(errors));
    }

    /// Records that no claim could be tested.
    pub(super) fn leave_open(&mut self, why: &str) {
        (self.state, self.why) = (State::NotGraded, Some(shortened(why)));
        (self.held, self.doubtful_errors) = (0, None);
        for claim in &mut self.claims {
            (claim.holds, claim.is_graded, claim.statement) = (false, false, None);
        }
    }

    fn of(
        task: &Task,
        answer: Option<&Answer<'_>>,
        state: State,
        claims: impl Iterator<Item = ClaimScore>,
        why: Option<String>,
    ) -> Self {
        let mut score = TaskScore {
            task: task.id(),
            title: task.about.title.clone(),
            state,
            file: answer.map(|answer| answer.file.clone()),
            code: answer.and_then(|it| it.text.clone().ok()),
            is_the_solution: answer.is_some_and(|it| it.likeness == Likeness::Solution),
            resembles_the_solution: task.is_stage()
                && answer.is_some_and(|it| it.resembles.contains(&task.about.number)),
            why: why.map(|why| shortened(&why)),
            ..TaskScore::default()
        };
        score.set_claims(claims.collect());
        if let Some(copy) = answer.filter(|it| {
            it.likeness == Likeness::Neither && it.borrowed.contains(&task.about.number)
        }) {
            score.doubt_edited_copy(&copy.file);
        }
        score
    }

    /// Withholds the points of an edited copy of our solution that is beside the student's own work.
    /// Failed claims stay failed, so another version that is as good settles the mark.
    pub(super) fn doubt_edited_copy(&mut self, file: &Path) {
        let why = format!(
            "{} has most of the book's solution, and is not the only version. Remove the ones \
             that do not count",
            file.display()
        );
        let mut claims = std::mem::take(&mut self.claims);
        for claim in claims.iter_mut().filter(|it| it.holds) {
            claim.holds = false;
            claim.leave_open(&why);
        }
        self.set_claims(claims);
    }
}

impl ClaimScore {
    pub(super) fn untried(claim: &Claim) -> Self {
        ClaimScore {
            test: claim.test.clone(),
            claim: claim.says.clone(),
            holds: false,
            is_vacuous: false,
            is_not_judged: false,
            is_graded: true,
            seconds: 0.0,
            why: None,
            statement: None,
            misconception: None,
        }
    }

    /// Whether the answer loses the point for this claim through a mistake.
    pub(crate) fn fails(&self) -> bool {
        self.is_graded && !self.holds && !self.is_vacuous
    }

    pub(super) fn leave_open(&mut self, why: &str) {
        (self.is_graded, self.why) = (false, Some(shortened(why)));
    }
}

/// A name from an archive need not be UTF-8.
#[allow(clippy::ref_option, reason = "serde passes a reference to the field")]
fn as_text<S: Serializer>(path: &Option<PathBuf>, to: S) -> Result<S::Ok, S::Error> {
    path.as_ref().map(|it| it.to_string_lossy()).serialize(to)
}

pub(super) fn judged(trial: &Trial<'_>) -> ClaimScore {
    ClaimScore {
        holds: trial.outcome == Outcome::Holds,
        is_not_judged: matches!(trial.outcome, Outcome::NotJudged { .. }),
        is_graded: !matches!(trial.outcome, Outcome::NotGraded(_)),
        // Round to hundredths of a second: further digits would only be timing noise.
        seconds: (trial.took.as_secs_f64() * 100.0).round() / 100.0,
        why: reason(&trial.outcome).map(|why| shortened(&why)),
        ..ClaimScore::untried(trial.claim)
    }
}

/// Why a claim does not hold, if so.
pub(crate) fn reason(outcome: &Outcome) -> Option<String> {
    let why = match outcome {
        Outcome::Holds => return None,
        Outcome::Open(what) => format!("not implemented yet: {what}"),
        Outcome::Fails { why, .. } | Outcome::Died(why) | Outcome::NotGraded(why) => why.clone(),
        Outcome::NotJudged { why, .. } => format!("{}{why}", claims::NOT_JUDGED),
        Outcome::TooLong => "it was stopped at the time limit".to_owned(),
        Outcome::NotTried => "it was not tested".to_owned(),
    };
    Some(why)
}

pub(super) fn shortened(text: &str) -> String {
    match text.char_indices().nth(MAX_CHARACTERS) {
        Some((end, _)) => format!("{} …", &text[..end]),
        None => text.to_owned(),
    }
}
