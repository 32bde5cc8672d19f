//! A diagram as text: the lanes on the left, the text of each event on the right.
//!
//! The lanes show messages and roles. Long text is wrapped, not truncated, so the diagram has the
//! whole text of every event. The exception is a series of heartbeats that is folded into a single
//! row.

use crate::lanes::{self, NodeState, NodeStates};
use crate::steps::{self, KeepAlive, Step};
use crate::trace::{Event, Fate, NodeId, Role, Time, Trace, What};
use crate::words::wrap;

/// The minimum width of a diagram, in columns. Smaller values are raised to this minimum.
pub const MIN_COLUMNS: usize = 80;

/// The width of the column with the times, including the space after it.
const TIMES: usize = 9;
/// The distance between the last lane and the text. A label such as `L12` fits there.
const BESIDE: usize = 5;
/// The minimum and the maximum distance between lanes.
const GAPS: (usize, usize) = (5, 24);
/// The lane names are repeated after this many lines.
const SCREEN: usize = 30;

const LOST: char = '✕';
/// Stands in the margin of the marked event.
const MARK: &str = ">>";

/// Draws the trace as text, at most `columns` wide. A value below [`MIN_COLUMNS`] is raised to that
/// minimum.
pub fn text(trace: &Trace, columns: usize, keep_alive: KeepAlive) -> String {
    let mut page = Page::new(trace, columns.max(MIN_COLUMNS));
    page.write_wide(&trace.title());
    page.names();
    for step in steps::steps(trace, keep_alive) {
        page.names_again();
        match step {
            Step::Event(event) if trace.marked() == Some(event) => {
                page.marked_event(&trace.events()[event]);
            }
            Step::Event(event) => page.event(&trace.events()[event]),
            Step::Quiet(run) => page.quiet(&trace.events()[run]),
        }
    }
    page.write_wide(&lanes::legend(trace, MARK));
    page.lines.join("\n") + "\n"
}

struct Page<'a> {
    trace: &'a Trace,
    columns: usize,
    /// The distance between lanes.
    gap: usize,
    states: NodeStates,
    lines: Vec<String>,
    /// The length of `lines` when the lane names were last written.
    named: usize,
    /// The last time that was written.
    time: Option<Time>,
}

impl<'a> Page<'a> {
    fn new(trace: &'a Trace, columns: usize) -> Self {
        let between = trace.nodes().len().saturating_sub(1).max(1);
        // The lanes and the text each get half of the available width, but the distance between
        // lanes must stay within `GAPS`.
        let gap = (columns.saturating_sub(TIMES + BESIDE) / 2 / between).clamp(GAPS.0, GAPS.1);
        Page {
            trace,
            columns,
            gap,
            states: NodeStates::before(trace),
            lines: Vec::new(),
            named: 0,
            time: None,
        }
    }

    /// The column of a lane.
    fn lane(&self, lane: usize) -> usize {
        TIMES + lane * self.gap
    }

    fn lane_of(&self, node: NodeId) -> usize {
        self.lane(self.trace.lane(node))
    }

    /// The column where the text begins.
    fn words_at(&self) -> usize {
        self.lane(self.trace.nodes().len().saturating_sub(1)) + BESIDE
    }

    fn names(&mut self) {
        let mut row = vec![' '; self.words_at()];
        for (lane, node) in self.trace.nodes().iter().enumerate() {
            put(&mut row, self.lane(lane), &format!("n{node}"));
        }
        self.push(&row.iter().collect::<String>());
        self.named = self.lines.len();
    }

    fn names_again(&mut self) {
        if self.lines.len() >= self.named + SCREEN {
            self.names();
        }
    }

    /// A row in which no lane has an event.
    fn lanes(&self) -> Vec<char> {
        let mut row = vec![' '; self.words_at()];
        for (lane, state) in self.states.lanes().iter().enumerate() {
            row[self.lane(lane)] = glyph(*state);
        }
        row
    }

