//! Prints the scores: a line for each student, notes, and the misconceptions of the class.

use std::collections::{BTreeMap, BTreeSet};

use super::scores::{Score, Scores, State, TaskScore};
use crate::say;
use crate::words::{indented, width};

/// The maximum number of per-task columns. If there are more tasks, each chapter has one column.
const MAX_COLUMNS: usize = 12;
/// The maximum length of each list: the misconceptions, and the other failed claims.
const MAX_LINES: usize = 5;

pub(crate) fn show(scores: &Scores) {
    let Some(first) = scores.students.first() else {
        return;
    };
    let by_task = first.tasks.len() <= MAX_COLUMNS;
    let columns = columns(first, by_task);
    let names = scores
        .students
        .iter()
        .map(|score| width(&shown(&score.name)));
    let longest = names.max().unwrap_or(0).max("student".len());
    let names = columns.iter().map(|(name, _)| format!("  {name:>6}"));
    let names: String = names.collect();
    say!("{}{names}  claims that hold", padded("student", longest));
    for score in &scores.students {
        let cells = columns.iter().map(|(name, tasks)| {
            let cell = cell(&score.tasks[tasks.clone()]);
            format!("  {cell:>0$}", name.len().max(6))
        });
        let cells: String = cells.collect();
        let total = score.total();
        say!("{}{cells}  {total}", padded(&shown(&score.name), longest));
    }
    say!("\n-  not handed in    .  not started    !  does not compile or start    ?  not graded");
    let versions: BTreeSet<_> = scores
        .students
        .iter()
        .flat_map(Score::interpreters)
        .collect();
    if !versions.is_empty() {
        say!(
            "\nRun with: {}",
            shown(&Vec::from_iter(versions).join("; "))
        );
    }
    say_notes(scores);
    scores.students.iter().for_each(say_statements);
}

/// The name of each column, and its range of tasks.
fn columns(score: &Score, by_task: bool) -> Vec<(String, std::ops::Range<usize>)> {
    let mut columns: Vec<(String, std::ops::Range<usize>)> = Vec::new();
    for (place, task) in score.tasks.iter().enumerate() {
        let chapter = task.task.split('.').next().unwrap_or_default();
        let name = if by_task { &task.task } else { chapter };
        match columns.last_mut() {
            Some((last, tasks)) if last == name => tasks.end = place + 1,
            _ => columns.push((name.to_owned(), place..place + 1)),
        }
    }
    columns
}

fn cell(tasks: &[TaskScore]) -> String {
    let all = |state| tasks.iter().all(|task| task.state == state);
    for (state, sign) in [
        (State::Missing, "-"),
        (State::NotBegun, "."),
        (State::Broken, "!"),
    ] {
        if all(state) {
            return sign.to_owned();
        }
    }
    let held: usize = tasks.iter().map(|task| task.held).sum();
    let claims: usize = tasks.iter().map(|task| task.claims.len()).sum();
    match tasks.iter().map(TaskScore::not_graded).sum() {
        0 => format!("{held}/{claims}"),
        open if claims == open => "?".to_owned(),
        _ => format!("{held}/{claims}?"),
    }
}

/// Replaces control characters with U+FFFD, because they could confuse the terminal.
pub(crate) fn shown(name: &str) -> String {
    name.replace(char::is_control, "\u{fffd}")
}

/// A name, padded with spaces to a width.
fn padded(name: &str, to: usize) -> String {
    format!("{name}{}", " ".repeat(to.saturating_sub(width(name))))
}

fn say_notes(scores: &Scores) {
    let (mut notes, mut facts) = (scores.notes.clone(), Vec::new());
    for score in &scores.students {
        for note in score.remarks() {
            let lines = if score.facts.contains(&note) {
                &mut facts
            } else {
                &mut notes
            };
            lines.push(format!("{}: {note}", score.name));
        }
    }
    for (title, lines) in [("Which work counts", facts), ("Please check", notes)] {
        if !lines.is_empty() {
            say!("\n{title}:");
        }
        for line in lines {
            say!("{}", indented(&shown(&line), 2));
        }
    }
}

/// Prints one statement for each `?` of a bank. The feedback page has all of them.
fn say_statements(score: &Score) {
    for task in &score.tasks {
        let mut claims = task.claims.iter();
        let first = claims.find_map(|it| Some((&it.claim, it.statement.as_ref()?)));
        if let Some((claim, statement)) = first {
            say!(
                "\n{}, {}, no verdict: {claim}",
                shown(&score.name),
                task.task
            );
            for line in statement.lines() {
                say!("  {}", shown(line));
            }
        }
    }
}

/// The name of the rule that an engine broke. If an explanation has two, the second is the cause.
fn rule(why: &str) -> Option<&str> {
    let cited = why.rsplit_once("\n  Rule:")?.1;
    let (name, rest) = cited.split_at(cited.find(['(', '.'])?);
    // A rule without a source, such as "No panics", is broken by unrelated mistakes.
    rest.starts_with('(').then_some(name.trim())
}

/// Prints what to discuss in class: the misconceptions that the tasks recognize, and other claims
/// that failed, the most frequent first. `scores` has one member of each group.
pub(super) fn say_misconceptions<'a>(scores: impl Iterator<Item = &'a Score>) {
    let (mut topics, mut others) = (BTreeMap::<_, Vec<_>>::new(), BTreeMap::new());
    for score in scores {
        let mut counted = BTreeSet::new();
        'tasks: for task in score.tasks.iter().filter(|task| task.has_verdicts()) {
            let is_stage = task.task.starts_with("raft.");
            for claim in task
                .claims
                .iter()
                .filter(|it| it.fails() && !it.is_not_judged)
            {
                match claim.misconception.as_deref() {
                    Some(words) if counted.insert(words) => {
                        // The advice on one mistake varies with the run and the language.
                        let rule = claim.why.as_deref().filter(|_| is_stage).and_then(rule);
                        topics
                            .entry(rule.unwrap_or(words))
                            .or_default()
                            .push((&task.task, words));
                    }
                    Some(_) => {}
                    None => *others.entry((&task.task, claim.claim.clone())).or_insert(0) += 1,
                }
                // An engine's later failures often follow from its first, and their advice misleads.
                if is_stage {
                    break 'tasks;
                }
            }
        }
    }
    let misconceptions = topics.into_iter().filter_map(|(topic, all)| {
        let count = |words| all.iter().filter(|it| it.1 == words).count();
        let (task, words) = *all.iter().max_by_key(|it| count(it.1))?;
        let line = match count(words) {
            _ if topic == words => words.to_owned(),
            same if same == all.len() => format!("{topic}: {words}"),
            same => format!("{topic}. For {same} of them: {words}"),
        };
        Some(((task, line), all.len()))
    });
    for (title, counts) in [
        (
            "Likely misconceptions, with the number of students:",
            misconceptions.collect(),
        ),
        ("Other claims that failed:", others),
    ] {
        let mut counts: Vec<_> = counts.into_iter().collect();
        // The sort is stable: items with equal counts stay in task order.
        counts.sort_by_key(|(_, count)| std::cmp::Reverse(*count));
        if !counts.is_empty() {
            say!("\n{title}");
        }
        for ((task, words), count) in counts.into_iter().take(MAX_LINES) {
            let line = indented(&shown(&words), 9 + task.len());
            say!("  {count:>3}  {task}  {}", line.trim_start());
        }
    }
}
