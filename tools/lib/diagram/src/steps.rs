//! Groups events into steps. A step is one event, or a run of heartbeats and their responses.

use std::ops::Range;

use crate::trace::{Event, Fate, Trace, What};

/// How heartbeats and their responses are drawn.
#[derive(Clone, Copy, Debug, Default, PartialEq, Eq)]
pub enum KeepAlive {
    /// A series of at least three heartbeats or responses becomes one row that counts them.
    #[default]
    Folded,
    /// Each heartbeat and each response has its own row.
    Drawn,
}

/// The minimum length of a folded run. Folding a shorter one would save no space.
const SHORTEST_RUN: usize = 3;

/// A row of the diagram, with the positions of its events in the trace.
#[derive(Clone, Debug, PartialEq, Eq)]
pub(crate) enum Step {
    Event(usize),
    /// A folded run of heartbeats and their responses.
    Quiet(Range<usize>),
}

impl Step {
    /// The position of the step's first event in the trace.
    pub(crate) fn first(&self) -> usize {
        match self {
            Step::Event(event) => *event,
            Step::Quiet(run) => run.start,
        }
    }
}

/// All events of the trace, in steps.
pub(crate) fn steps(trace: &Trace, keep_alive: KeepAlive) -> Vec<Step> {
    let events = trace.events();
    let mut steps = Vec::new();
    let marked = trace.marked();
    let can_fold = |event: &usize| Some(*event) != marked && is_quiet(&events[*event]);
    let mut next = 0;
    while next < events.len() {
        let run = (next..events.len()).take_while(can_fold).count();
        if run >= SHORTEST_RUN && keep_alive == KeepAlive::Folded {
            steps.push(Step::Quiet(next..next + run));
            next += run;
        } else {
            // Advancing by one event is safe: the rest of a short run is also too short to fold.
            steps.push(Step::Event(next));
            next += 1;
        }
    }
    steps
}

/// Whether the event is a heartbeat or heartbeat response that can be folded. Heartbeats that
/// confirm a read are never folded, and neither are messages that the receiver did not handle.
fn is_quiet(event: &Event) -> bool {
    let What::Message { words, fate, .. } = &event.what else {
        return false;
    };
    let kind = words.split(' ').next();
    let is_unhandled = matches!(fate, Fate::Unhandled { .. });
    matches!(kind, Some("Heartbeat" | "HeartbeatResponse"))
        && !is_unhandled
        && !words.ends_with("for a read")
}

/// Summarizes a folded run: `4 heartbeats, 3 answers, 1 lost, until 13.50`.
pub(crate) fn count(run: &[Event]) -> String {
    let (mut beats, mut answers, mut lost) = (0, 0, 0);
    for event in run {
        if let What::Message { words, fate, .. } = &event.what {
            match fate {
                Fate::Lost => lost += 1,
                _ if words.starts_with("HeartbeatResponse") => answers += 1,
                _ => beats += 1,
            }
        }
    }
    let mut parts = Vec::new();
    for (number, one, more) in [
        (beats, "heartbeat", "heartbeats"),
        (answers, "answer", "answers"),
        (lost, "lost", "lost"),
    ] {
        if number > 0 {
            parts.push(format!("{number} {}", if number == 1 { one } else { more }));
        }
    }
    if let Some(last) = run.last() {
        parts.push(format!("until {}", last.time));
    }
    parts.join(", ")
}
