//! Grades the programs that students wrote while following a chapter: `grade DIR 05.program`.

use std::collections::BTreeSet;
use std::path::Path;
use std::time::Duration;

use catalogue::Claim;
use start::{Chapter, MINE};

use super::handed_in::Student;
use super::scores::{self, ClaimScore, Score, State, TaskScore};
use super::witness::Trial;
use super::{GradeOptions, banks, crate_search, versions};
use crate::claims::Outcome;
use crate::compile;
use crate::failure::Failure;
use crate::lesson::{Built, Crate, LIMIT_FACTOR, MAIN, Runner, Tests};
use crate::process::Patience;

/// The time limit for compiling a crate, with the dependencies that the student has added.
pub(super) const COMPILING: Patience = Patience {
    limit: Some(Duration::from_secs(600)),
    remark: None,
};
/// A test that fails after this time may have missed a deadline because the machine was busy.
const SLOW: Duration = Duration::from_secs(2);

/// Grades each student's crate. Returns whether all could be graded.
pub(crate) fn grade(
    root: &Path,
    chapter: Chapter,
    options: &GradeOptions,
) -> Result<bool, Failure> {
    options.weights.check([format!("{chapter}.program")])?;
    let all = crate_search::students(options, chapter.crate_folder())?;
    eprintln!("Checking the book's own program on this machine.");
    let mut runner = Runner::open(root, chapter, compile::WAIT)?;
    let claims = runner.claims(&build_book(&runner)?)?;
    runner.patience = COMPILING;
    let class = Class {
        runner,
        chapter,
        programs: programs(root)?,
        claims,
        options,
    };
    class.check_machine()?;
    super::grade_class(&all, options, |_| 1, |it, _| class.grade(it))
}

fn build_book(runner: &Runner<'_>) -> Result<Tests, Failure> {
    match runner.build(&runner.book)? {
        Built::Ready(tests) => Ok(tests),
        Built::Broken { errors, .. } => Err(Failure::Failed(format!(
            "could not compile the book's own program with its tests:\n{errors}"
        ))),
    }
}

/// The book's program at the end of a chapter or a sitting.
struct Program {
    chapter: Chapter,
    lines: BTreeSet<String>,
}

/// Reads all programs, in the book's order.
fn programs(root: &Path) -> Result<Vec<Program>, Failure> {
    let mut programs = Vec::new();
    for whole in (0..=u8::MAX).filter_map(Chapter::new) {
        let sittings = (0..).map_while(|page| whole.sitting(page));
        let earlier = sittings.filter(|it| Some(*it) != whole.last_sitting());
        for chapter in earlier.chain([whole]) {
            if let Some(folder) = chapter.finished(root).ok().filter(|it| it.is_dir()) {
                let lines = Crate::read(&folder)?.lines();
                programs.push(Program { chapter, lines });
            }
        }
    }
    Ok(programs)
}

struct Class<'a> {
    runner: Runner<'a>,
    chapter: Chapter,
    programs: Vec<Program>,
    claims: Vec<Claim>,
    options: &'a GradeOptions,
}

