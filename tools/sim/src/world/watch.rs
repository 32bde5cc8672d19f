//! What a viewer of a run wants to see besides the state of the nodes: messages in flight, election
//! timers, and engine events. Nothing is recorded unless the run has a viewer.

use raft_kernel::{Event, Message, MessageBody, NodeId, Role, Term};

use super::live::Told;
use super::network::Arrival;
use super::queue::Happening;
use super::server::Input;
use super::telling::{Known, Sentence, explain_loss};
use super::{Verdict, World, machine};
use crate::check::{Property, Violation, place};
use crate::plan::{Mishap, Moment};
use crate::random::split_mix;

/// Limits the list of explanations that the viewer has not taken yet. When the list grows beyond
/// twice this length, the oldest `MOST_TOLD` explanations are dropped.
const MOST_TOLD: usize = 500;

/// A message that was sent and has not arrived yet.
#[derive(Clone, Debug)]
pub(crate) struct Flight {
    /// The sequence number of the message in this run.
    pub(crate) id: u64,
    pub(crate) message: Message,
    pub(crate) sent: Moment,
    /// The arrival time. For a lost message, the time at which it would usually arrive.
    pub(crate) arrives: Moment,
    pub(crate) lost: bool,
    /// Whether the message is lost because the connection is cut.
    pub(crate) cut: bool,
    /// The number of earlier messages with the same sender, recipient, kind and send time.
    pub(crate) nth: u64,
}

impl Flight {
    fn is_like(&self, message: &Message) -> bool {
        let key = |it: &Message| (it.from, it.to, it.body.name());
        key(&self.message) == key(message)
    }

    /// Returns a `Mishap` that delivers this message once after each of the delays in `after`.
    pub(super) fn mishap(&self, after: Vec<Moment>) -> Mishap {
        Mishap::Message {
            from: self.message.from,
            to: self.message.to,
            kind: self.message.body.name().to_owned(),
            at: self.sent,
            nth: self.nth,
            after,
        }
    }

    /// Returns `true` if the mishap has affected this message.
    pub(super) fn is_of(&self, mishap: &Mishap) -> bool {
        matches!(mishap, Mishap::Message { from, to, kind, at, nth, .. }
            if (*from, *to) == (self.message.from, self.message.to)
                && (*at, *nth) == (self.sent, self.nth)
                && kind == self.message.body.name())
    }
}

/// A copy of the election timer inside a node.
#[derive(Clone, Debug, Default)]
pub(crate) struct Timer {
    /// The number of ticks since the node last heard from a leader, voted or changed its role.
    pub(crate) elapsed: u32,
    /// The number of ticks after which the node starts an election.
    pub(crate) timeout: u32,
    base: u32,
    spread: u32,
    random: u64,
    term: Term,
}

impl Timer {
    /// Creates a timer that draws the same random numbers as the engine. These numbers depend only
    /// on the seed and the node's id. The engine draws a timeout, then a number for the ids of its
    /// read requests, and then a new timeout whenever the node becomes a follower, a candidate or a
    /// leader.
    pub(super) fn new(base: u32, spread: u32, seed: u64, id: NodeId) -> Self {
        let mut timer = Timer {
            base,
            spread,
            random: seed ^ id.wrapping_mul(0x9e37_79b9_7f4a_7c15),
            ..Timer::default()
        };
        timer.draw();
        split_mix(&mut timer.random);
        timer
    }

    fn draw(&mut self) {
        let more = ((split_mix(&mut self.random) >> 32) * u64::from(self.spread)) >> 32;
        self.timeout = self.base + u32::try_from(more).unwrap_or(0);
    }

    fn takes(&mut self, input: &Input) {
        match input {
            Input::Tick => self.elapsed += 1,
            Input::Message { message, .. } => {
                let is_leaders = matches!(
                    message.body,
                    MessageBody::AppendEntries { .. }
                        | MessageBody::Heartbeat { .. }
                        | MessageBody::InstallSnapshot { .. }
                );
                if is_leaders && message.term >= self.term {
                    self.elapsed = 0;
                }
            }
            _ => {}
        }
    }

