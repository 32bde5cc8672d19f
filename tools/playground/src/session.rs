//! A session: the reader's current position in a run, and a simulator plan that records the
//! reader's actions.

use sim::{Action, End, Event, Link, Live, Moment, Plan, TICK, Told};

/// The maximum length of a run. The length is limited because going back in time replays the run
/// from the start, and this has to be fast.
pub(crate) const LONGEST: Moment = sim::LONGEST_RUN;

/// The furthest that one call to `advance` or `step` can move the run forward.
const MOST_AT_ONCE: Moment = 100 * TICK;

/// The maximum number of event descriptions to show again after a jump to another moment.
const TOLD_AGAIN: usize = 50;

/// The maximum number of actions that can be undone.
const MOST_UNDONE: usize = 200;

/// A cluster with everything that the reader has done so far.
pub struct Session {
    pub(crate) plan: Plan,
    pub(crate) live: Live,
    /// For a lesson: the number of ticks by which election timeouts vary.
    pub(crate) spread: Option<u32>,
    /// For each action that can be undone: the plan as it was before, and the time of the action.
    before: Vec<(Plan, Moment)>,
    pub(crate) told: Vec<Told>,
    /// Whether the reader has been told why the run cannot continue.
    knows_end: bool,
}

fn start(plan: &Plan, spread: Option<u32>) -> Live {
    match spread {
        Some(spread) => Live::lesson(plan.clone(), spread),
        None => Live::new(plan.clone()),
    }
}

impl Session {
    /// Starts a cluster of 1 to 7 nodes.
    pub fn new(nodes: u64, seed: u64) -> Result<Self, String> {
        if !(1..=sim::MOST_NODES).contains(&nodes) {
            return Err(format!("A cluster has 1 to 7 nodes, not {nodes}."));
        }
        Ok(Session::of(Plan::standard(nodes, seed), None))
    }

    /// Starts a running cluster of the tour. Its clocks tick in step, and a tick stands for a
    /// millisecond: a message takes 12, and an election timeout at least 150.
    pub(crate) fn lesson(nodes: u64, seed: u64, spread: u32) -> Self {
        let mut plan = Plan::standard(nodes, seed);
        plan.settings.election_ticks = 150;
        for node in &mut plan.settings.nodes {
            (node.tick, node.first_tick, node.write) = (5, 5, 1);
            node.heartbeat_ticks = 60;
            // As in the paper, the next heartbeat announces a commit.
            node.piggybacked_commits = true;
        }
        Session::of(plan, Some(spread))
    }

    /// Opens a link, and goes to the moment that it specifies.
    pub fn open(link: &str) -> Result<Self, String> {
        let Link { plan, at } = link.parse()?;
        let mut session = Session::of(plan, None);
        session.go(at.min(LONGEST));
        Ok(session)
    }

    /// Returns a link to this moment.
    pub fn link(&self) -> Link {
        Link {
            plan: self.plan.clone(),
            at: self.now(),
        }
    }

    fn of(plan: Plan, spread: Option<u32>) -> Self {
        Session {
            live: start(&plan, spread),
            spread,
            plan,
            before: Vec::new(),
            told: Vec::new(),
            knows_end: false,
        }
    }

    /// Returns the current time.
    pub fn now(&self) -> Moment {
        self.live.now()
    }

    /// Returns `true` if there is an action to undo.
    pub fn can_undo(&self) -> bool {
        !self.before.is_empty()
    }

    /// Advances the run by the given duration.
    pub fn advance(&mut self, by: Moment) {
        let end = (self.now() + by.min(MOST_AT_ONCE)).min(LONGEST);
        self.live.run_until(end);
        self.tell();
    }

    /// Continues to the next visible event.
    pub fn step(&mut self) {
        let end = (self.now() + MOST_AT_ONCE).min(LONGEST);
        self.live.run_to_next(end);
        self.tell();
    }

    /// Goes to a moment, in either direction.
    pub fn seek(&mut self, to: Moment) {
        self.go(to.min(LONGEST));
    }

    /// Replays the run up to a moment.
    fn go(&mut self, to: Moment) {
        self.live = start(&self.plan, self.spread);
        self.live.run_until(to);
        self.knows_end = false;
        self.tell();
        let old = self.told.len().saturating_sub(TOLD_AGAIN);
        self.told.drain(..old);
    }

    /// Collects the descriptions of new events from the simulator. If the run cannot continue, adds
    /// an explanation, unless the reader has already seen it.
    fn tell(&mut self) {
        self.told = self.live.take_told();
        let why = match self.live.end() {
            Some(End::Violation(_)) => "The run ends here, because a safety rule is broken.",
            Some(End::TooLong) => "This run has too many events to continue.",
            Some(End::Recovered) => "All faults are over, and the cluster works again.",
            None if self.now() >= LONGEST => "The run ends here. Go back, or start a new cluster.",
            None => return,
        };
        if !std::mem::replace(&mut self.knows_end, true) {
            self.told.push(Told {
                at: self.now(),
                text: why.to_owned(),
                node: None,
            });
        }
    }

    /// Undoes the latest action, and returns to the moment at which it was taken.
    pub fn undo(&mut self) -> Result<(), String> {
        let (plan, at) = self.before.pop().ok_or("There is no action to undo.")?;
        self.plan = plan;
        self.go(at);
        Ok(())
    }

    /// Adds an action to the plan at the current moment. Everything that was planned for later is
    /// discarded.
    pub(crate) fn add(&mut self, action: Action) {
        let now = self.now();
        let is_last = |at: Moment| at < now;
        let is_open = self.plan.events.iter().all(|event| is_last(event.at))
            && self.plan.mishaps.iter().all(|mishap| is_last(mishap.at()));
        let event = Event {
            at: now,
            action: action.clone(),
        };
        if !is_open {
            self.change(|plan| plan.events.push(event));
            return;
        }
        // The plan has no later events to remove, so there is no need to replay the run.
        self.remember(now);
        self.plan.events.push(event);
        self.live.add(action);
        self.live.run_until(now + 1);
        self.tell();
    }

    /// Stores the current plan, so that the next action can be undone.
    fn remember(&mut self, now: Moment) {
        if self.before.len() == MOST_UNDONE {
            self.before.remove(0);
        }
        self.before.push((self.plan.clone(), now));
    }

    /// Changes the plan, and replays the run up to the current moment.
    pub(crate) fn change(&mut self, change: impl FnOnce(&mut Plan)) {
        let now = self.now();
        let mut plan = self.plan.clone();
        plan.events.retain(|event| event.at < now);
        plan.mishaps.retain(|mishap| mishap.at() < now);
        change(&mut plan);
        self.remember(now);
        self.live = start(&plan, self.spread);
        self.plan = plan;
        self.live.run_until(now);
        self.live.take_told();
        // The action takes one hundredth of a tick.
        self.live.run_until(now + 1);
        self.tell();
    }
}