    fn event(&mut self, event: &Event) {
        let mut row = self.lanes();
        let words = match &event.what {
            What::Message {
                from,
                to,
                words,
                fate,
            } => {
                let kind = words.split(' ').next().unwrap_or_default();
                let ends = (self.lane_of(*from), self.lane_of(*to));
                let is_named = draw_arrow(&mut row, ends, kind, fate);
                let words = if is_named {
                    &words[kind.len()..]
                } else {
                    words
                };
                format!("{words} {fate}")
            }
            What::Node { node, words, .. } => {
                let lane = self.lane_of(*node);
                let changed = self.states.after(self.trace, event);
                let sign = changed.map_or("●".to_owned(), |(_, state)| state.label());
                put(&mut row, lane, &sign);
                format!("n{node}: {words}")
            }
            What::Cluster(words) => {
                self.rule(&mut row, '┈');
                format!("*: {words}")
            }
            What::Broken(words) => {
                self.rule(&mut row, '═');
                format!("!: {words}")
            }
        };
        self.row(event.time, &row, &words);
    }

    fn marked_event(&mut self, event: &Event) {
        let first = self.lines.len();
        // A text can then refer to the event by its time.
        self.time = None;
        self.event(event);
        for line in &mut self.lines[first..] {
            let blank = line.bytes().take(MARK.len()).take_while(|it| *it == b' ');
            line.replace_range(..blank.count(), MARK);
        }
    }

    fn quiet(&mut self, run: &[Event]) {
        let Some(first) = run.first() else { return };
        let mut row = self.lanes();
        for lane in 0..self.trace.nodes().len() {
            row[self.lane(lane)] = '⋮';
        }
        self.row(first.time, &row, &steps::count(run));
    }

    /// Draws a line across all lanes.
    fn rule(&self, row: &mut [char], with: char) {
        let last = self.lane(self.trace.nodes().len().saturating_sub(1));
        for place in &mut row[TIMES..=last] {
            if *place == ' ' || with == '═' {
                *place = with;
            }
        }
    }

    /// Writes a row and its text, which may take several lines.
    fn row(&mut self, time: Time, row: &[char], words: &str) {
        let width = self.columns.saturating_sub(self.words_at());
        let words = wrap(words, usize::MAX, |line| line.chars().count() <= width);
        let mut drawn: String = row.iter().collect();
        if self.time != Some(time) {
            let rest: String = row[TIMES - 1..].iter().collect();
            drawn = format!("{time:>8}{rest}");
            self.time = Some(time);
        }
        for line in words.lines {
            self.push(&(drawn + &line));
            drawn = self.lanes().iter().collect();
        }
    }

    /// Writes text across the whole width.
    fn write_wide(&mut self, words: &str) {
        let columns = self.columns;
        let words = wrap(words, usize::MAX, |line| line.chars().count() <= columns);
        words.lines.iter().for_each(|line| self.push(line));
    }

    fn push(&mut self, line: &str) {
        self.lines.push(line.trim_end().to_owned());
    }
}

/// The character for the lane of a node in this state.
fn glyph(state: NodeState) -> char {
    match state {
        NodeState::Unknown => '┊',
        NodeState::Down => ' ',
        NodeState::Up { role, .. } => match role {
            Role::Follower => '│',
            Role::PreCandidate => '╎',
            Role::Candidate => '╏',
            Role::Leader => '┃',
        },
    }
}

fn put(row: &mut [char], at: usize, words: &str) {
    for (place, letter) in row[at..].iter_mut().zip(words.chars()) {
        *place = letter;
    }
}

/// Draws an arrow from one lane to another. Returns whether `name` fitted inside the arrow.
fn draw_arrow(row: &mut [char], (from, to): (usize, usize), name: &str, fate: &Fate) -> bool {
    let between: Vec<usize> = if from < to {
        (from + 1..to).collect()
    } else {
        (to + 1..from).rev().collect()
    };
    let reached = match fate {
        Fate::Lost => between.len() - between.len() / 4,
        Fate::Arrived { .. } | Fate::Unhandled { .. } => between.len(),
    };
    let Some((end, shaft)) = between[..reached].split_last() else {
        return false;
    };
    for column in shaft {
        row[*column] = if row[*column] == ' ' { '─' } else { '┼' };
    }
    row[*end] = match fate {
        Fate::Arrived { .. } if from < to => '▶',
        Fate::Arrived { .. } => '◀',
        Fate::Unhandled { .. } | Fate::Lost => LOST,
    };
    // The name needs a dash on each side.
    let letters = name.chars().count();
    let Some(room) = shaft.len().checked_sub(letters + 2) else {
        return false;
    };
    let left = shaft.iter().copied().min().unwrap_or_default();
    put(row, left + 1 + room / 2, name);
    true
}