    fn hears(&mut self, event: &Event) {
        match event {
            Event::BecameRole { role, term } => {
                self.elapsed = 0;
                self.term = *term;
                if *role != Role::PreCandidate {
                    self.draw();
                }
            }
            Event::CampaignRefused(_)
            | Event::Voted {
                pre_vote: false,
                granted: true,
                ..
            } => self.elapsed = 0,
            _ => {}
        }
    }
}

/// The reason why a run pauses before its end.
#[derive(Clone, Copy, Debug, PartialEq, Eq)]
pub(crate) enum Pause {
    /// The viewer wants to see this moment.
    AsRequested,
    /// The run has reached the maximum number of steps.
    TooManySteps,
}

/// The input that caused an event. It is used to explain why an election started.
#[derive(Clone, Copy, Debug, Default, PartialEq, Eq)]
pub(crate) enum Cause {
    /// A tick, or anything else that needs no mention.
    #[default]
    Usual,
    /// The leader's message that tells the node to take over.
    Transfer,
    /// An event in the plan that tells the node to start an election.
    Campaign,
}

impl Cause {
    fn of(input: &Input) -> Self {
        match input {
            Input::Campaign => Cause::Campaign,
            Input::Message { message, .. } if matches!(message.body, MessageBody::TimeoutNow) => {
                Cause::Transfer
            }
            _ => Cause::Usual,
        }
    }
}

/// Everything that is recorded for a viewer.
#[derive(Debug, Default)]
pub(crate) struct Watch {
    /// The moment at which the run pauses.
    stop: Moment,
    /// The number of steps after which the run ends.
    most_steps: u64,
    /// The reason why the run has paused.
    pub(crate) pause: Option<Pause>,
    known: Known,
    /// The event in the plan that the current step executes.
    planned: Option<usize>,
    /// The explanations that the viewer has not taken yet.
    pub(crate) told: Vec<Told>,
    pub(crate) flights: Vec<Flight>,
    pub(crate) timers: Vec<Timer>,
    /// The engine events that have not been explained yet.
    pub(crate) events: Vec<(NodeId, Event, Cause)>,
    /// All messages so far that were lost, delayed or duplicated, except those that were lost
    /// because of a cut.
    pub(crate) faults: Vec<Mishap>,
    /// Whether a log has changed or a node has started since the last explanation.
    pub(super) has_news: bool,
    /// The kind of the latest input of any node.
    cause: Cause,
    sent: u64,
}

impl Watch {
    pub(super) fn new(stop: Moment, most_steps: u64) -> Self {
        Watch {
            stop,
            most_steps,
            ..Watch::default()
        }
    }

    pub(super) fn takes(&mut self, id: NodeId, input: &Input) {
        self.cause = Cause::of(input);
        if let Some(timer) = self.timers.get_mut(place(id)) {
            timer.takes(input);
        }
    }

    pub(super) fn hears(&mut self, id: NodeId, event: &Event) {
        if let Some(timer) = self.timers.get_mut(place(id)) {
            timer.hears(event);
        }
        self.events.push((id, event.clone(), self.cause));
    }

    pub(super) fn starts(&mut self, id: NodeId, timer: Timer) {
        let place = place(id);
        if self.timers.len() <= place {
            self.timers.resize(place + 1, Timer::default());
        }
        self.timers[place] = timer;
        self.cause = Cause::Usual;
        self.has_news = true;
    }

