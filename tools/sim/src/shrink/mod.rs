//! Shrinks a failing plan, so that its *story* (the printed trace of the run) is short but shows
//! the same failure.
//!
//! A simplification is kept only if the run still violates the same property.
//!
//! The first phase shortens the plan. The random faults (the *weather*) are recorded as a list, so
//! that each fault, such as the loss of a message, can be removed separately. Then groups of events
//! are removed, starting with large groups (*ddmin*, Zeller and Hildebrandt, 2002). Finally, nodes
//! and non-default settings are removed.
//!
//! The second phase shortens the story. The clocks no longer tick on their own: each tick becomes
//! an event in the plan, which can be removed. A node is told to start an election instead of
//! waiting for a timeout. Removing unnecessary ticks also removes the heartbeats that they trigger,
//! so the story contains only what the failure needs. In this phase, a change must not make the
//! story longer. The length of a story is mainly the number of its messages.

mod pieces;
mod simpler;

use crate::check::{Property, Violation};
use crate::plan::{Action, Plan};
use crate::run::{Outcome, RunOptions, run};

/// When the length of a story is measured, a message counts as this many events.
const MESSAGE: u64 = 3;

/// The result of shrinking a failing plan.
#[derive(Clone, Debug)]
pub struct Shrunk {
    /// The shortest plan that was found.
    pub plan: Plan,
    /// The violation.
    pub violation: Violation,
    /// The number of runs.
    pub runs: u32,
}

struct Shrinker {
    best: Plan,
    violation: Violation,
    only: Option<Property>,
    runs: u32,
    /// The step budget left for further runs.
    steps: u64,
    /// The length of the shortest story so far, or `None` in the first phase, where the length does
    /// not matter.
    length: Option<u64>,
}

/// Shrinks a plan that violates a property. The budget is roughly `max_steps` steps, counted as in
/// [`Tally::steps`](crate::Tally::steps).
pub fn shrink(
    plan: &Plan,
    violation: &Violation,
    only: Option<Property>,
    max_steps: u64,
) -> Shrunk {
    let mut shrinker = Shrinker {
        best: plan.clone(),
        violation: violation.clone(),
        only,
        runs: 0,
        // Spend half the budget on the first phase, after which the story may still be long. Save
        // the other half for shortening the story.
        steps: max_steps / 2,
        length: None,
    };
    shrinker.write_weather_down();
    shrinker.repeat(|it| {
        it.leave_out_recovery();
        it.leave_out_pieces();
        it.leave_out_nodes();
        it.make_plain();
    });
    shrinker.steps += max_steps / 2;
    shrinker.stop_clocks();
    shrinker.length = Some(u64::MAX);
    shrinker.repeat(|it| {
        it.repeat(|it| {
            it.make_plain();
            it.leave_out_pieces();
            it.leave_out_nodes();
            it.simplify_events();
            it.lose_messages();
        });
        it.leave_out_pairs();
    });
    // Extend the budget, which may be exhausted by now.
    shrinker.steps += max_steps / 20;
    if !shrinker.make_times_even() {
        shrinker.leave_out_time();
    }
    Shrunk {
        plan: shrinker.best,
        violation: shrinker.violation,
        runs: shrinker.runs,
    }
}

impl Shrinker {
    /// Repeats an operation until it changes nothing.
    fn repeat(&mut self, shorten: impl Fn(&mut Self)) {
        loop {
            let before = self.best.clone();
            shorten(self);
            if self.best == before || self.steps == 0 {
                return;
            }
        }
    }

    fn run(&self, plan: &Plan, executed: bool) -> Outcome {
        let run_options = RunOptions {
            only: self.only,
            executed,
            ..RunOptions::default()
        };
        run(plan, run_options)
    }

    /// Keeps `plan` if it has the same failure and, in the second phase, its story is not longer.
    /// Also removes the planned events that come after the failure.
    fn keeps(&mut self, mut plan: Plan) -> bool {
        if self.steps == 0 || plan == self.best {
            return false;
        }
        self.runs += 1;
        let outcome = self.run(&plan, false);
        self.steps = self.steps.saturating_sub(outcome.tally.steps);
        let Some(violation) = outcome.violation else {
            return false;
        };
        if violation.property != self.violation.property {
            return false;
        }
        plan.events.retain(|event| event.at <= outcome.at);
        plan.mishaps.retain(|mishap| mishap.at() <= outcome.at);
        if violation.property != Property::Liveness && outcome.at < plan.end {
            plan.end = outcome.at + 1;
        }
        if let Some(longest) = &mut self.length {
            let length = MESSAGE * outcome.messages + plan.len() as u64;
            if length > *longest {
                return false;
            }
            *longest = length;
        }
        self.violation = violation;
        self.best = plan;
        true
    }

    /// Replaces the random faults with a fixed list of the faults that actually occurred.
    fn write_weather_down(&mut self) {
        if self.best.fixed {
            return;
        }
        let mut plan = self.best.clone();
        plan.mishaps = self.run(&plan, false).happened;
        plan.fixed = true;
        plan.events
            .retain(|event| !matches!(event.action, Action::Weather { .. }));
        self.keeps(plan);
    }

    /// Replaces running clocks and `Action::Ambush` events with the individual events that they
    /// caused. Also replaces `Target::Leader` with a specific node.
    fn stop_clocks(&mut self) {
        let mut plan = self.best.clone();
        plan.events = self.run(&plan, true).executed;
        for node in &mut plan.settings.nodes {
            node.tick = 0;
        }
        let mut without_ticks = plan.clone();
        without_ticks
            .events
            .retain(|event| !matches!(event.action, Action::Tick { .. }));
        if !self.keeps(without_ticks) {
            self.keeps(plan);
        }
    }

    /// Removes the recovery phase if the failure occurs before that phase.
    fn leave_out_recovery(&mut self) {
        if self.best.recovery && self.violation.property != Property::Liveness {
            let mut plan = self.best.clone();
            plan.recovery = false;
            self.keeps(plan);
        }
    }
}
