//! Chooses the lines of a story that a terminal or a page shows.

use std::fmt::Write as _;

use super::{Highlights, Kind, Line, Observation, Story, printable};
use crate::page::NodeState;
use crate::rule::{Rule, Violation};

/// A short story shows at most this many events, apart from a wait that fails.
const MAX_EVENTS: usize = 70;
/// The number of events that a short story shows of a wait that fails.
const WAIT_LINES: usize = 10;
/// A page shows at most this many events from the beginning of a run, and from its end.
const PAGE_ENDS: (usize, usize) = (300, 700);
/// The number of events that a page shows of a wait that fails.
const PAGE_WAIT_LINES: usize = 60;
/// The number of events that are shown before a highlighted one, and after it.
const CONTEXT: (usize, usize) = (3, 2);
/// Fewer events than this are not worth leaving out.
const MIN_GAP: usize = 5;

/// How much of a run is told.
#[derive(Clone, Copy, Debug, PartialEq, Eq)]
pub(crate) enum Detail {
    /// Only messages that arrive or are highlighted. The middle of a long run is left out.
    Short,
    /// Lost messages too, and as many events as a trace can hold.
    Full,
}

/// A run as the steps of a page.
pub(crate) struct Steps {
    /// The trace's events. Each is a step, and the first has the number 1.
    pub(crate) events: String,
    /// For each step, the number of the engine's call that it belongs to.
    pub(crate) calls: Vec<u64>,
    /// Each state, with the step from which it holds.
    pub(crate) states: Vec<(usize, NodeState)>,
}

impl Line {
    /// The node and its verb, or the two nodes and the kind of their message.
    fn topic(&self) -> Vec<&str> {
        let words = if self.text.contains('→') { 4 } else { 2 };
        self.text.split(' ').take(words).collect()
    }
}

impl Story {
    /// The trace's events, after the header line that marks one of them.
    pub(crate) fn events(
        &self,
        detail: Detail,
        ending: Option<&Violation>,
        highlights: &Highlights,
    ) -> String {
        let is_about_answers = ending.is_some_and(|it| {
            it.rule.is_liveness() || matches!(it.rule, Rule::Linearizability | Rule::ExactlyOnce)
        });
        let mut shown = self.shown(detail, highlights);
        if detail == Detail::Short && is_about_answers {
            shown.retain(|place| {
                self.lines[*place].kind != Kind::Saved || highlights.lines.contains(place)
            });
        }
        let lines: Vec<_> = shown.iter().map(|place| &self.lines[*place]).collect();
        let [recovery, focus] =
            [self.recovery, self.focus].map(|end| shown.partition_point(|place| *place < end));
        let kept = match detail {
            Detail::Full => ends(lines.len(), (10_000, 9_000)),
            // A wait that fails repeats itself, so its beginning says more than its end.
            Detail::Short if ending.is_some_and(|it| it.rule.is_liveness()) => {
                let mut kept = excerpt(&lines[..recovery]);
                kept.extend((recovery..lines.len()).map(|place| {
                    place < focus + WAIT_LINES && (place >= focus || focus < recovery + MIN_GAP)
                }));
                kept
            }
            Detail::Short => excerpt(&lines),
        };
        self.write(&shown, kept, detail, ending, highlights).0
    }

    /// The events for a page, which has room for more than a terminal, and the nodes' states.
    pub(crate) fn steps(
        &self,
        detail: Detail,
        ending: Option<&Violation>,
        highlights: &Highlights,
    ) -> Steps {
        let shown = self.shown(detail, highlights);
        let mut end = shown.len();
        if ending.is_some_and(|it| it.rule.is_liveness()) {
            end = end.min(shown.partition_point(|place| *place < self.focus) + PAGE_WAIT_LINES);
        }
        let mut kept = ends(end, PAGE_ENDS);
        kept.resize(shown.len(), false);
        let (events, places) = self.write(&shown, kept, Detail::Short, ending, highlights);
        let call = |place: &usize| self.lines.get(*place).map_or(self.call, |it| it.call);
        let calls: Vec<_> = places.iter().map(call).collect();
        // A change shows at the last step before it, unless that belongs to an earlier call.
        let first_step = |it: &Observation| {
            let before = places.partition_point(|place| *place < it.after);
            before + usize::from(calls[..before].last() != Some(&it.call))
        };
        let states = self.observations.iter();
        Steps {
            states: states
                .map(|it| (first_step(it), it.state.clone()))
                .collect(),
            events,
            calls,
        }
    }

    /// The places of the lines that are told in this detail.
    fn shown(&self, detail: Detail, highlights: &Highlights) -> Vec<usize> {
        let is_shown = |place: &usize| match self.lines[*place].kind {
            Kind::Sent { message, .. } if !highlights.lines.contains(place) => {
                detail == Detail::Full && !self.delivered.contains_key(&message)
            }
            _ => true,
        };
        (0..self.lines.len()).filter(is_shown).collect()
    }

