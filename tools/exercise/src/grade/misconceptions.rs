//! Finds the misconception behind an answer to a chapter's task.
//!
//! Unrelated mistakes often fail the same claim. So our wrong answer is tested too, and its
//! misconception is named only if the student's answer fails in the same way, message for message,
//! and no other wrong answer does.

use std::collections::BTreeMap;
use std::collections::btree_map::Entry;

use catalogue::{Kind, Task, Wrong};

use super::scores::{State, TaskScore};
use crate::failure::Failure;

/// For each claim of a task, why it fails, or `None` if it holds.
pub(super) type Failures = Vec<Option<String>>;

/// The failures of the wrong answers that have been tested, by task and name.
#[derive(Default)]
pub(super) struct Misconceptions(BTreeMap<(String, String), Failures>);

impl Misconceptions {
    /// Adds misconceptions to the failed claims. `test` is called at most once for each wrong
    /// answer, and only for one that a student's failure resembles.
    pub(super) fn add_to(
        &mut self,
        score: &mut TaskScore,
        task: &Task,
        test: impl Fn(&Wrong) -> Result<Failures, Failure>,
    ) -> Result<(), Failure> {
        // An answer that earns nothing says too little about what its author thinks.
        if score.state != State::Tried || score.held == 0 {
            return Ok(());
        }
        let theirs: Failures = score.claims.iter().map(|it| it.why.clone()).collect();
        for claim in &mut score.claims {
            let Some(why) = &claim.why else { continue };
            let is_similar = |it: &&Wrong| it.fails == claim.test && why.contains(&it.answer);
            let mut matching = Vec::new();
            for wrong in task.about.wrong.iter().filter(is_similar) {
                let ours = match self.0.entry((task.key(), wrong.name.clone())) {
                    Entry::Occupied(entry) => entry.into_mut(),
                    Entry::Vacant(entry) => entry.insert(test(wrong)?),
                };
                if fail_alike(task.about.kind, ours, &theirs) {
                    matching.push(wrong);
                }
            }
            if let [wrong] = matching[..] {
                claim.misconception = Some(wrong.misconception.clone());
            }
        }
        Ok(())
    }
}

fn fail_alike(kind: Kind, ours: &Failures, theirs: &Failures) -> bool {
    if kind != Kind::Predict {
        return ours == theirs;
    }
    // The questions of a prediction are independent, so one answer can show several misconceptions.
    let mut pairs = ours.iter().zip(theirs);
    ours.iter().any(Option::is_some) && pairs.all(|(our, their)| our.is_none() || our == their)
}
