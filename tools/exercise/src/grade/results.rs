//! Grades the students one by one, and keeps the output files up to date.

use std::cell::Cell;
use std::collections::BTreeMap;
use std::error::Error;
use std::fs;
use std::path::{Path, PathBuf};
use std::time::{Duration, Instant, SystemTime};

use super::class_list::{COPIES, Mark};
use super::handed_in::{Student, Submissions};
use super::scores::{Score, Scores, State, TaskScore};
use super::{GradeOptions, csv, gradescope, junit, table};
use crate::failure::Failure;
use crate::words::indented;
use crate::{progress, say};

/// The files that grading always writes.
const FILES: [&str; 3] = ["scores.csv", "scores.json", "junit.xml"];
/// Gradescope's file, which is only for a single student.
const RESULTS: &str = "results.json";

/// Takes a student's scores before the last stage has ended.
pub(super) type Interim<'a> = &'a dyn Fn(Vec<TaskScore>) -> Result<(), Failure>;

/// Whether grading writes a file with this name.
pub(super) fn is_own(name: &str) -> bool {
    name == RESULTS || FILES.contains(&name) || COPIES.contains(&name)
}

/// Fails early if the results could not be used. Removes a `results.json` of an earlier run, which
/// would pass for that of this one.
pub(super) fn prepare(all: &mut Submissions<'_>, options: &GradeOptions) -> Result<(), Failure> {
    let stale = folder(all, options).join(RESULTS);
    if fs::read_to_string(&stale).is_ok_and(|it| it.contains("\"not_graded\"")) {
        fs::remove_file(&stale).map_err(|error| Failure::file("delete", &stale, &error))?;
    }
    let Some(list) = &all.list else {
        return Ok(());
    };
    let copy = folder(all, options).join(list.name_of_copy());
    if list.is_at(&copy) {
        return Err(Failure::Failed(format!(
            "grading would overwrite the class list {}. Rename it",
            copy.display()
        )));
    }
    if let Some(first) = all.students.first()
        && all.students.iter().all(|it| it.row.is_none())
    {
        return Err(Failure::Failed(format!(
            "no submission, such as {}, belongs to a row of the class list. Are both from the same \
             assignment? Name your own folders after the students' logins. \
             Groups, and Canvas's anonymous grading, are not supported",
            table::shown(&first.id)
        )));
    }
    for student in &all.students {
        let is_shared = || {
            all.students
                .iter()
                .filter(|it| it.row == student.row)
                .count()
                > 1
        };
        let what = match student.row {
            None => {
                "matches no row of the class list, or several, so its mark is only in scores.csv"
            }
            Some(_) if is_shared() => "shares its row with another submission. Keep only one",
            Some(row) if list.has_altered(row, &student.platform_id) => {
                "has lost its leading zeros in the class list, so the platform may not know it. \
                 Export the list again, and do not save it with a spreadsheet"
            }
            Some(_) => continue,
        };
        all.problems.push(format!("{} {what}", student.id));
    }
    Ok(())
}

fn folder<'a>(all: &Submissions<'_>, options: &'a GradeOptions) -> &'a Path {
    match &options.out {
        Some(out) => out,
        // The student's folder is only read.
        None if all.is_single => Path::new(""),
        None => &options.submissions,
    }
}

