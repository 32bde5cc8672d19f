//! Decides which tasks count, and tells the teacher where that affects a mark.

use std::collections::BTreeSet;

use catalogue::{Chapter, Task};

use super::engines::Form;
use super::handed_in::{Student, Submissions};
use super::search::{Answer, listed};
use crate::check::Workspace;

/// Returns the tasks and stages to grade, in the book's order, and adds notes to `all`. If the
/// teacher has `named` none, these are the tasks of the chapters that have an answer.
pub(super) fn select<'a>(
    workspace: &'a Workspace,
    named: &[&Task],
    all: &mut Submissions<'_>,
) -> Vec<&'a Task> {
    if named.is_empty() {
        infer(workspace, all)
    } else {
        let tasks = workspace.chapters.iter().flat_map(|it| &it.tasks);
        let tasks = tasks.chain(&workspace.course);
        tasks.filter(|it| contains(named, it)).collect()
    }
}

fn infer<'a>(workspace: &'a Workspace, all: &mut Submissions<'_>) -> Vec<&'a Task> {
    let answers: Vec<_> = all.students.iter().flat_map(begun).collect();
    let mut chapters: BTreeSet<_> = answers.iter().map(|it| it.task.chapter).collect();
    let mut engines = answers.iter().filter(|it| it.task.is_stage());
    // A script among the answers to a chapter must not make the course count for everybody.
    if chapters.len() > 1
        && !engines.clone().any(|it| matches!(it.form, Form::Rust))
        && let Some(engine) = engines.next()
    {
        chapters.remove(&engine.task.chapter);
        let file = engine.path.display();
        all.notes.push(format!(
            "{file} may be an engine. To grade the course, name its stages"
        ));
    }
    let tasks = workspace.chapters.iter().flat_map(Chapter::tasks_by_level);
    let mut due: Vec<_> = tasks.chain(&workspace.course).collect();
    due.retain(|it| chapters.contains(&it.chapter));

    // A student without any answer has no points, whichever chapters count.
    let active = all.students.iter().filter(|it| begun(it).next().is_some());
    for tasks in due.chunk_by(|one, other| one.chapter == other.chapter) {
        let chapter = tasks[0].chapter;
        let has_answer = |it: &&Student<'_>| begun(it).any(|it| it.task.chapter == chapter);
        let names: Vec<_> = active
            .clone()
            .filter(has_answer)
            .map(|it| it.name.clone())
            .collect();
        if names.len() < active.clone().count() {
            let what = if tasks[0].is_stage() {
                "the course".to_owned()
            } else {
                format!("chapter {chapter:02}")
            };
            all.notes.push(format!(
                "{what} counts for everybody, but only these students have answered it: {}. If it \
                 was not due, name the tasks that were",
                listed(&names)
            ));
        }
    }
    due
}

fn begun<'s, 'a>(student: &'s Student<'a>) -> impl Iterator<Item = &'s Answer<'a>> {
    student.answers().filter(|it| it.is_begun())
}

fn contains(tasks: &[&Task], task: &Task) -> bool {
    tasks.iter().any(|it| it.key() == task.key())
}
