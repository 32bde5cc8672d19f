//! Computes the layout of a picture. All lengths are in pixels.
//!
//! Each step has a row. Rows follow each other without gaps, no matter how much time passes between
//! steps. The arrow of a message goes from the row where it is sent to the row where it arrives, so
//! a slow message has a long, slanted arrow. A node may send a message, such as a heartbeat, at a
//! time when the trace has no event for that node. The layout then adds a small row for the arrow
//! to start from.
//!
//! The text of a message is below the head of its arrow, between two lanes. A picture with up to
//! three nodes fits the width of a phone.

use std::collections::BTreeSet;

use super::strip::Strip;
use crate::lanes;
use crate::steps::{self, Step};
use crate::trace::{Change, Event, Fate, NodeId, Time, Trace, What};
use crate::words::{Lines, width_of, wrap};

/// The font size.
pub(super) const TEXT: f64 = 12.0;
/// The distance between lines of text.
pub(super) const LINE: f64 = 14.0;
/// The distance from the top of a row to the head of its arrow.
pub(super) const HEAD: f64 = 7.0;
/// The height of a row with the lane names.
pub(super) const NAMES: f64 = 24.0;
/// The distance between a marked row and the top of its frame.
pub(super) const FRAME: f64 = 4.0;

/// The minimum width of a picture. Up to three nodes fit into it.
const NARROW: f64 = 344.0;
/// The minimum distance between lanes.
const GAP: f64 = 128.0;
/// The space to the right of the last lane.
const MARGIN: f64 = 16.0;
/// The distance between a lane and the text beside it.
pub(super) const BESIDE: f64 = 9.0;
/// The height, and also the minimum width, of the label that shows a role and its term.
pub(super) const SIGN: f64 = 16.0;
/// The height of a log entry.
pub(super) const CELL: f64 = 17.0;
/// The height of a row that exists only to give arrows a starting point.
const DEPARTURE: f64 = 8.0;
/// The lane names are repeated at this interval, which is about the height of a phone screen.
const SCREEN: f64 = 560.0;
/// The maximum number of lines of text for a node event or a cluster-wide event.
const MAX_LINES: usize = 3;
/// The maximum number of lines for a message. When the lanes are close together, an `AppendEntries`
/// needs this many lines to show the log entry that it carries.
const MAX_LINES_OF_A_MESSAGE: usize = 5;
/// The width of bold text, relative to normal text.
pub(super) const BOLD: f64 = 1.1;

/// The layout of a picture.
#[derive(Debug)]
pub(super) struct Sheet {
    pub(super) width: f64,
    pub(super) height: f64,
    /// The middle of each lane.
    pub(super) lanes: Vec<f64>,
    /// The top of the first row, below the names.
    pub(super) top: f64,
    /// The bottom of the last row, above the legend.
    pub(super) bottom: f64,
    /// One row for each step.
    pub(super) rows: Vec<Row>,
    /// The top of each row that names the lanes.
    pub(super) names: Vec<f64>,
    pub(super) legend: Vec<String>,
}

/// The layout of a step.
#[derive(Debug)]
pub(super) struct Row {
    pub(super) top: f64,
    pub(super) height: f64,
    pub(super) words: Words,
    /// The baseline of the first line of text.
    pub(super) baseline: f64,
    /// The log to draw instead of the text.
    pub(super) strip: Option<Strip>,
    /// The vertical position at which the message's arrow starts.
    pub(super) leaves: f64,
    /// The time, if it differs from that of the previous row or the row is marked.
    pub(super) time: Option<Time>,
}

impl Row {
    pub(super) fn bottom(&self) -> f64 {
        self.top + self.height
    }
}

/// The text of a step and its position.
#[derive(Debug)]
pub(super) struct Words {
    pub(super) lines: Vec<String>,
    /// The length in bytes of the bold text, which names the message's type. This name may
    /// continue on the next line.
    pub(super) bold: usize,
    pub(super) x: f64,
    pub(super) side: Side,
}

