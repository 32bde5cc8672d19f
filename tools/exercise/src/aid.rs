//! The commands `hint`, `solution` and `reset`.
//!
//! The rule: nobody sees a solution or loses work by accident. `reset` asks for confirmation, and
//! so does `solution` unless the task is already done. If a command needs confirmation but
//! standard input is not a terminal, it refuses unless `--yes` is given.
//!
//! A solution in Python or Go is printed without a question: those languages have no record of
//! progress, and the output is often redirected to a file.

use std::io::{self, BufRead, IsTerminal, Write};

use catalogue::{COURSE, Task};

use crate::check::Workspace;
use crate::course::{Language, Tool, translated};
use crate::failure::Failure;
use crate::progress::{Progress, Status};
use crate::say;
use crate::text;
use crate::words::indented;

/// Shows the next hint for the first unfinished task in `tasks`, together with the hints already
/// seen.
pub(crate) fn hint(workspace: &Workspace, tasks: &[&Task]) -> Result<(), Failure> {
    let Some(task) = workspace
        .next(tasks.iter().copied())?
        .or(tasks.first().copied())
    else {
        return Ok(());
    };
    let solution = format!("`cargo exercise solution {}` shows a solution", task.id());
    let (key, all) = (task.key(), hints_of(task, None));
    next_hint(&workspace.progress, &key, &task.heading(), &all, &solution)
}

/// Shows one more of `all` than last time. `solution` says where to look after the last one.
pub(crate) fn next_hint(
    progress: &Progress,
    key: &str,
    heading: &str,
    all: &[String],
    solution: &str,
) -> Result<(), Failure> {
    let before = progress.hints(key)?.min(all.len());
    let given = all.len().min(before + 1);
    progress.set_hints(key, given)?;
    say_hints(heading, all, given);
    if before == all.len() {
        say!("There are no more hints. {solution}.");
    } else if given == all.len() {
        say!("That was the last hint. {solution}.");
    } else {
        say!("Run the same command again for the next hint.");
    }
    Ok(())
}

/// Shows the first `count` hints of a stage, without recording that.
pub(crate) fn first_hints(tool: Tool, stage: &Task, count: usize, language: Option<&Language>) {
    say_hints(&stage.heading(), &hints_of(stage, language), count);
    let (tool, id) = (tool.as_typed(), stage.id());
    let option = language.map_or_default(Language::option);
    if count < stage.about.hints.len() {
        say!("For the next hint: {tool} hint {id} {}{option}", count + 1);
    } else if language.is_some() {
        say!("That was the last hint. `{tool} solution {id}{option}` shows a solution.");
    } else {
        say!("That was the last hint.");
    }
    if language.is_none() {
        say!("These hints are for Rust. For others, add --language python or --language go.");
    }
}

fn hints_of(task: &Task, language: Option<&Language>) -> Vec<String> {
    let hints = task.about.hints.iter();
    if task.is_stage() {
        hints.map(|it| translated(it, language)).collect()
    } else {
        hints.cloned().collect()
    }
}

fn say_hints(heading: &str, all: &[String], count: usize) {
    say!("{heading}\n");
    for (number, hint) in (1..=count).zip(all) {
        say!("Hint {number} of {}:\n{}\n", all.len(), indented(hint, 2));
    }
}

/// Prints the solution up to `stage` in Python or Go, and nothing else.
pub(crate) fn solution_in(language: Option<&Language>, stage: &Task) -> Result<(), Failure> {
    let why = "this folder has no raft.py or raft.go. Add --language python or --language go";
    let language = language.ok_or_else(|| Failure::Usage(why.to_owned()))?;
    say!("{}", language.solution_up_to(stage.about.number).trim_end());
    Ok(())
}

/// Prints the solution. The student's file stays as it is.
pub(crate) fn solution(workspace: &Workspace, task: &Task, is_sure: bool) -> Result<(), Failure> {
    let status = workspace.progress.status(task)?;
    let question = format!("{} is {}. Show its solution?", task.id(), status.words());
    if status != Status::Done && !is_sure && !agreed(&question)? {
        say!(
            "Not shown. Run `cargo exercise hint {}` for a hint.",
            task.id()
        );
        return Ok(());
    }
    say!("// {}", task.solution().display());
    say!(
        "{}",
        text::read(&workspace.root.join(task.solution()))?.trim_end()
    );
    let is_next = |it: &&Task| task.is_stage() && it.about.number == task.about.number + 1;
    if let Some(next) = workspace.course.iter().find(is_next) {
        say!(
            "\n// To continue from this solution: cargo exercise reset {}",
            next.id()
        );
    }
    Ok(())
}

/// Restores the starter, after making a copy of the student's file.
pub(crate) fn reset(workspace: &Workspace, task: &Task, is_sure: bool) -> Result<(), Failure> {
    let file = task.file();
    let file = file.display();
    let starter = match task.about.number {
        number @ 2.. if task.is_stage() => format!("the solution to {COURSE}.{}", number - 1),
        _ => "the starter".to_owned(),
    };
    if workspace.progress.is_starter(task)? {
        say!("{file} already matches {starter}.");
        return Ok(());
    }
    let mut question = format!("Replace {file} with {starter}? (A copy is kept.)");
    // The file of the course also holds the work of other stages, so one status would mislead.
    if !task.is_stage() {
        let status = workspace.progress.status(task)?.words();
        question = format!("{} is {status}. {question}", task.id());
    }
    if !is_sure && !agreed(&question)? {
        say!("Nothing was changed.");
        return Ok(());
    }
    let backup = workspace.progress.back_up(task)?;
    workspace.progress.restore_starter(task)?;
    // The new file solves neither this stage nor a later one.
    let is_undone = |it: &&Task| task.is_stage() && it.about.number >= task.about.number;
    for stage in workspace.course.iter().filter(is_undone) {
        workspace.progress.unmark_done(stage)?;
    }
    match backup {
        Some(backup) => say!(
            "{file} was reset to {starter}. Your version is in {}.",
            backup.display()
        ),
        None => say!("{file} was reset to {starter}."),
    }
    Ok(())
}

/// Asks a yes-or-no question at the terminal.
fn agreed(question: &str) -> Result<bool, Failure> {
    if !io::stdin().is_terminal() {
        return Err(Failure::Failed(format!(
            "{question}\nCannot ask, because the input is not a terminal. Add --yes to confirm"
        )));
    }
    print!("{question} [y/N] ");
    let failed = |error| Failure::Failed(format!("cannot ask: {error}"));
    io::stdout().flush().map_err(failed)?;
    let mut answer = String::new();
    io::stdin().lock().read_line(&mut answer).map_err(failed)?;
    Ok(matches!(answer.trim(), "y" | "Y" | "yes"))
}
