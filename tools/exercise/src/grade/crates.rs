//! Grades the programs that students wrote while following a chapter: `grade DIR 05.program`.

use std::collections::BTreeSet;
use std::path::{Path, PathBuf};
use std::time::Duration;

use catalogue::{Claim, FOLDER};
use start::{Chapter, MINE};
use walkdir::{DirEntry, WalkDir};

use super::handed_in::{Entry, Student};
use super::scores::{self, ClaimScore, Score, State, TaskScore};
use super::witness::Trial;
use super::{GradeOptions, names, results, search, students, versions};
use crate::claims::Outcome;
use crate::compile;
use crate::failure::Failure;
use crate::lesson::{Built, Crate, LIMIT_FACTOR, MAIN, Runner, Tests};

/// The time limit for compiling a crate, with the dependencies that the student has added.
const COMPILING: Duration = Duration::from_secs(600);
/// A test that fails after this time may have missed a deadline because the machine was busy.
const SLOW: Duration = Duration::from_secs(2);

/// Grades each student's crate. Returns whether all could be graded.
pub(crate) fn grade(
    root: &Path,
    chapter: Chapter,
    options: &GradeOptions,
) -> Result<bool, Failure> {
    options.weights.check([format!("{chapter}.program")])?;
    let is_single = options.is_single || options.submissions.join(MAIN).exists();
    let mut all = students::find(options, is_single)?;
    // A hidden folder without a crate belongs to an editor or the like.
    all.students
        .retain(|it| is_single || !names::is_hidden(&it.id) || !find(it, chapter).is_empty());
    for student in &mut all.students {
        student
            .obstacles
            .extend(obstacle(&student.entries).or(all.problems.first().cloned()));
        let is_last = |it: &Found| student.attempt_of(&it.folder) == student.last_attempt;
        if !find(student, chapter).iter().any(is_last) {
            student.doubt_last_attempt();
        }
    }
    results::prepare(&mut all, options)?;
    if all.students.is_empty() {
        return Err(Failure::Failed(format!(
            "{} must contain a crate, or a folder for each student. Unpack archives first",
            options.submissions.display()
        )));
    }
    eprintln!("Checking the book's own program on this machine.");
    let mut runner = Runner::open(root, chapter, compile::WAIT)?;
    let claims = runner.claims(&build_book(&runner)?)?;
    runner.patience.limit = Some(COMPILING);
    runner.patience.remark = None;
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
        let mut crates = find(student, self.chapter);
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
        let alike = crates.iter().filter(|it| it.has_usual_name == has_usual);
        let crowd = versions::crowd(&alike.map(|it| &*it.main).collect::<Vec<_>>());
        if let Some(crowd) = crowd.filter(|_| !student.is_one_person) {
            best.leave_open(&crowd);
            crates.clear();
        } else if crates.is_empty()
            && let Some(note) = notes.first()
        {
            let usual = self.chapter.crate_folder();
            best.leave_open(&format!(
                "{note}. If it is the student's own, move it to {usual}"
            ));
        } else if crates.is_empty() && !student.entries.is_empty() {
            notes.push(format!("found no {MAIN}"));
        }
        // Students type the book's program, so the same code is suspect only beside their own.
        let is_ours =
            |it: &Found| Crate::read(&it.folder).is_ok_and(|it| it.is_copy_of(&self.runner.book));
        if crates.iter().any(|it| {
            it.has_usual_name == has_usual && !is_ours(it) && !versions::is_discarded(&it.main)
        }) {
            let spare = crates.extract_if(.., |it| is_ours(it));
            notes.extend(spare.map(|it| versions::not_counted(&it.main)));
        }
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

/// The note on an upload that may hold a program, although it is not a crate.
fn obstacle(sent: &[Entry]) -> Option<String> {
    sent.iter().flat_map(walk).find_map(|file| {
        let name = file.file_name().to_string_lossy();
        if names::archive(&name).is_some() && !names::is_unpacked(file.path()) {
            return Some(format!("{name} is an archive. Unpack it and grade again"));
        }
        let is_candidate = name.to_lowercase().contains(".rs")
            || names::is_typed_in(&name)
            || file.path_is_symlink();
        is_candidate.then(|| format!("found {name}, but no {MAIN}"))
    })
}

/// A student's own files and folders in an upload.
fn walk(top: &Entry) -> impl Iterator<Item = DirEntry> {
    let is_searched = |entry: &DirEntry| {
        let name = entry.file_name().to_string_lossy();
        // A copy of the whole repository also contains the book's programs.
        let is_book = (name == FOLDER || search::OF_THE_BOOK.contains(&&*name))
            && entry.path().with_file_name("chapters").is_dir();
        let is_litter = names::is_litter(&name, entry.file_type().is_dir());
        entry.depth() == 0 || !is_book && !is_litter && !search::SKIPPED.contains(&&*name)
    };
    let walk = WalkDir::new(&top.path).sort_by_file_name().into_iter();
    walk.filter_entry(is_searched).flatten()
}

/// A student's crate.
struct Found {
    folder: PathBuf,
    /// The path of its main file inside the submission.
    main: PathBuf,
    /// Whether its folder has the name that the chapter uses.
    has_usual_name: bool,
}

fn find(student: &Student<'_>, chapter: Chapter) -> Vec<Found> {
    let is_of = |folder: &Path, chapter: Chapter| {
        folder.file_name() == Path::new(chapter.crate_folder()).file_name()
    };
    let mut found = Vec::new();
    for top in student.entries.iter().filter(|it| it.is_folder) {
        for folder in walk(top).filter(|it| it.file_type().is_dir()) {
            if folder.path().join(MAIN).is_file()
                && let Ok(relative) = folder.path().strip_prefix(&top.path)
            {
                found.push(Found {
                    main: relative.join(MAIN),
                    has_usual_name: is_of(relative, chapter),
                    folder: folder.into_path(),
                });
            }
        }
    }
    // The folder `mine` also has the crates of other chapters.
    if found.iter().any(|it| it.has_usual_name) {
        let chapters = || (0..=u8::MAX).filter_map(Chapter::new);
        found.retain(|it| it.has_usual_name || !chapters().any(|other| is_of(&it.folder, other)));
    }
    found
}