/// Whether text is placed to the left or to the right of a lane.
#[derive(Clone, Copy, Debug, PartialEq, Eq)]
pub(super) enum Side {
    Left,
    Right,
}

/// The columns of a picture: the times, then the lanes.
struct Columns {
    width: f64,
    lanes: Vec<f64>,
}

impl Columns {
    fn of(trace: &Trace) -> Self {
        let times = trace.events().iter().map(|it| it.time.to_string());
        let widest = times.map(|it| width_of(&it, TEXT)).fold(0.0, f64::max);
        let first = widest + 4.0 + MARGIN;
        let gaps = as_f64(trace.nodes().len().saturating_sub(1));
        let width = (first + gaps * GAP + MARGIN).max(NARROW).ceil();
        let gap = if gaps > 0.0 {
            (width - MARGIN - first) / gaps
        } else {
            0.0
        };
        let lanes = (0..trace.nodes().len()).map(|lane| first + as_f64(lane) * gap);
        Columns {
            width,
            lanes: lanes.collect(),
        }
    }

    fn times_end(&self) -> f64 {
        self.lanes.first().map_or(0.0, |first| first - MARGIN)
    }

    /// The width available for text on this side of a lane, up to the next lane or the edge.
    fn gap(&self, lane: usize, side: Side) -> f64 {
        let x = self.lanes[lane];
        let end = match side {
            Side::Right => self.lanes.get(lane + 1).map_or(self.width, |next| *next),
            Side::Left if lane == 0 => self.times_end(),
            Side::Left => self.lanes[lane - 1],
        };
        (end - x).abs() - BESIDE - 4.0
    }

    /// The width for text that may cross other lanes.
    fn all(&self, lane: usize, side: Side) -> f64 {
        let x = self.lanes[lane];
        let room = match side {
            Side::Right => self.width - x,
            Side::Left => x - self.times_end(),
        };
        room - BESIDE - 4.0
    }
}

pub(super) fn as_f64(number: usize) -> f64 {
    f64::from(u32::try_from(number).unwrap_or(u32::MAX))
}

pub(super) fn lay_out(trace: &Trace, steps: &[Step]) -> Sheet {
    let columns = Columns::of(trace);
    let mut stack = Stack {
        trace,
        steps,
        columns,
        top: NAMES,
        named: NAMES,
        names: vec![0.0],
        rows: Vec::new(),
        marks: Vec::new(),
        departures: departures(trace, steps),
    };
    for step in steps {
        stack.push(step);
    }
    let bottom = stack.top + 4.0;
    let legend = fit(
        &lanes::legend(trace, "the full-width frame"),
        usize::MAX,
        stack.columns.width - 8.0,
        0,
    )
    .lines;
    stack.names.push(bottom);
    Sheet {
        width: stack.columns.width,
        height: (bottom + NAMES + as_f64(legend.len()) * LINE + 8.0).ceil(),
        lanes: stack.columns.lanes,
        top: NAMES,
        bottom,
        rows: stack.rows,
        names: stack.names,
        legend,
    }
}

/// The time and the node at which an event occurs or a message is sent.
type Mark = (Time, NodeId);

/// The times at which a node sends messages and has no other event.
fn departures(trace: &Trace, steps: &[Step]) -> Vec<Mark> {
    let drawn = || steps.iter().filter_map(|step| drawn_event(trace, step));
    let happens: BTreeSet<Mark> = drawn().filter_map(mark_of).collect();
    let leaves: BTreeSet<Mark> = drawn().filter_map(departure_of).collect();
    leaves.difference(&happens).copied().collect()
}

fn drawn_event<'a>(trace: &'a Trace, step: &Step) -> Option<&'a Event> {
    match step {
        Step::Event(event) => trace.events().get(*event),
        Step::Quiet(_) => None,
    }
}

