//! Answers that do no work, such as a body of `Ok(())`.
//!
//! Some claims hold even for them: a witness that never complains accuses no innocent node. The
//! rule: an answer earns nothing if one stub passes every claim that the answer passes.
//!
//! A task lists its stubs in `stubs.toml`, and `verify` checks what each of them passes:
//!
//! ```toml
//! [[stubs]]
//! bodies = ["Ok(())"]
//! passes = ["a_new_term_is_a_new_vote"]
//! ```

use std::path::{Path, PathBuf};

use catalogue::{Claim, Task};
use serde::Deserialize;

use crate::claims::Outcome;
use crate::failure::Failure;
use crate::text;

/// What a student is told about claims that hold, but earn nothing.
pub(crate) const EXPLANATION: &str = "An empty or constant answer passes the same checks, so they \
    earn points only together with a check that such an answer fails.";

#[derive(Debug, Deserialize)]
#[serde(deny_unknown_fields)]
pub(crate) struct Stub {
    /// The expressions that replace the starter's `todo!` calls, in order.
    pub(crate) bodies: Vec<String>,
    /// The tests that it passes.
    pub(crate) passes: Vec<String>,
}

#[derive(Deserialize)]
#[serde(deny_unknown_fields)]
struct File {
    stubs: Vec<Stub>,
}

/// The file with a task's stubs, relative to the repository's root.
pub(crate) fn file(task: &Task) -> PathBuf {
    task.task_folder().join("stubs.toml")
}

/// Reads a task's stubs. A task without the file has none.
pub(crate) fn read(root: &Path, task: &Task) -> Result<Vec<Stub>, Failure> {
    let path = root.join(file(task));
    if !path.exists() {
        return Ok(Vec::new());
    }
    match toml::from_str(&text::read(&path)?) {
        Ok(File { stubs }) => Ok(stubs),
        Err(error) => Err(Failure::Failed(format!("{}: {error}", path.display()))),
    }
}

/// Whether one of the stubs passes every claim that holds for an answer, or may still hold.
pub(crate) fn do_as_well<'a>(
    stubs: &[Stub],
    results: impl Iterator<Item = (&'a Claim, &'a Outcome)> + Clone,
) -> bool {
    let passed = results.filter(|(_, outcome)| {
        matches!(
            outcome,
            Outcome::Holds | Outcome::NotTried | Outcome::NotGraded(_)
        )
    });
    let passes_all = |stub: &Stub| passed.clone().all(|(it, _)| stub.passes.contains(&it.test));
    stubs.iter().any(passes_all)
}

impl Stub {
    /// The starter with this stub's bodies, or `None` unless there is one body for each `todo!`.
    pub(crate) fn fill_in(&self, starter: &str) -> Option<String> {
        let mut parts = starter.split("todo!(");
        let mut code = parts.next()?.to_owned();
        for body in &self.bodies {
            let part = parts.next()?;
            // The message may contain brackets, so look for one that follows a quotation mark.
            let mut quotes = part.match_indices('"');
            code += body;
            code += quotes.find_map(|(at, _)| part[at + 1..].trim_start().strip_prefix(')'))?;
        }
        parts.next().is_none().then_some(code)
    }
}

#[cfg(test)]
mod tests {
    use super::*;

    #[test]
    fn each_todo_needs_one_body() {
        let filled = |bodies: &[&str]| {
            let bodies = bodies.iter().map(|&it| it.to_owned()).collect();
            let passes = Vec::new();
            Stub { bodies, passes }.fill_in("a(todo!(\"f(x)\")); todo!(\n  \"g\"\n)}")
        };
        assert_eq!(filled(&["1", "2"]).unwrap(), "a(1); 2}");
        assert_eq!(filled(&["1"]), None);
        assert_eq!(filled(&["1", "2", "3"]), None);
    }
}
