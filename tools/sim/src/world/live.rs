//! A run that can be paused, so that a viewer such as the playground can inspect it.

use std::borrow::Cow;

use raft_kernel::NodeId;
use serde::Serialize;

use super::view::{FollowerView, MessageView, NodeView, RequestView};
use super::watch::{Pause, Watch};
use super::{Verdict, World};
use crate::check::{Property, Violation};
use crate::linearizability;
use crate::plan::{Action, Event, Mishap, Moment, Plan, TICK};
use crate::run::{RunOptions, guard};

/// The maximum number of steps of a run. A run of this length takes about a second, and normal runs
/// are much shorter.
const MOST_STEPS: u64 = 1_000_000;

/// A sentence that explains an event.
#[derive(Clone, Debug, PartialEq, Eq, Serialize)]
pub struct Told {
    /// The time of the event.
    pub at: Moment,
    /// The sentence.
    pub text: String,
    /// The node that the event is about, if there is one.
    pub node: Option<NodeId>,
}

/// The reason why a run cannot continue.
#[derive(Clone, Debug, PartialEq, Eq)]
pub enum End {
    /// A property is violated.
    Violation(Violation),
    /// The run needs too many steps.
    TooLong,
    /// The recovery at the end of the plan is complete.
    Recovered,
}

/// A run of a plan that can be paused and inspected at any moment.
pub struct Live {
    pub(super) world: World<'static>,
    end: Option<End>,
    /// The number of client responses that have been checked.
    answered: usize,
    told: Vec<Told>,
}

pub(super) fn watched(plan: Plan, stop: Moment, run_options: RunOptions) -> World<'static> {
    let mut world = World::new(Cow::Owned(plan), run_options);
    world.watch = Some(Box::new(Watch::new(stop, MOST_STEPS)));
    if run_options.story {
        // Keep the uneventful start in the story, because readers want to see the first election.
        world.is_beginning = false;
    }
    world
}

/// Explains a step that has ended with an error. If the error was a panic in a node, `explain_step`
/// may panic as well, so it is called inside `guard`.
fn explain_last_step(world: &mut World) {
    let _ = guard(|| {
        world.explain_step();
        Ok(())
    });
}

/// Runs a plan up to the moment `until`. Returns the story with explanations, and the violation, if
/// there is one.
pub fn narrate(plan: &Plan, until: Moment) -> (String, Option<Violation>) {
    let run_options = RunOptions {
        story: true,
        ..RunOptions::default()
    };
    let mut plan = plan.clone();
    plan.end = if plan.recovery { plan.end } else { until };
    let mut world = watched(plan, until.max(1), run_options);
    let verdict = guard(|| world.play());
    let pause = world.watch.as_ref().and_then(|watch| watch.pause);
    if verdict.is_err() {
        explain_last_step(&mut world);
    }
    if pause == Some(Pause::TooManySteps) {
        let now = world.now;
        world
            .story
            .all(now, || "This run has too many events to continue.");
    }
    let verdict = if pause.is_some() { Ok(()) } else { verdict };
    let outcome = world.end(verdict);
    (outcome.story.unwrap_or_default(), outcome.violation)
}

impl Live {
    /// Starts the cluster of a plan, at moment 0.
    pub fn new(plan: Plan) -> Self {
        Live::boot(watched(plan, Moment::MAX, RunOptions::default()))
    }

    pub(super) fn boot(world: World<'static>) -> Self {
        let mut live = Live {
            world,
            end: None,
            answered: 0,
            told: Vec::new(),
        };
        let verdict = guard(|| live.world.boot_all());
        live.judge(verdict);
        live
    }

    /// Returns the current time. Everything before it has happened.
    pub fn now(&self) -> Moment {
        self.world.now
    }

    /// Returns the reason why the run cannot continue, if there is one.
    pub fn end(&self) -> Option<&End> {
        self.end.as_ref()
    }

    /// Returns `true` if the recovery at the end of the plan has begun.
    pub fn recovers(&self) -> bool {
        self.world.plan.recovery && self.world.now > self.world.plan.end
    }

    /// Processes all events before `end`, unless the run cannot continue.
    pub fn run_until(&mut self, end: Moment) {
        if self.end.is_some() || end <= self.world.now {
            return;
        }
        if self.world.plan.recovery && end > self.world.plan.end {
            return self.recover_until(end);
        }
        let verdict = guard(|| self.world.pass_until(end));
        self.judge(verdict);
        self.take_sentences(0);
        self.check_answers();
    }

    /// Replays the run from its start up to `end`, a moment in the recovery phase. The replay is
    /// necessary because pausing aborts the function that performs the recovery, and that function
    /// cannot be resumed.
    fn recover_until(&mut self, end: Moment) {
        let before = self.world.now;
        let plan = self.world.plan.clone().into_owned();
        self.world = watched(plan, end, RunOptions::default());
        let verdict = guard(|| self.world.play());
        let is_over = verdict.is_ok();
        self.judge(verdict);
        if is_over {
            self.end = Some(End::Recovered);
        }
        self.take_sentences(before);
    }