/// The time and the node of an event, if it affects a single node.
fn mark_of(event: &Event) -> Option<Mark> {
    match &event.what {
        What::Message { from, fate, .. } if *fate == Fate::Lost => Some((event.time, *from)),
        What::Message { to, .. } => Some((event.time, *to)),
        What::Node { node, .. } => Some((event.time, *node)),
        What::Cluster(_) | What::Broken(_) => None,
    }
}

/// The send time and the sender of the event's message.
fn departure_of(event: &Event) -> Option<Mark> {
    match &event.what {
        What::Message { from, fate, .. } => match fate {
            Fate::Arrived { sent } | Fate::Unhandled { sent, .. } => Some((*sent, *from)),
            Fate::Lost => None,
        },
        _ => None,
    }
}

/// The rows that have been laid out so far.
struct Stack<'a> {
    trace: &'a Trace,
    steps: &'a [Step],
    columns: Columns,
    /// The lower edge of the last row.
    top: f64,
    /// The lower edge of the last row with the lane names.
    named: f64,
    names: Vec<f64>,
    rows: Vec<Row>,
    /// The lower edge of each row where an arrow can start.
    marks: Vec<(Mark, f64)>,
    /// The departures that have no row yet, in order.
    departures: Vec<Mark>,
}

impl Stack<'_> {
    fn push(&mut self, step: &Step) {
        let Some(first) = self.trace.events().get(step.first()) else {
            return;
        };
        self.depart_before(first.time);
        if self.top > self.named + SCREEN {
            self.names.push(self.top);
            self.top += NAMES;
            self.named = self.top;
        }
        let is_marked = self.trace.marked() == Some(step.first());
        let padding = if is_marked { 2.0 * FRAME } else { 0.0 };
        self.top += padding;
        let event = drawn_event(self.trace, step);
        let words = self.words(step);
        let strip = event.and_then(|event| self.strip(event, &words));
        let height = match &strip {
            Some(_) => CELL + 6.0,
            None => height_of(event, words.lines.len()),
        };
        let leaves = event.and_then(departure_of).and_then(|left| {
            let mut from_there = self.marks.iter().rev().filter(|(mark, _)| *mark == left);
            from_there.next().map(|(_, bottom)| *bottom)
        });
        let before = self.rows.len().checked_sub(1).map(|last| &self.steps[last]);
        let time_before = before.and_then(|it| self.trace.events().get(it.first()));
        let row = Row {
            top: self.top,
            height: height + padding / 2.0,
            words,
            baseline: self.top + baseline_of(event),
            strip,
            leaves: leaves.unwrap_or(self.top),
            time: (is_marked || time_before.map(|it| it.time) != Some(first.time))
                .then_some(first.time),
        };
        self.top = row.bottom();
        if let Some(mark) = event.and_then(mark_of) {
            self.marks.push((mark, self.top));
        }
        self.rows.push(row);
    }

    /// Adds rows for the messages that were sent since the last event and before `time`.
    fn depart_before(&mut self, time: Time) {
        let due = self.departures.partition_point(|(left, _)| *left < time);
        let mut last = None;
        for mark in self.departures.drain(..due) {
            // Messages that are sent at the same time share a row.
            if last != Some(mark.0) {
                self.top += DEPARTURE;
                last = Some(mark.0);
            }
            self.marks.push((mark, self.top));
        }
    }

    fn words(&self, step: &Step) -> Words {
        let columns = &self.columns;
        let event = match step {
            Step::Quiet(run) => return self.band(&steps::count(&self.trace.events()[run.clone()])),
            Step::Event(event) => &self.trace.events()[*event],
        };
        match &event.what {
            What::Cluster(words) => self.band(words),
            What::Broken(words) => self.band(&format!("✗ {words}")),
            What::Node {
                node,
                words,
                change,
            } => {
                let lane = self.trace.lane(*node);
                let last = self.trace.nodes().len() - 1;
                let side = if lane == last && lane > 0 {
                    Side::Left
                } else {
                    Side::Right
                };
                let aside = beside_sign(change);
                let mut lines = fit(words, 2, columns.gap(lane, side) - aside, 0);
                if lines.is_cut {
                    lines = fit(words, MAX_LINES, columns.all(lane, side) - aside, 0);
                }
                self.beside(lane, side, aside, lines)
            }
            What::Message {
                from,
                to,
                words,
                fate,
            } => {
                let (from, to) = (self.trace.lane(*from), self.trace.lane(*to));
                let side = if from < to { Side::Left } else { Side::Right };
                let told = match fate {
                    Fate::Unhandled { why, .. } => format!("{words} ({why})"),
                    _ => words.clone(),
                };
                let name = words.split(' ').next().map_or(0, str::len);
                let lines = fit(&told, MAX_LINES_OF_A_MESSAGE, columns.gap(to, side), name);
                Words {
                    bold: name,
                    ..self.beside(to, side, 0.0, lines)
                }
            }
        }
    }

    /// The log to draw beside the lane, if the event shows one.
    fn strip(&self, event: &Event, words: &Words) -> Option<Strip> {
        match &event.what {
            What::Node {
                node,
                change: Change::Log(log),
                ..
            } => {
                let lane = self.trace.lane(*node);
                let within = |room| Strip::fit(*log, room);
                // Draw the log in the gap before the next lane. The drawing must show at least one
                // entry, and all uncommitted entries. If the gap is too narrow for that, let the
                // log extend across the next lane.
                within(self.columns.gap(lane, words.side))
                    .filter(Strip::shows_all_uncommitted)
                    .or_else(|| within(self.columns.all(lane, words.side)))
            }
            _ => None,
        }
    }

    /// Text on one side of a lane. `aside` is added to the usual distance from the lane.
    fn beside(&self, lane: usize, side: Side, aside: f64, lines: Lines) -> Words {
        let lane = self.columns.lanes[lane];
        Words {
            lines: lines.lines,
            bold: 0,
            x: match side {
                Side::Left => lane - BESIDE - aside,
                Side::Right => lane + BESIDE + aside,
            },
            side,
        }
    }

    /// Text across all lanes.
    fn band(&self, words: &str) -> Words {
        let left = self.columns.times_end() + 6.0;
        let room = self.columns.width - left - 8.0;
        Words {
            lines: fit(words, MAX_LINES, room, 0).lines,
            bold: 0,
            x: left + 4.0,
            side: Side::Right,
        }
    }
}

