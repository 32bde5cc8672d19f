//! Recognizes which task a file answers, and whether the file is a copy of the starter or of the
//! solution.
//!
//! The content of a file carries more weight than its name and its folder: students copy, rename
//! and move files, and every chapter has a `prediction.rs`.

use std::path::Path;

use catalogue::Task;

use super::{copies, names};
use crate::code;
use crate::failure::Failure;
use crate::text;

/// The book's solutions to the stages of the course.
pub(super) const STAGES: [&str; 6] = [
    course_file!("stages/1/solution.rs"),
    course_file!("stages/2/solution.rs"),
    course_file!("stages/3/solution.rs"),
    course_file!("stages/4/solution.rs"),
    course_file!("stages/5/solution.rs"),
    course_file!("stages/6/solution.rs"),
];

/// The stage whose solution in Rust this text is a copy of.
pub(super) fn stage_of(text: &str) -> Option<u32> {
    (1..)
        .zip(STAGES)
        .find(|it| code::is_same(text, it.1))
        .map(|it| it.0)
}

/// A task with its starter and its solution, to compare answers with.
#[derive(Debug)]
pub(crate) struct Known<'a> {
    pub(crate) task: &'a Task,
    /// Whether this task may be graded. True if the teacher selected it, or did not select any
    /// tasks.
    pub(crate) is_asked: bool,
    pub(crate) starter: String,
    pub(crate) solution: String,
}

/// Whether an answer is a copy of the starter or of the solution.
#[derive(Clone, Copy, Debug, PartialEq, Eq)]
pub(crate) enum Likeness {
    /// The starter, so the student has not started.
    Starter,
    /// The book's own solution.
    Solution,
    Neither,
}

/// Information from the names of a file and its folders.
#[derive(Clone, Copy, Debug)]
pub(crate) struct Label<'a> {
    /// The file's name without its extension.
    pub(crate) stem: &'a str,
    /// Whether the extension is `.rs`. Other text files may mention a task without answering it.
    pub(crate) is_rust: bool,
    /// The chapter number, if there is one. It comes from the file name, where it precedes the
    /// task's name, or from the start of a folder name.
    pub(crate) chapter: Option<u32>,
}

impl<'a> Known<'a> {
    pub(crate) fn read(root: &Path, task: &'a Task, asked: &[&Task]) -> Result<Self, Failure> {
        let is_it = |other: &&Task| other.key() == task.key();
        Ok(Known {
            task,
            is_asked: asked.is_empty() || asked.iter().any(is_it),
            starter: text::read(&root.join(task.starter()))?,
            solution: text::read(&root.join(task.solution()))?,
        })
    }

    /// The course's file, for `raft-grader`, which has no repository. `task` is the first stage.
    pub(crate) fn built_in(task: &'a Task) -> Self {
        Known {
            task,
            is_asked: true,
            starter: course_file!("starter.rs").to_owned(),
            solution: STAGES[0].to_owned(),
        }
    }

    pub(crate) fn likeness(&self, answer: &str) -> Likeness {
        if code::is_same(answer, &self.starter) {
            Likeness::Starter
        } else if code::is_copy(answer, &self.solution)
            || self.task.is_stage() && stage_of(answer).is_some()
            || code::is_same(answer, &self.solution) && copies::is_telling(answer, &self.starter)
        {
            Likeness::Solution
        } else {
            Likeness::Neither
        }
    }

    /// Whether the answer contains the starter's first line. The whole answer is searched, because
    /// students may write their name above that line.
    pub(super) fn has_title(&self, answer: &str) -> bool {
        let title = title(&self.starter);
        answer.lines().any(|line| line.trim() == title)
    }

    /// Whether the answer has all the names that the tests need.
    fn fits(&self, answer: &str) -> bool {
        code::has_words(answer, &code::public_names(&self.starter))
    }

    /// Whether the starter and the solution are recognized as answers to this task from their
    /// content and file name alone, without a chapter number. The solution must also be
    /// recognized without the comment at its top.
    pub(crate) fn is_recognized(&self, known: &[Known<'_>]) -> bool {
        let label = Label {
            stem: &self.task.name,
            is_rust: false,
            chapter: None,
        };
        let lines = self.solution.lines();
        let code: Vec<_> = lines.filter(|line| !line.starts_with("//!")).collect();
        let code = code.join("\n");
        [&self.starter, &self.solution, &code].iter().all(|answer| {
            let found = recognize(known, label, answer.as_str());
            found.is_some_and(|it| it.task.key() == self.task.key())
        })
    }

    pub(crate) fn is_named(&self, stem: &str) -> bool {
        names::before_task(&names::words(stem), &self.task.name).is_some()
    }
}

/// Returns the first line of a starter, which is used to recognize answers to its task.
pub(crate) fn title(starter: &str) -> &str {
    starter.lines().next().unwrap_or_default().trim()
}

/// Returns the task that a file most likely answers, or `None` if there is no single best match.
pub(crate) fn recognize<'k, 'a>(
    known: &'k [Known<'a>],
    label: Label<'_>,
    answer: &str,
) -> Option<&'k Known<'a>> {
    let named: Vec<_> = known.iter().filter(|it| it.is_named(label.stem)).collect();
    let titled: Vec<_> = known.iter().filter(|it| it.has_title(answer)).collect();
    let is_its = |it: &&Known<'_>| it.task.is_stage() && label.is_rust && is_engine(answer);
    let of_course: Vec<_> = known.iter().filter(is_its).collect();
    let likely = only(titled.iter().filter(|it| it.fits(answer)))
        .or_else(|| only(named.iter().filter(|it| it.fits(answer))))
        .or_else(|| only(titled.iter()))
        .or_else(|| of_course.first());
    // A task that this repository lacks may share its name with one that it has, so the name
    // decides only if neither the file's title nor its chapter contradicts it.
    let has_other_title = titled.is_empty() && answer.lines().any(is_title);
    let is_in_chapter = |it: &&&Known<'_>| {
        it.task.is_stage() || label.chapter.is_none_or(|its| its == it.task.chapter)
    };
    let by_name = || {
        let named = named.iter().filter(is_in_chapter);
        only(named.clone()).or_else(|| only(named.filter(|it| it.is_asked)))
    };
    likely
        .or_else(|| by_name().filter(|_| label.is_rust && !has_other_title))
        .copied()
}

/// Whether a line has the form of a starter's first line, such as `//! Write: a lock.`
fn is_title(line: &str) -> bool {
    let start = line.trim().split_once(": ");
    let kind = start.and_then(|it| it.0.strip_prefix("//! "));
    matches!(kind, Some("Predict" | "Write" | "Break" | "Extend"))
}

pub(super) fn is_engine(answer: &str) -> bool {
    answer.contains("course_api") && answer.contains("Node for Raft")
}

fn only<T>(mut items: impl Iterator<Item = T>) -> Option<T> {
    items.next().filter(|_| items.next().is_none())
}
