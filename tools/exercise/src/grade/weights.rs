//! How much each task counts: the option `--weights`.

use std::collections::BTreeMap;

use super::scores::TaskScore;
use crate::failure::Failure;

/// The weights by the tasks' ids. If there are none, each claim is worth one point.
#[derive(Clone, Debug, Default, PartialEq)]
pub(crate) struct Weights(BTreeMap<String, f64>);

#[allow(clippy::cast_precision_loss, reason = "there are few claims")]
impl Weights {
    /// Adds the weights of a text such as `raft.1=2,raft.2=3.5`.
    pub(crate) fn add(&mut self, text: &str) -> Result<(), String> {
        for part in text.split(',') {
            let (task, weight) = part.split_once('=').unwrap_or((part, ""));
            let Ok(weight @ 0.0..=1000.0) = weight.trim().parse::<f64>() else {
                return Err(format!(
                    "--weights takes numbers from 0 to 1000, as in raft.1=2,raft.2=3.5, but has `{part}`"
                ));
            };
            if self.0.insert(task.trim().to_owned(), weight).is_some() {
                return Err(format!("--weights has {task} twice"));
            }
        }
        Ok(())
    }

    pub(crate) fn are_given(&self) -> bool {
        !self.0.is_empty()
    }

    /// Fails if there are weights, but not for exactly these tasks.
    pub(super) fn check(&self, tasks: impl IntoIterator<Item = String>) -> Result<(), Failure> {
        let mut tasks = Vec::from_iter(tasks);
        tasks.sort();
        if !self.are_given() || self.0.keys().eq(&tasks) && self.0.values().any(|it| *it > 0.0) {
            return Ok(());
        }
        Err(Failure::Usage(format!(
            "--weights must name exactly the tasks that are graded, and not all with 0: {}",
            tasks.join(", ")
        )))
    }

    pub(crate) fn of(&self, task: &TaskScore) -> f64 {
        self.0
            .get(&task.task)
            .copied()
            .unwrap_or(task.claims.len() as f64)
    }

    pub(super) fn of_claim(&self, task: &TaskScore) -> f64 {
        self.of(task) / task.claims.len().max(1) as f64
    }

    pub(super) fn earned(&self, tasks: &[TaskScore]) -> f64 {
        tasks
            .iter()
            .map(|it| self.of_claim(it) * it.held as f64)
            .sum()
    }

    /// The share of all points that these scores earn, from 0 to 1.
    pub(super) fn share(&self, tasks: &[TaskScore]) -> f64 {
        let total: f64 = tasks.iter().map(|it| self.of(it)).sum();
        self.earned(tasks) / total.max(f64::MIN_POSITIVE)
    }
}