    /// The text of `line` in a trace.
    fn words(&self, line: &Line, detail: Detail) -> String {
        let text = &line.text;
        match line.kind {
            // The diagram folds a series of messages with this name into one row.
            Kind::Heartbeat if detail == Detail::Full => {
                text.replacen("AppendEntries", "Heartbeat", 1)
            }
            Kind::Sent { message, from, to } if self.delivered.contains_key(&message) => {
                format!("n{from}: sends n{to} {text}")
            }
            Kind::Sent { from, to, .. } => format!("n{from} ↛ n{to} {text} (lost)"),
            _ => text.clone(),
        }
    }

    /// Writes those of the `shown` lines that are `kept` or highlighted, and a remark for each gap.
    /// Also returns, for each event, the place of the last line that it stands for.
    fn write(
        &self,
        shown: &[usize],
        mut kept: Vec<bool>,
        detail: Detail,
        ending: Option<&Violation>,
        highlights: &Highlights,
    ) -> (String, Vec<usize>) {
        keep_highlights(&mut kept, shown, highlights);
        let lines: Vec<_> = shown.iter().map(|place| &self.lines[*place]).collect();
        let (mut text, mut places) = (String::new(), Vec::new());
        let mut gap = 0..0;
        for (place, line) in lines.iter().enumerate() {
            if !kept[place] && !gap.contains(&place) {
                let end = (place..lines.len()).find(|it| kept[*it]);
                gap = place..end.unwrap_or(lines.len());
                let _ = writeln!(
                    text,
                    "{} *: {} events are left out here",
                    line.time,
                    gap.len()
                );
                places.push(shown[gap.end - 1]);
            }
            // Each node's last change of role stays, so that the lanes are right after the gap.
            let is_last = || {
                lines[place + 1..gap.end]
                    .iter()
                    .all(|later| later.kind != line.kind)
            };
            if gap.contains(&place) && !(matches!(line.kind, Kind::Lane(_)) && is_last()) {
                continue;
            }
            let _ = writeln!(text, "{} {}", line.time, self.words(line, detail));
            places.push(shown[place.max(gap.end.saturating_sub(1))]);
            if highlights.marked == Some(shown[place]) {
                text.insert_str(0, &format!("# marked: {}\n", places.len()));
            }
        }
        if let Some(ending) = ending {
            let _ = writeln!(text, "{} !: {}", self.now, printable(&ending.seen));
            places.push(self.lines.len());
        }
        (text, places)
    }
}

/// Adds the highlighted lines and their neighbours to those that are `kept`, and closes small gaps.
fn keep_highlights(kept: &mut [bool], shown: &[usize], highlights: &Highlights) {
    let (before, after) = CONTEXT;
    for place in highlights
        .lines
        .iter()
        .flat_map(|it| shown.binary_search(it))
    {
        kept[place.saturating_sub(before)..shown.len().min(place + 1 + after)].fill(true);
    }
    for series in kept.chunk_by_mut(|one, next| one == next) {
        if series.len() < MIN_GAP {
            series.fill(true);
        }
    }
}

/// Chooses the `first` and the `last` of `count` lines.
fn ends(count: usize, (first, last): (usize, usize)) -> Vec<bool> {
    let is_kept = |place| place < first || place + last >= count;
    (0..count).map(is_kept).collect()
}

/// Chooses the lines of a short story. Of a series of similar events, such as those that fill a
/// long log, the first and the last are enough.
fn excerpt(lines: &[&Line]) -> Vec<bool> {
    let mut is_repeated = Vec::new();
    for phase in lines.chunk_by(|_, next| !matches!(next.kind, Kind::Lane(_))) {
        let topics: Vec<_> = phase.iter().map(|line| line.topic()).collect();
        is_repeated.extend(topics.iter().enumerate().map(|(place, topic)| {
            topics[..place].contains(topic) && topics[place + 1..].contains(topic)
        }));
    }
    let mut kept = Vec::new();
    for series in is_repeated.chunk_by(|one, next| one == next) {
        let is_kept = !series[0] || series.len() < MIN_GAP || lines.len() < MAX_EVENTS / 2;
        kept.resize(kept.len() + series.len(), is_kept);
    }
    let excess = kept
        .iter()
        .filter(|it| **it)
        .count()
        .saturating_sub(MAX_EVENTS);
    for is_kept in kept
        .iter_mut()
        .filter(|it| **it)
        .skip(MAX_EVENTS / 4)
        .take(excess)
    {
        *is_kept = false;
    }
    kept
}