impl Class<'_> {
    fn limit(&self) -> Duration {
        self.options.limit * LIMIT_FACTOR
    }

    /// Fails unless the book's program passes now, in half of the time that a student gets.
    fn check_machine(&self) -> Result<(), Failure> {
        let tests = build_book(&self.runner)?;
        let trials = self
            .runner
            .try_all(&tests, &self.claims, self.limit() / 2)?;
        match trials.iter().find_map(|it| scores::reason(&it.outcome)) {
            None => Ok(()),
            Some(why) => Err(Failure::Failed(format!(
                "the book's own program fails on this machine. Grade again when it is idle, or \
                 with a higher --limit.\n{why}"
            ))),
        }
    }

    /// Finds out whether a crate belongs to another chapter: it equals that chapter's program, or
    /// is closest to a later one. Being close to an earlier one only means that it is unfinished.
    fn other_chapter(&self, folder: &Path) -> Option<Chapter> {
        let (lines, due) = (Crate::read(folder).ok()?.lines(), self.runner.book.lines());
        let distance = |other: &BTreeSet<String>| lines.symmetric_difference(other).count();
        let copied = self.programs.iter().find(|it| it.lines == lines);
        let later = self.programs.iter().skip_while(|it| it.lines != due);
        let closest = copied.or_else(|| later.min_by_key(|it| distance(&it.lines)))?;
        // A crate in a style of its own is closest to the shortest program, but shares little with it.
        let is_similar = 2 * lines.intersection(&closest.lines).count() > closest.lines.len();
        (is_similar && closest.lines != due).then_some(closest.chapter)
    }

    fn grade(&self, student: &Student<'_>) -> Result<Score, Failure> {
        let mut best = TaskScore {
            task: format!("{}.program", self.chapter),
            title: format!("The program of chapter {}", self.chapter),
            claims: self.claims.iter().map(ClaimScore::untried).collect(),
            ..TaskScore::default()
        };
        let (untried, mut notes) = (best.clone(), Vec::new());
        let mut crates = crate_search::find(student, self.chapter.crate_folder());
        let has_usual = crates.iter().any(|it| it.has_usual_name);
        // `cargo start --finished` writes our program of any chapter into a folder of any name.
        crates.retain(|it| {
            let other = self.other_chapter(&it.folder);
            let Some(other) = other.filter(|_| !it.has_usual_name) else {
                return true;
            };
            let is_extra = has_usual || it.folder.parent().is_some_and(|it| it.ends_with(MINE));
            let verdict = if is_extra {
                "does not count, because"
            } else {
                "was graded, although"
            };
            let main = it.main.display();
            notes.push(format!(
                "{main} {verdict} it looks like the program of chapter {other}"
            ));
            !is_extra
        });
        if let Some(crowd) = crate_search::crowd(student, &crates) {
            best.leave_open(&crowd);
            crates.clear();
        } else if crates.is_empty()
            && let Some(note) = notes.first()
        {
            let usual = self.chapter.crate_folder();
            best.leave_open(&format!(
                "{note}. If it is the student's own, move it to {usual}"
            ));
        } else if crates.is_empty() && banks::count(student) > 0 {
            let usual = self.chapter.crate_folder();
            best.leave_open(&format!("found a bank, but not {usual}"));
        } else if crates.is_empty() && !student.entries.is_empty() {
            notes.push(format!("found no {MAIN}"));
        }
        // Students type the book's program, so the same code is suspect only beside their own.
        notes.extend(crate_search::remove_spare_copies(
            &mut crates,
            &self.runner.book,
        ));
        for (place, found) in crates.into_iter().enumerate() {
            let mut task = untried.clone();
            task.file = Some(found.main);
            let allowed = versions::check_limit(place).map_err(Failure::Failed);
            match allowed.and_then(|()| self.judge(&found.folder, &mut task, &mut notes)) {
                Err(Failure::Failed(why)) => task.leave_open(&why),
                other => other?,
            }
            best.improve(task);
        }
        Ok(Score::new(student, vec![best], notes))
    }

    fn judge(
        &self,
        folder: &Path,
        task: &mut TaskScore,
        notes: &mut Vec<String>,
    ) -> Result<(), Failure> {
        match self.runner.build(&Crate::read(folder)?)? {
            Built::Broken { summary, errors } => {
                notes.push(format!("the crate {}", summary.replace('\n', " ")));
                task.why = Some(scores::shortened(&format!(
                    "The crate {summary}.\n{errors}"
                )));
                task.state = State::Broken;
            }
            Built::Ready(tests) => {
                let mut trials = self.runner.try_all(&tests, &self.claims, self.limit())?;
                let is_doubtful = |it: &Trial<'_>| {
                    !matches!(it.outcome, Outcome::Holds | Outcome::NotGraded(_)) && it.took > SLOW
                };
                if trials.iter().any(is_doubtful) {
                    match self.check_machine() {
                        Ok(()) => notes.push(
                            "a test failed slowly or timed out. It counts, because the book's \
                             program passed right afterwards"
                                .into(),
                        ),
                        Err(Failure::Failed(why)) => {
                            for trial in trials.iter_mut().filter(|it| is_doubtful(it)) {
                                trial.outcome = Outcome::NotGraded(why.clone());
                            }
                        }
                        Err(other) => return Err(other),
                    }
                }
                task.state = State::Tried;
                task.set_claims(trials.iter().map(scores::judged).collect());
            }
        }
        Ok(())
    }
}
