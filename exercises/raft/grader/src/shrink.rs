//! Removes the steps that a failure does not need, by delta debugging (Zeller and Hildebrandt,
//! 2002): leave out a piece, and keep the result if it still fails in the same way.

use course_api::Millis;

use crate::cluster::{Action, Cluster, Record, Setup, Step};
use crate::message::Message;
use crate::rule::{Stop, Verdict, Violation};
use crate::simulation::{Recovery, Simulation};
use crate::story::Story;

/// How many calls of the engine all attempts together may make. A limit in seconds would make the
/// result depend on the machine.
const BUDGET: usize = 300_000;

/// A run that can be repeated.
#[derive(Clone)]
pub(crate) struct Recording<'a> {
    pub(crate) setup: Setup<'a>,
    pub(crate) records: Vec<Record>,
    /// A recovery that follows the steps. Its own steps cannot be shrunk: with a message or a tick
    /// left out, even a correct engine might make no progress.
    pub(crate) recovery: Option<Recovery>,
    /// The time between the last step and the recovery.
    pause: Millis,
}

impl<'a> Recording<'a> {
    /// The run of `simulation`, which has ended with `violation`.
    pub(crate) fn of(simulation: Simulation<'a>, violation: &Violation) -> Self {
        let Cluster {
            setup, mut records, ..
        } = simulation.cluster;
        let recovery = simulation.recovery.filter(|_| violation.rule.is_liveness());
        let mut pause = 0;
        if let Some(recovery) = &recovery {
            records.truncate(recovery.after_steps);
            pause = recovery.time - records.last().map_or(0, |it| it.step.time);
        }
        Recording {
            setup,
            records,
            recovery,
            pause,
        }
    }

    pub(crate) fn replay(&self, story: Option<Story>) -> (Simulation<'a>, Verdict) {
        let mut simulation = Simulation::new(Cluster::new(self.setup));
        simulation.cluster.story = story;
        self.replay_in(simulation)
    }

    fn replay_in(&self, mut simulation: Simulation<'a>) -> (Simulation<'a>, Verdict) {
        let mut steps = self.records.iter().map(|record| record.step.clone());
        let mut verdict = steps.try_for_each(|step| simulation.cluster.step(step));
        if let (Ok(()), Some(recovery)) = (&verdict, &self.recovery) {
            let after_steps = simulation.cluster.records.len();
            let time = simulation.cluster.judge.now + self.pause;
            verdict = simulation
                .recover_as(Recovery {
                    after_steps,
                    time,
                    ..recovery.clone()
                })
                .map(drop);
        }
        (simulation, verdict)
    }
}

/// Returns a run that fails like `recording`, with as few steps as the budget allows.
pub(crate) fn shrink<'a>(
    recording: Recording<'a>,
    violation: &Violation,
    cause: Option<&Violation>,
) -> Recording<'a> {
    let mut search = Search {
        best: recording,
        violation,
        cause,
        spent: 0,
        is_hurried: violation.rule.is_liveness(),
        earlier: Vec::new(),
    };
    search.minimise();
    if search.is_hurried {
        // A short wait may take a slow engine for a stuck one, so the result needs the full wait.
        search.is_hurried = false;
        let mut runs = std::mem::take(&mut search.earlier);
        if runs.is_empty() || search.failure_of(&search.best.clone()).is_none() {
            let confirmed = runs.partition_point(|run| search.failure_of(run).is_some());
            runs.truncate(confirmed.max(1));
            search.best = runs.pop().unwrap_or(search.best);
            search.spent = BUDGET / 2;
            search.minimise();
        }
    }
    search.best
}

struct Search<'a, 'b> {
    best: Recording<'a>,
    violation: &'b Violation,
    cause: Option<&'b Violation>,
    spent: usize,
    /// Whether attempts wait only briefly for progress, which makes them much cheaper.
    is_hurried: bool,
    /// The earlier values of `best`, oldest first.
    earlier: Vec<Recording<'a>>,
}

/// The first start of a node. It is kept, so that the diagram shows no node as down without reason.
fn is_founding(step: &Step) -> bool {
    step.time == 0 && matches!(step.action, Action::Start)
}