    /// Continues the run until a message is sent, a message arrives, or there is a new explanation
    /// for the viewer. Stops at `end` at the latest.
    pub fn run_to_next(&mut self, end: Moment) {
        let seen = self.world.seen();
        while self.end.is_none()
            && self.world.now < end
            && self.told.is_empty()
            && self.world.seen() == seen
        {
            let next = match self.world.queue.next_moment() {
                Some(next) if !self.recovers() => next + 1,
                // During the recovery, each call to `run_until` replays the whole run, so advance
                // by more than a single moment.
                _ => self.world.now + TICK / 4,
            };
            self.run_until(next.min(end));
        }
    }

    fn judge(&mut self, verdict: Verdict) {
        if verdict.is_err() {
            explain_last_step(&mut self.world);
        }
        let pause = self.world.watch.as_ref().and_then(|watch| watch.pause);
        self.end = match (pause, verdict) {
            (Some(Pause::TooManySteps), _) => Some(End::TooLong),
            (None, Err(violation)) => Some(End::Violation(violation)),
            _ => return,
        };
    }

    /// Collects the explanations of the events since the moment `since`.
    fn take_sentences(&mut self, since: Moment) {
        if let Some(watch) = &mut self.world.watch {
            let new = watch.told.drain(..);
            self.told.extend(new.filter(|told| told.at >= since));
        }
    }

    /// Checks the client history whenever there are new responses.
    fn check_answers(&mut self) {
        let history = &self.world.clients.history;
        let answered = history.iter().filter(|it| it.told.is_some()).count();
        if answered > self.answered && self.end.is_none() {
            self.answered = answered;
            let verdict = linearizability::check(history);
            let verdict = verdict.map_err(|what| Violation::new(Property::Linearizability, what));
            let verdict = self.world.checks.judge(verdict);
            self.judge(verdict);
        }
    }

    /// Adds an event to the plan at the current time. The run is the same as if the event had been
    /// in the plan from the start.
    pub fn add(&mut self, action: Action) {
        let at = self.world.now;
        let plan = self.world.plan.to_mut();
        plan.events.push(Event { at, action });
        let place = plan.events.len() - 1;
        self.world.queue.plan(at, place);
    }

    /// Returns a `Mishap` that reproduces the delivery of a message, or `None` if the message is no
    /// longer in flight. If the message was duplicated, the mishap has one delay per copy,
    /// including copies that have already arrived.
    pub fn mishap(&self, message: u64) -> Option<Mishap> {
        let watch = self.world.watch.as_ref()?;
        let found = watch.flights.iter().find(|flight| flight.id == message)?;
        if found.arrives < self.world.now {
            return None;
        }
        let fault = watch.faults.iter().find(|fault| found.is_of(fault));
        Some(fault.cloned().unwrap_or_else(|| {
            // No fault is recorded for this message. So either it has its usual delay, or it is
            // lost because the connection is cut.
            let delay = found.arrives - found.sent;
            found.mishap(if found.lost { Vec::new() } else { vec![delay] })
        }))
    }

    /// Returns the faults of all messages and writes so far. A plan with these mishaps and with
    /// `Plan::fixed` set produces the same run.
    pub fn mishaps(&self) -> Vec<Mishap> {
        let watch = self.world.watch.as_ref();
        let messages = watch.map_or(&[][..], |watch| &watch.faults);
        let plan = &self.world.plan;
        let writes = if plan.fixed {
            &plan.mishaps
        } else {
            &self.world.fates.happened
        };
        let writes = writes
            .iter()
            .filter(|it| matches!(it, Mishap::Write { .. }));
        messages.iter().chain(writes).cloned().collect()
    }

    /// Returns `true` if messages between these nodes are lost in at least one direction.
    pub fn is_cut(&self, one: NodeId, other: NodeId) -> bool {
        self.world.fates.is_cut(one, other) || self.world.fates.is_cut(other, one)
    }

    /// Returns `true` if the client can send a request now.
    pub fn is_free(&self, client: u8) -> bool {
        self.world.clients.could_ask(client, self.world.now)
    }

    /// Returns the explanations that were produced since the last call.
    pub fn take_told(&mut self) -> Vec<Told> {
        std::mem::take(&mut self.told)
    }

    /// Returns the state of all nodes.
    pub fn nodes(&self) -> Vec<NodeView> {
        self.world.view_nodes()
    }

    /// Returns the ids of all nodes.
    pub fn ids(&self) -> std::ops::RangeInclusive<NodeId> {
        self.world.ids()
    }

    /// Returns what each leader knows about its followers.
    pub fn followers(&self) -> Vec<FollowerView> {
        self.world.view_followers()
    }

    /// Stops showing the messages in flight that will not arrive, and does not explain their loss.
    pub fn hide_lost_messages(&mut self) {
        if let Some(watch) = &mut self.world.watch {
            watch.flights.retain(|flight| !flight.lost);
        }
    }

    /// Returns all messages in flight.
    pub fn messages(&self) -> Vec<MessageView> {
        self.world.view_messages()
    }

    /// Returns the latest requests of clients.
    pub fn requests(&self) -> Vec<RequestView> {
        self.world.view_requests()
    }
}