    /// Records a message. `usual` is its arrival time in the absence of faults.
    pub(super) fn sends(
        &mut self,
        now: Moment,
        message: &Message,
        arrival: &Arrival,
        (usual, cut): (Moment, bool),
    ) {
        let is_alike = |flight: &&Flight| flight.sent == now && flight.is_like(message);
        let alike = self.flights.iter().filter(is_alike);
        let nth = alike.map(|flight| flight.nth + 1).max().unwrap_or(0);
        let mut add = |arrives: Moment, lost: bool| {
            self.sent += 1;
            self.flights.push(Flight {
                id: self.sent,
                message: message.clone(),
                sent: now,
                arrives,
                lost,
                cut,
                nth,
            });
        };
        let after = match arrival {
            Arrival::Often(after) => Some(after.clone()),
            Arrival::Never if !cut => Some(Vec::new()),
            _ => None,
        };
        if let Some(after) = after {
            self.faults.push(Mishap::Message {
                from: message.from,
                to: message.to,
                kind: message.body.name().to_owned(),
                at: now,
                nth,
                after,
            });
        }
        match arrival {
            Arrival::Once(after) => add(now + after, false),
            Arrival::Often(after) => after.iter().for_each(|after| add(now + after, false)),
            Arrival::Never => add(usual, true),
        }
    }

    /// Removes the messages whose arrival time is before `now`. Returns those that were lost for a
    /// reason other than a cut.
    pub(super) fn land(&mut self, now: Moment) -> Vec<Flight> {
        let mut lost = Vec::new();
        self.flights.retain(|flight| {
            // Keep messages that were sent at this moment: `sends` needs them to compute `nth` for
            // further messages with the same send time.
            let is_over = flight.arrives < now && flight.sent < now;
            if is_over && flight.lost && !flight.cut {
                lost.push(flight.clone());
            }
            !is_over
        });
        lost
    }
}

impl World<'_> {
    /// Starts to observe the nodes, all of which have just been started.
    pub(super) fn begin_watch(&mut self) {
        let known = self.known();
        if let Some(watch) = &mut self.watch {
            watch.known = known;
            watch.events.clear();
        }
    }

    /// Returns `end` or the moment at which the viewer wants to pause, whichever is earlier.
    pub(super) fn pause_before(&self, end: Moment) -> Moment {
        self.watch.as_ref().map_or(end, |watch| watch.stop.min(end))
    }

    /// Returns an error if the viewer wants to pause before `end`.
    pub(super) fn pause_at(&mut self, stop: Moment, end: Moment) -> Verdict {
        match &mut self.watch {
            Some(watch) if stop < end => {
                watch.pause = Some(Pause::AsRequested);
                Err(pause())
            }
            _ => Ok(()),
        }
    }

    pub(super) fn begin_step(&mut self, happening: &Happening) {
        if let Some(watch) = &mut self.watch {
            watch.planned = match happening {
                Happening::Planned(place) => Some(*place),
                _ => None,
            };
        }
    }

    /// Explains what has happened. Returns an error if there were too many steps.
    pub(super) fn end_step(&mut self) -> Verdict {
        self.explain_step();
        match &mut self.watch {
            Some(watch) if self.tally.steps >= watch.most_steps => {
                watch.pause = Some(Pause::TooManySteps);
                Err(pause())
            }
            _ => Ok(()),
        }
    }

    pub(super) fn explain_step(&mut self) {
        let Some(watch) = &mut self.watch else { return };
        let planned = watch.planned.take();
        let lost = watch.land(self.now);
        let lost = lost.iter().filter_map(|it| explain_loss(&it.message));
        let mut sentences: Vec<Sentence> = lost.collect();
        let mut known = std::mem::take(&mut watch.known);
        sentences.extend(self.explain(&mut known, planned));
        for (_, text) in &sentences {
            self.story.all(self.now, || text);
        }
        if let Some(watch) = &mut self.watch {
            watch.known = known;
            let at = self.now;
            let told = sentences.into_iter();
            let told = told.map(|(node, text)| Told { at, text, node });
            watch.told.extend(told);
            if watch.told.len() > 2 * MOST_TOLD {
                watch.told.drain(..MOST_TOLD);
            }
        }
    }

    /// Describes a message, starting with its name.
    pub(super) fn words_of(message: &Message) -> String {
        trace::words::message(message, machine::describe_command)
    }
}

/// Returns an error that propagates up the call stack to pause the run. It is not reported as a
/// violation.
fn pause() -> Violation {
    Violation::new(Property::KeepsRunning, "the run pauses")
}