impl<'a> Search<'a, '_> {
    fn minimise(&mut self) {
        // Most ticks do nothing, unless the engine counts them.
        self.keep_only(|_, record| {
            record.outputs.is_some() || !matches!(record.step.action, Action::Tick)
        });
        loop {
            let before = self.best.records.len();
            self.remove_faults();
            self.remove_nodes();
            self.remove_pieces();
            self.simplify();
            if self.best.records.len() == before {
                self.remove_pairs();
            }
            if self.best.records.len() == before {
                return;
            }
        }
    }

    /// Replays `candidate`. Returns the steps that took place, if they break the same rule. The
    /// advice may change: the shorter the run, the less in it can mislead.
    fn failure_of(&mut self, candidate: &Recording<'a>) -> Option<Recording<'a>> {
        let mut simulation = Simulation::new(Cluster::new(candidate.setup));
        simulation.is_hurried = self.is_hurried;
        let (simulation, verdict) = candidate.replay_in(simulation);
        let cluster = &simulation.cluster;
        // Ten entries in a message take about as long as a call.
        let entries = cluster.sent.iter().map(|it| match &*it.message {
            Message::AppendEntries(request) => request.entries.len(),
            _ => 0,
        });
        self.spent += cluster.records.len() + entries.sum::<usize>() / 10;
        let Err(Stop::Broken(found)) = verdict else {
            return None;
        };
        let cause = cluster.judge.cause_of(&found).map(|(_, cause)| cause.rule);
        let is_same = found.rule == self.violation.rule && cause == self.cause.map(|it| it.rule);
        is_same.then(|| Recording::of(simulation, &found))
    }

    fn attempt(&mut self, candidate: &Recording<'a>) -> bool {
        if self.spent > BUDGET {
            return false;
        }
        let Some(shorter) = self.failure_of(candidate) else {
            return false;
        };
        let longer = std::mem::replace(&mut self.best, shorter);
        if self.is_hurried {
            self.earlier.push(longer);
        }
        true
    }

    /// Tries without each kind of fault, and without clients.
    fn remove_faults(&mut self) {
        self.keep_only(|_, it| !matches!(it.step.action, Action::Compact));
        self.keep_only(|_, it| !matches!(it.step.action, Action::Crash));
        self.keep_only(|_, it| !matches!(it.step.action, Action::Request(_)));
    }

    fn keep_only(&mut self, is_kept: impl Fn(usize, &Record) -> bool) -> bool {
        if self.spent > BUDGET {
            return false;
        }
        let records = self.best.records.iter().enumerate();
        let kept = records.filter(|(place, it)| is_founding(&it.step) || is_kept(*place, it));
        let candidate = Recording {
            setup: self.best.setup,
            records: kept.map(|(_, record)| record.clone()).collect(),
            recovery: self.best.recovery.clone(),
            pause: self.best.pause,
        };
        candidate.records.len() < self.best.records.len() && self.attempt(&candidate)
    }

    fn remove_nodes(&mut self) {
        for node in 1..=self.best.setup.size {
            self.keep_only(|_, record| record.step.node != node);
        }
    }

    fn remove_pieces(&mut self) {
        let mut length = self.best.records.len().next_power_of_two();
        while length > 0 {
            let mut end = self.best.records.len();
            while end > 0 {
                let piece = end.saturating_sub(length)..end;
                self.keep_only(|place, _| !piece.contains(&place));
                end = piece.start.min(self.best.records.len());
            }
            length /= 2;
        }
    }

    /// Some steps can only go together, such as a crash and the restart.
    fn remove_pairs(&mut self) {
        let count = self.best.records.len().min(60);
        for (one, other) in (0..count).flat_map(|one| (0..one).map(move |other| (one, other))) {
            if self.keep_only(|place, _| place != one && place != other) {
                return;
            }
        }
    }

    /// Takes out the crashes within calls.
    fn simplify(&mut self) {
        for place in 0..self.best.records.len() {
            if self
                .best
                .records
                .get(place)
                .is_some_and(|it| it.step.crash_after.is_some())
            {
                let mut candidate = self.best.clone();
                candidate.records[place].step.crash_after = None;
                self.attempt(&candidate);
            }
        }
    }
}
