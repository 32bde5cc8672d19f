//! Grades the students one by one, and keeps the output files up to date.

use std::cell::Cell;
use std::error::Error;
use std::fs;
use std::path::PathBuf;
use std::time::{Duration, Instant, SystemTime};

use super::class_list::{COPIES, ClassList, Mark, Marks, Source};
use super::handed_in::{Student, Submissions};
use super::names::Platform;
use super::scores::{Score, Scores, State, TaskScore};
use super::{GradeOptions, csv, gradescope, groups, junit, reuse, table};
use crate::failure::Failure;
use crate::words::indented;
use crate::{feedback, progress, say, unpack};

/// The files that grading always writes.
const FILES: [&str; 3] = ["scores.csv", SCORES, "junit.xml"];
const SCORES: &str = "scores.json";
/// Gradescope's file, which is only for a single student.
const RESULTS: &str = "results.json";

/// Takes a student's scores before the last stage has ended.
pub(super) type Interim<'a> = &'a dyn Fn(Vec<TaskScore>) -> Result<(), Failure>;

/// Whether grading writes a file with this name.
pub(super) fn is_own(name: &str) -> bool {
    [RESULTS, reuse::RECORD].contains(&name)
        || feedback::is_own(name)
        || FILES.contains(&name)
        || COPIES.contains(&name)
}

/// Removes the file to import that the last run wrote. Otherwise, if this run fails, the teacher could
/// import it and undo later changes in the gradebook.
pub(super) fn remove_upload(options: &GradeOptions) -> Result<(), Failure> {
    let folder = folder(options, options.is_single);
    if options.class_list.is_some()
        && let Ok(scores) = fs::read(folder.join(SCORES))
        && let Ok(scores) = serde_json::from_slice::<serde_json::Value>(&scores)
        && let Some(name) = COPIES.into_iter().find(|it| scores["upload"] == *it)
        && let stale = folder.join(name)
        && stale.is_file()
        && !options.is_input(&stale)
    {
        fs::remove_file(&stale).map_err(|error| Failure::file("delete", &stale, &error))?;
    }
    Ok(())
}

/// Fails early if the results could not be used. Removes a `results.json` of an earlier run, which
/// would pass for that of this one.
pub(super) fn prepare(all: &mut Submissions<'_>, options: &GradeOptions) -> Result<(), Failure> {
    let stale = folder(options, all.is_single).join(RESULTS);
    if fs::read_to_string(&stale).is_ok_and(|it| it.contains("\"not_graded\"")) {
        fs::remove_file(&stale).map_err(|error| Failure::file("delete", &stale, &error))?;
    }
    let Some(list) = &all.list else {
        return Ok(());
    };
    let copy = folder(options, all.is_single).join(list.name_of_copy());
    if options.is_input(&copy) {
        return Err(Failure::Failed(format!(
            "grading would overwrite the class list {}. Rename it",
            copy.display()
        )));
    }
    // The summary names the members of this group.
    let is_explained = |it: &Student<'_>| it.is_of_default_group() && !all.ungrouped.is_empty();
    if let Some(first) = all.students.iter().find(|it| !is_explained(it))
        && all.students.iter().all(|it| it.row.is_none())
    {
        return Err(Failure::Failed(format!(
            "no submission, such as {}, belongs to a row of the class list, which needs its \
             id in \"{}\". Download both again from the same assignment, and do not edit the \
             list. Name your own folders after logins, mail addresses or full names in it. Groups \
             that the list does not have need --groups. Canvas's anonymous grading is not supported",
            table::shown(&first.id),
            list.key()
        )));
    }
    if all.students.iter().any(is_of_group) {
        let note = "Moodle may take a group's number for a participant's. When you upload the \
                    feedback, check its recipients";
        all.notes.push(note.to_owned());
    }
    for student in &all.students {
        let is_shared = || {
            all.students
                .iter()
                .filter(|it| it.row == student.row)
                .count()
                > 1
        };
        let is_listed_partner = |it: &Student<'_>| it.works_with(student) && it.row.is_some();
        let what = match student.row {
            None if is_explained(student) || all.students.iter().any(is_listed_partner) => continue,
            None => &format!(
                "matches no row of the class list, or several, so its mark is only in scores.csv. \
                 Export the list again, with its column \"{}\" unedited, or name the folder \
                 after a login, mail address or full name in it. A group that the list does not \
                 have needs --groups",
                list.key()
            ),
            Some(_) if is_shared() => {
                "shares its row with another submission, such as work that you added. Keep only one"
            }
            Some(_) => continue,
        };
        all.problems.push(format!("{} {what}", student.id));
    }
    Ok(())
}

