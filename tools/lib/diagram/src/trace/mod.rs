//! The contents of a trace.
//!
//! The crate's documentation describes the format, and the [`parse`](self::parse) module parses
//! that format. Every [`Trace`] is valid: its events are in order, its nodes are known, and its
//! text contains only printable characters.

mod parse;
mod reason;

use std::fmt;

pub use parse::{MAX_LINE, MAX_LINES, MAX_NODE, MAX_NODES};
pub use reason::{ParseError, Reason};

/// The number of a node: the 2 of `n2`.
pub type NodeId = u64;

/// A whole trace.
#[derive(Clone, Debug, PartialEq, Eq)]
pub struct Trace {
    headings: Vec<(String, String)>,
    nodes: Vec<NodeId>,
    events: Vec<Event>,
}

impl Trace {
    /// Returns the value of the header field `name`.
    pub fn heading(&self, name: &str) -> Option<&str> {
        let mut named = self.headings.iter().filter(|(key, _)| key == name);
        named.next().map(|(_, value)| value.as_str())
    }

    /// The nodes, in the order of their lanes.
    pub fn nodes(&self) -> &[NodeId] {
        &self.nodes
    }

    /// What happened, in order. There is at least one event.
    pub fn events(&self) -> &[Event] {
        &self.events
    }

    /// The title, or the violated property if there is no title.
    pub fn title(&self) -> String {
        if let Some(title) = self.heading("title") {
            return title.to_owned();
        }
        match (self.heading("property"), self.heading("seen")) {
            (Some(property), Some(seen)) => format!("{property}: {seen}"),
            (Some(what), None) | (None, Some(what)) => what.to_owned(),
            (None, None) => "What happened".to_owned(),
        }
    }

    /// The unit of the times.
    pub fn unit(&self) -> &str {
        self.heading("unit").unwrap_or("ticks")
    }

    /// The position of the highlighted event, from 0.
    pub(crate) fn marked(&self) -> Option<usize> {
        let number: usize = self.heading("marked")?.parse().ok()?;
        number.checked_sub(1).filter(|it| *it < self.events.len())
    }

    /// The position of a node's lane, from 0.
    pub(crate) fn lane(&self, node: NodeId) -> usize {
        let lane = self.nodes.iter().position(|known| *known == node);
        lane.unwrap_or_default()
    }
}

/// A moment, in hundredths of the trace's unit.
#[derive(Clone, Copy, Debug, PartialEq, Eq, PartialOrd, Ord)]
pub struct Time(u64);

impl Time {
    /// The time that is `hundredths` hundredths of a unit after 0.
    pub const fn from_hundredths(hundredths: u64) -> Self {
        Time(hundredths)
    }
}

/// Formats the time as `12`, or as `12.40` if it has a fractional part.
impl fmt::Display for Time {
    fn fmt(&self, f: &mut fmt::Formatter<'_>) -> fmt::Result {
        let (whole, hundredths) = (self.0 / 100, self.0 % 100);
        let text = if hundredths == 0 {
            whole.to_string()
        } else {
            format!("{whole}.{hundredths:02}")
        };
        f.pad(&text)
    }
}

/// One line of a trace.
#[derive(Clone, Debug, PartialEq, Eq)]
pub struct Event {
    /// The time of the event.
    pub time: Time,
    /// What happened.
    pub what: What,
}

/// What happens at one moment.
#[derive(Clone, Debug, PartialEq, Eq)]
pub enum What {
    /// A message arrives or is lost.
    Message {
        /// The sender.
        from: NodeId,
        /// The receiver.
        to: NodeId,
        /// The message's type and contents: `Heartbeat term 2, commit 4`.
        words: String,
        /// Whether it was handled, ignored or lost.
        fate: Fate,
    },
    /// An event on a node.
    Node {
        /// The node.
        node: NodeId,
        /// The text of the event.
        words: String,
        /// How the event changes the node's lane.
        change: Change,
    },
    /// Something happens to the whole cluster.
    Cluster(String),
    /// A property is violated.
    Broken(String),
}

/// Whether a message was handled, ignored or lost.
#[derive(Clone, Debug, PartialEq, Eq)]
pub enum Fate {
    /// It arrived, and the receiver handled it.
    Arrived {
        /// The send time.
        sent: Time,
    },
    /// It arrived, but the receiver did not handle it.
    Unhandled {
        /// The send time.
        sent: Time,
        /// Why the receiver did not handle it.
        why: String,
    },
    /// It was lost in transit.
    Lost,
}

/// How an event changes the lane of its node.
#[derive(Clone, Debug, PartialEq, Eq)]
pub enum Change {
    /// The node is up, as a follower.
    Started {
        /// The term in which it starts.
        term: u64,
    },
    /// The node has this role in this term. The role and the term may be the same as before.
    Became {
        /// The role.
        role: Role,
        /// The term.
        term: u64,
    },
    /// The node's log or its commit index has changed.
    Log(Log),
    /// The node is down.
    Down,
    /// The event does not change the lane.
    Nothing,
}

/// The range of a node's log, and its commit index.
#[derive(Clone, Copy, Debug, PartialEq, Eq)]
pub struct Log {
    /// The first and the last index, or `None` if the log is empty.
    pub entries: Option<(u64, u64)>,
    /// The node's commit index.
    pub commit: u64,
}

/// The role of a node.
#[derive(Clone, Copy, Debug, PartialEq, Eq, PartialOrd, Ord)]
pub enum Role {
    /// The node follows a leader, or waits for one.
    Follower,
    /// The node runs a pre-vote.
    PreCandidate,
    /// The node campaigns in an election.
    Candidate,
    /// The node is the leader of its term.
    Leader,
}

impl Role {
    pub(crate) const ALL: [Role; 4] = [
        Role::Follower,
        Role::PreCandidate,
        Role::Candidate,
        Role::Leader,
    ];

    /// The role's name in a trace.
    pub fn name(self) -> &'static str {
        match self {
            Role::Follower => "follower",
            Role::PreCandidate => "pre-candidate",
            Role::Candidate => "candidate",
            Role::Leader => "leader",
        }
    }

    /// The letter that stands for the role in a diagram.
    pub fn letter(self) -> char {
        match self {
            Role::Follower => 'F',
            Role::PreCandidate => 'P',
            Role::Candidate => 'C',
            Role::Leader => 'L',
        }
    }
}

/// The event as a line of a trace, without spaces before its time.
impl fmt::Display for Event {
    fn fmt(&self, f: &mut fmt::Formatter<'_>) -> fmt::Result {
        write!(f, "{} {}", self.time, self.what)
    }
}

/// The parentheses at the end of a message's line.
impl fmt::Display for Fate {
    fn fmt(&self, f: &mut fmt::Formatter<'_>) -> fmt::Result {
        match self {
            Fate::Arrived { sent } => write!(f, "(sent {sent})"),
            Fate::Unhandled { sent, why } => write!(f, "(sent {sent}) ({why})"),
            Fate::Lost => f.write_str("(lost)"),
        }
    }
}

impl fmt::Display for What {
    fn fmt(&self, f: &mut fmt::Formatter<'_>) -> fmt::Result {
        match self {
            What::Message {
                from,
                to,
                words,
                fate,
            } => {
                let arrow = if *fate == Fate::Lost { '↛' } else { '→' };
                write!(f, "n{from} {arrow} n{to} {words} {fate}")
            }
            What::Node { node, words, .. } => write!(f, "n{node}: {words}"),
            What::Cluster(words) => write!(f, "*: {words}"),
            What::Broken(words) => write!(f, "!: {words}"),
        }
    }
}
