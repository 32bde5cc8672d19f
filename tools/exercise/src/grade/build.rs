//! Compiles a student's answers so that errors in one answer do not affect the others.
//!
//! A single cargo invocation compiles all answers, which is fast and usually enough. But the tasks
//! of a chapter share one crate, so an error in one answer stops the whole crate from compiling.
//! That answer is then replaced by its starter, and the other answers are compiled again.

use std::path::PathBuf;
use std::time::Duration;

use catalogue::Task;

use super::known::Known;
use crate::bench::Bench;
use crate::compile::Compiled;
use crate::failure::Failure;

/// The result of compiling an answer.
#[derive(Debug)]
pub(crate) enum Built {
    /// Its test program.
    Ready(PathBuf),
    /// The compiler's errors.
    Broken(String),
    /// Cargo failed for another reason, such as a full disk.
    Unclear(String),
}

pub(crate) struct Builder<'a, 'b> {
    pub(crate) bench: &'b Bench,
    pub(crate) known: &'b [Known<'a>],
    /// The time limit for one cargo invocation.
    pub(crate) limit: Option<Duration>,
}

/// A task and the new content of its file.
pub(crate) type Text<'a> = (&'a Task, String);

impl<'a> Builder<'a, '_> {
    /// Compiles these answers. The returned test programs are valid until the next call.
    pub(crate) fn build(&self, answers: &[Text<'a>]) -> Result<Vec<(&'a Task, Built)>, Failure> {
        let mut open = answers.to_vec();
        let mut ready: Vec<Text<'a>> = Vec::new();
        let mut built = Vec::new();
        while !open.is_empty() {
            let compiled = self.attempt(&ready, &open)?;
            let before = open.len();
            for answer in std::mem::take(&mut open) {
                match verdict(answer.0, &compiled) {
                    Some(Built::Ready(program)) => {
                        built.push((answer.0, Built::Ready(program)));
                        ready.push(answer);
                    }
                    Some(other) => built.push((answer.0, other)),
                    None => open.push(answer),
                }
            }
            if open.len() == before {
                break;
            }
        }
        // If any answers remain, the errors did not show which of them is at fault. So compile them
        // one at a time.
        for answer in open {
            let compiled = self.attempt(&ready, std::slice::from_ref(&answer))?;
            let came = match verdict(answer.0, &compiled) {
                Some(came) => came,
                None => self
                    .fault_of_book(&ready, answer.0)?
                    .unwrap_or_else(|| why(&compiled)),
            };
            built.push((answer.0, came));
            if let Some((_, Built::Ready(_))) = built.last() {
                ready.push(answer);
            }
        }
        Ok(built)
    }

    /// Compiles our solution in place of an answer. Errors in other files, such as the starters,
    /// are the student's only if that works.
    fn fault_of_book(&self, ready: &[Text<'a>], task: &Task) -> Result<Option<Built>, Failure> {
        let ours = self.known.iter().filter(|it| it.task.key() == task.key());
        let ours: Vec<_> = ours.map(|it| (it.task, it.solution.clone())).collect();
        let compiled = self.attempt(ready, &ours)?;
        let error = compiled
            .errors()
            .next()
            .map_or(&compiled.cargo_output, |it| &it.rendered);
        let why = format!("the book's own code does not compile: {error}");
        Ok(compiled
            .program(task)
            .is_none()
            .then_some(Built::Unclear(why)))
    }

    /// Compiles the tests for the answers in `open`. The answers in `ready` are already compiled,
    /// but must stay in the copy, because cargo may rebuild their test programs. If these answers
    /// were missing, cargo would rebuild those programs from the starters. All other tasks use
    /// their starters.
    fn attempt(&self, ready: &[Text<'a>], open: &[Text<'a>]) -> Result<Compiled, Failure> {
        let mut answers: Vec<_> = self
            .known
            .iter()
            .map(|it| (it.task, it.starter.clone()))
            .collect();
        answers.extend(ready.iter().chain(open).cloned());
        let wanted: Vec<_> = open.iter().map(|(task, _)| *task).collect();
        self.bench.attempt(&answers, &wanted, self.limit)
    }
}

fn verdict(task: &Task, compiled: &Compiled) -> Option<Built> {
    if let Some(program) = compiled.program(task) {
        return Some(Built::Ready(program.to_owned()));
    }
    let errors_in = |file: PathBuf| {
        let errors = compiled
            .errors()
            .filter(|it| it.files.iter().any(|it| it.ends_with(&file)));
        let errors: Vec<_> = errors.map(|it| it.rendered.trim_end()).collect();
        (!errors.is_empty()).then(|| errors.join("\n\n"))
    };
    let of_the_tests = || {
        let errors = errors_in(task.tests())?;
        Some(format!(
            "The tests need names or types of the starter that this answer no longer has.\n{errors}"
        ))
    };
    errors_in(task.file())
        .or_else(of_the_tests)
        .map(Built::Broken)
}

/// Explains why an answer has no test program, although the compiler found no errors in the answer
/// or in its tests.
fn why(compiled: &Compiled) -> Built {
    let errors: Vec<_> = compiled.errors().map(|it| it.rendered.trim_end()).collect();
    if !errors.is_empty() {
        Built::Broken(errors.join("\n\n"))
    } else if compiled.is_too_long {
        Built::Broken("Compiling it took too long.".to_owned())
    } else {
        Built::Unclear(format!("cargo failed: {}", compiled.cargo_output))
    }
}