fn folder(options: &GradeOptions, is_single: bool) -> PathBuf {
    let path = &options.submissions;
    let mut name = path.file_stem().unwrap_or_default().to_owned();
    name.push("-marks");
    match &options.out {
        Some(out) => out.clone(),
        None if !is_single && unpack::is_zip(path) && !path.is_dir() => path.with_file_name(name),
        // The student's folder is only read.
        None if is_single || path.is_file() => PathBuf::new(),
        None => path.clone(),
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
    let out = folder(options, all.is_single);
    let work = |students: &[Student<'_>]| students.iter().map(&answers).sum::<u32>();
    let mut scores = Scores {
        is_complete: false,
        limit: options.limit.as_secs(),
        notes: [&all.problems[..], &all.notes].concat(),
        upload: all.list.as_ref().map(ClassList::name_of_copy),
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
    let mut pages = feedback::Pages::new(&out);
    // There may be several versions.
    let best = Cell::new(0);
    let interim = |tasks| {
        let score = Score::new(&students[0], tasks, Vec::new());
        if students.len() > 1 || score.held < best.get() {
            return Ok(());
        }
        best.set(score.held);
        progress::write(&out.join(RESULTS), gradescope::results(&score, options))
    };
    for members in groups::each(students) {
        let first = scores.students.len();
        scores
            .students
            .extend(grade_group(members, options, |it| grade_one(it, &interim))?);
        let number = scores.students.len();
        scores.is_complete = number == students.len();
        // The pictures take time, so the scores are saved first.
        written = write(all, &scores, options)?;
        hand_back(all, members, &scores.students[first], options, &mut pages)?;
        let (done, open) = (work(&students[..number]), work(&students[number..]));
        let left = in_words(began.elapsed() * open / done.max(1));
        for (number, score) in (1..).zip(&mut scores.students).skip(first) {
            let (name, total) = (table::shown(&score.name), score.total());
            eprintln!("{number:3} of {}  {name}: {total}{left}", students.len());
            // This deletes the copies of the engines.
            score.tasks.iter_mut().for_each(|it| it.rerun = None);
        }
    }
    written.push(pages.folder);
    let seconds = began.elapsed().as_secs();
    eprintln!("It took {seconds} seconds.\n");
    table::show(&scores);
    let mut rest = scores.students.iter();
    table::say_misconceptions(groups::each(students).filter_map(|it| rest.nth(it.len() - 1)));
    let names: Vec<_> = written.iter().map(|it| it.display().to_string()).collect();
    say!("\nWritten: {}", names.join(", "));
    let Some(list) = &all.list else {
        return Ok(all.problems.is_empty() && scores.students.iter().all(|it| it.not_graded == 0));
    };
    let mut upload = list.fill(&marks(all, list, &scores, options));
    if !all.problems.is_empty() {
        let line = "Some work has no clear owner: see the first notes under \"Please check\".";
        upload.report.push(line.to_owned());
    }
    let is_open = !all.problems.is_empty() || scores.students.iter().any(|it| it.not_graded > 0);
    if is_open && all.download.is_some() {
        let line = "If an upload has no code that the grader can read, give that student's work to \
                    --add. For other changes, unpack the download into a new folder, and grade that.";
        upload.report.push(line.to_owned());
    }
    say!("");
    for line in upload.report {
        say!("{}", indented(&table::shown(&line), 2).trim_start());
    }
    Ok(all.problems.is_empty() && upload.is_complete)
}

fn grade_group<'a>(
    members: &[Student<'a>],
    options: &GradeOptions,
    grade: impl Fn(&Student<'a>) -> Result<Score, Failure>,
) -> Result<Vec<Score>, Failure> {
    let mut scores = members.iter().map(grade).collect::<Result<Vec<_>, _>>()?;
    groups::share(members, &mut scores);
    let is_expected = options.class_list.is_some() && members.iter().any(Student::has_handed_in);
    for score in &mut scores {
        if is_expected && score.tasks.iter().all(|it| it.state == State::Missing) {
            let mut tasks = std::mem::take(&mut score.tasks);
            let why = "found no answer among the files. Look at them, and enter the mark by hand";
            for task in &mut tasks {
                task.leave_open(why);
            }
            score.set_tasks(tasks);
        }
        let percent = (options.weights.share(&score.tasks) * 10_000.0).round() / 100.0;
        score.weighted_percent = options.weights.are_given().then_some(percent);
    }
    if let Some(score) = scores.first_mut() {
        let choices: Vec<_> = score.tasks.iter().filter_map(TaskScore::choice).collect();
        for choice in choices {
            score.record(choice);
        }
    }
    Ok(scores)
}

/// Writes a group's page for each member.
fn hand_back(
    all: &Submissions<'_>,
    members: &[Student<'_>],
    score: &Score,
    options: &GradeOptions,
    pages: &mut feedback::Pages,
) -> Result<(), Failure> {
    let points = match (&all.list, mark(members, score, options)) {
        // The page must not contradict the gradebook.
        (Some(list), Mark::Share(share, _)) => {
            let mut rows = members.iter().filter_map(|it| it.row);
            let has_mark =
                !members[0].is_of_default_group() && !rows.any(|it| list.keeps_mark(it, share));
            has_mark.then(|| list.points(share))
        }
        (_, Mark::Draft) => Some("No mark, because this is only a draft".to_owned()),
        _ => None,
    };
    let who: Vec<_> = members.iter().map(|it| it.name.as_str()).collect();
    let page = feedback::page(&who, points.as_deref(), score, options)?;
    // Where groups submit, Moodle would take a member's number for that of another group.
    for member in members {
        if !is_of_group(member) && members.iter().any(is_of_group) {
            pages.write(&member.name, &page)?;
        } else {
            pages.write(&member.address, &page)?;
        }
    }
    Ok(())
}

/// Whether Moodle has named this submission after a group.
fn is_of_group(student: &Student<'_>) -> bool {
    student.row.is_none() && student.platform == Some(Platform::Moodle)
}

fn mark(members: &[Student<'_>], score: &Score, options: &GradeOptions) -> Mark {
    if members.iter().any(|it| it.is_draft) && !members.iter().any(Student::has_handed_in) {
        Mark::Draft
    } else if score.not_graded > 0 {
        Mark::NotGraded
    } else if score.tasks.iter().all(|it| it.state == State::Missing) {
        Mark::NotHandedIn
    } else {
        let tasks = score
            .tasks
            .iter()
            .map(|it| format!("{} ({})", it.task, it.in_words()));
        Mark::Share(
            options.weights.share(&score.tasks),
            tasks.collect::<Vec<_>>().join(", "),
        )
    }
}

/// The marks for the rows of the class list.
fn marks(
    all: &Submissions<'_>,
    list: &ClassList,
    scores: &Scores,
    options: &GradeOptions,
) -> Marks {
    let (mut marks, mut scores) = (Marks::new(), scores.students.iter());
    for members in groups::each(&all.students) {
        let score = scores.nth(members.len() - 1);
        let partners = members.iter().flat_map(|it| &it.partners);
        let is_at_risk = |share| partners.clone().any(|it| list.keeps_mark(*it, share));
        for row in members.iter().filter_map(|it| it.row) {
            let mut own = members
                .iter()
                .filter(|it| all.has_shared_status || it.row.is_none_or(|it| it == row));
            let source = if own.clone().any(|it| it.platform.is_some()) {
                Source::Platform
            } else if own.any(Student::has_handed_in) {
                Source::Mail
            } else {
                Source::Partner
            };
            let score = score.filter(|_| !marks.contains_key(&row));
            let mark = match score.map_or(Mark::NotGraded, |it| mark(members, it, options)) {
                Mark::Share(it, _) if list.old_mark(row).is_none() && is_at_risk(it) => {
                    if members.iter().any(|it| it.group.is_some()) {
                        Mark::Withheld
                    } else {
                        Mark::GroupUnknown
                    }
                }
                mark => mark,
            };
            marks.insert(row, (source, mark));
        }
    }
    for row in &all.ungrouped {
        (marks.entry(*row)).or_insert((Source::Partner, Mark::Ungrouped));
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
        files.push((
            list.name_of_copy(),
            list.fill(&marks(all, list, scores, options)).file,
        ));
    }
    let written = files.into_iter().map(|(name, content)| {
        let path = folder(options, all.is_single).join(name);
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