/// The additional distance between a lane and its text, to make room for the role and term label.
fn beside_sign(change: &Change) -> f64 {
    match change {
        Change::Started { term } | Change::Became { term, .. } => {
            (sign_width(&format!("L{term}")) / 2.0 + 4.0 - BESIDE).max(0.0)
        }
        Change::Down | Change::Log(_) | Change::Nothing => 0.0,
    }
}

/// The width of a label with this text.
pub(super) fn sign_width(words: &str) -> f64 {
    (width_of(words, TEXT) + 8.0).max(SIGN)
}

/// Breaks text into lines of this width. `most` is the maximum number of lines. The first `bold`
/// bytes are bold.
fn fit(words: &str, most: usize, width: f64, bold: usize) -> Lines {
    let scale = if bold > 0 { BOLD } else { 1.0 };
    wrap(words, most, |line| width_of(line, TEXT) * scale <= width)
}

fn baseline_of(event: Option<&Event>) -> f64 {
    match event.map(|it| &it.what) {
        Some(What::Message { .. }) => HEAD + LINE - 1.0,
        Some(What::Node { .. }) => 12.5,
        Some(What::Cluster(_) | What::Broken(_)) | None => LINE + 1.5,
    }
}

fn height_of(event: Option<&Event>, lines: usize) -> f64 {
    let lines = as_f64(lines) * LINE;
    match event.map(|it| &it.what) {
        Some(What::Message { .. }) => HEAD + lines + 6.0,
        Some(What::Node { .. }) => lines + 5.0,
        Some(What::Cluster(_) | What::Broken(_)) | None => lines + 10.0,
    }
}