/// Grades each student, and shows and writes the scores. `answers` counts what a student has to be
/// graded, for the estimate of the time left. Returns whether every answer could be graded.
pub(super) fn grade_class<'a>(
    all: &Submissions<'a>,
    options: &GradeOptions,
    answers: impl Fn(&Student<'_>) -> u32,
    grade_one: impl Fn(&Student<'a>, Interim<'_>) -> Result<Score, Failure>,
) -> Result<bool, Failure> {
    let students = &all.students;
    let out = folder(all, options);
    let work = |students: &[Student<'_>]| students.iter().map(&answers).sum::<u32>();
    let mut scores = Scores {
        is_complete: false,
        limit: options.limit.as_secs(),
        notes: [&all.problems[..], &all.notes].concat(),
        students: Vec::new(),
    };
    if all.is_single {
        eprintln!(
            "Grading {} as one submission.",
            options.submissions.display()
        );
    } else {
        eprintln!(
            "Grading the class. Students: {}, answers: {}.",
            students.len(),
            work(students)
        );
    }
    let began = Instant::now();
    let mut written = Vec::new();
    for (number, student) in (1..).zip(students) {
        // There may be several versions.
        let best = Cell::new(0);
        let score = grade_one(student, &|tasks| {
            let score = Score::new(student, tasks, Vec::new());
            if students.len() > 1 || score.held < best.get() {
                return Ok(());
            }
            best.set(score.held);
            progress::write(&out.join(RESULTS), gradescope::results(&score, options))
        })?;
        let (done, open) = (work(&students[..number]), work(&students[number..]));
        let left = began.elapsed() * open / done.max(1);
        let not_graded = match score.not_graded {
            0 => String::new(),
            count => format!(", {count} not graded"),
        };
        eprintln!(
            "{number:3} of {}  {}: {} of {} claims hold{not_graded}{}",
            students.len(),
            table::shown(&score.name),
            score.held,
            score.claims,
            in_words(left)
        );
        scores.students.push(score);
        scores.is_complete = number == students.len();
        written = write(all, &scores, options)?;
    }
    let seconds = began.elapsed().as_secs();
    eprintln!("It took {seconds} seconds.\n");
    table::show(&scores);
    if let Some(list) = &all.list {
        say!("");
        for (place, line) in list.fill(&marks(all, &scores)).1.iter().enumerate() {
            say!("{}", indented(&table::shown(line), 2 * place.min(1)));
        }
    }
    let names: Vec<_> = written.iter().map(|it| it.display().to_string()).collect();
    say!("\nWritten: {}", names.join(", "));
    Ok(all.problems.is_empty() && scores.students.iter().all(|score| score.not_graded == 0))
}

/// The marks for the rows of the class list.
fn marks(all: &Submissions<'_>, scores: &Scores) -> BTreeMap<usize, Mark> {
    let mut marks = BTreeMap::new();
    for (place, student) in all.students.iter().enumerate() {
        let Some(row) = student.row else { continue };
        let is_final = |it: &&Score| it.not_graded == 0 && !marks.contains_key(&row);
        let mark = match scores.students.get(place).filter(is_final) {
            None => Mark::NotGraded,
            Some(it) if it.tasks.iter().all(|it| it.state == State::Missing) => Mark::NotHandedIn,
            #[allow(clippy::cast_precision_loss, reason = "there are few claims")]
            Some(it) => Mark::Share(it.held as f64 / it.claims.max(1) as f64),
        };
        marks.insert(row, mark);
    }
    marks
}

/// Writes the scores so far, and returns the files. Called after each student, so that Ctrl-C loses
/// nothing.
fn write(
    all: &Submissions<'_>,
    scores: &Scores,
    options: &GradeOptions,
) -> Result<Vec<PathBuf>, Failure> {
    let failed = |error: &dyn Error| Failure::Failed(format!("cannot write the scores: {error}"));
    let json = serde_json::to_string_pretty(scores).map_err(|error| failed(&error))?;
    let junit = junit::junit(scores, SystemTime::now()).map_err(|error| failed(&error))?;
    let texts = [csv::csv(scores), json + "\n", junit].map(String::into_bytes);
    let mut files: Vec<_> = FILES.into_iter().zip(texts).collect();
    if let ([_], [score]) = (&all.students[..], &scores.students[..]) {
        files.push((RESULTS, gradescope::results(score, options).into_bytes()));
    }
    if let Some(list) = &all.list {
        files.push((list.name_of_copy(), list.fill(&marks(all, scores)).0));
    }
    let written = files.into_iter().map(|(name, content)| {
        let path = folder(all, options).join(name);
        progress::write(&path, content).map(|()| path)
    });
    written.collect()
}

fn in_words(left: Duration) -> String {
    match left.as_secs() {
        0 => String::new(),
        seconds @ 1..=90 => format!(" (about {seconds} s left)"),
        seconds => format!(" (about {} min left)", seconds.div_ceil(60)),
    }
}
