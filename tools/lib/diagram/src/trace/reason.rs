//! The errors of the parser.

use std::fmt;

use super::{MAX_LINE, MAX_LINES, MAX_NODE, MAX_NODES, NodeId, Role, Time};

/// A parse error, with its line number.
#[derive(Clone, Debug, PartialEq, Eq)]
pub struct ParseError {
    /// The line, counted from 1.
    pub line: usize,
    /// What is wrong with it.
    pub reason: Reason,
}

/// What is wrong with a line.
#[derive(Clone, Debug, PartialEq, Eq)]
pub enum Reason {
    /// The first line is not `# trace 1`.
    NoFormat,
    /// The first line names another version.
    OtherVersion(String),
    /// There is no event.
    NoEvents,
    /// There are more lines than [`MAX_LINES`].
    TooManyLines,
    /// A line has more characters than [`MAX_LINE`].
    LineTooLong,
    /// There are more nodes than [`MAX_NODES`].
    TooManyNodes,
    /// The line is empty.
    EmptyLine,
    /// The line contains a character that cannot be printed.
    Unprintable(char),
    /// A line of the header does not have the form `# name: value`.
    InvalidHeader,
    /// A line of the header comes after the first event.
    LateHeader,
    /// The header has this name twice.
    DuplicateName(String),
    /// `# nodes:` is not a list of distinct node numbers.
    InvalidNodeList,
    /// The line does not begin with a time.
    InvalidTime(String),
    /// The event is earlier than the one before it.
    OutOfOrder(Time),
    /// A message was sent after it arrived.
    SentAfterArrival(Time),
    /// The text after the time is not an event.
    InvalidEvent,
    /// This text is not a node name such as `n1`.
    InvalidNode(String),
    /// The header does not list this node.
    UnlistedNode(NodeId),
    /// A node sends a message to itself.
    ToItself(NodeId),
    /// A message that arrives does not say when it was sent.
    NoSendingTime,
    /// A message that is lost does not end with `(lost)`.
    MissingLost,
    /// The event has no text.
    NoText,
    /// The text after `became` or `is` is not a role and a term.
    InvalidRole(String),
    /// The text after `starts in term` or `at term` is not a number.
    InvalidTerm(String),
    /// The text after `log` does not have the required form.
    InvalidLog,
    /// There is a line after the one that begins with `!:`.
    AfterViolation,
}

impl fmt::Display for ParseError {
    fn fmt(&self, f: &mut fmt::Formatter<'_>) -> fmt::Result {
        write!(f, "line {}: {}", self.line, self.reason)
    }
}

impl std::error::Error for ParseError {}

impl fmt::Display for Reason {
    fn fmt(&self, f: &mut fmt::Formatter<'_>) -> fmt::Result {
        match self {
            Reason::NoFormat => f.write_str("a trace begins with the line `# trace 1`"),
            Reason::OtherVersion(version) => {
                write!(f, "version `{version}` is not supported, only version 1")
            }
            Reason::NoEvents => f.write_str("the trace has no events"),
            Reason::TooManyLines => write!(f, "more than {MAX_LINES} lines"),
            Reason::LineTooLong => write!(f, "more than {MAX_LINE} characters"),
            Reason::TooManyNodes => write!(f, "more than {MAX_NODES} nodes"),
            Reason::EmptyLine => f.write_str("a trace must not have empty lines"),
            Reason::Unprintable(character) => {
                write!(f, "unprintable character {character:?}")
            }
            Reason::InvalidHeader => {
                f.write_str("a header line must be `# name: value`, with a lowercase name")
            }
            Reason::LateHeader => f.write_str("header lines must come before the events"),
            Reason::DuplicateName(name) => write!(f, "the header has `{name}` twice"),
            Reason::InvalidNodeList => {
                f.write_str("`# nodes:` must list different numbers, separated by spaces")
            }
            Reason::InvalidTime(text) => write!(
                f,
                "`{text}` is not a time; write a number with no decimals or with two"
            ),
            Reason::OutOfOrder(before) => {
                write!(f, "the event is earlier than the previous one, at {before}")
            }
            Reason::SentAfterArrival(sent) => {
                write!(f, "the message was sent at {sent}, after its arrival")
            }
            Reason::InvalidEvent => f.write_str(
                "after the time, write `nA → nB …`, `nA ↛ nB …`, `nA: …`, `*: …` or `!: …`",
            ),
            Reason::InvalidNode(text) => {
                write!(f, "`{text}` is not a node; write n1 to n{MAX_NODE}")
            }
            Reason::UnlistedNode(node) => {
                write!(f, "n{node} is missing from the header's list of nodes")
            }
            Reason::ToItself(node) => {
                write!(f, "n{node} sends a message to itself; write `n{node}: …`")
            }
            Reason::NoSendingTime => f.write_str(
                "a message that arrives must end with `(sent TIME)` or `(sent TIME) (why)`",
            ),
            Reason::MissingLost => f.write_str("a message that is lost ends with `(lost)`"),
            Reason::NoText => f.write_str("the event has no text"),
            Reason::InvalidRole(text) => {
                let names = Role::ALL.map(Role::name).join(", ");
                write!(
                    f,
                    "`{text}` is not a role and a term; write `ROLE at term T`. The roles are {names}"
                )
            }
            Reason::InvalidTerm(text) => write!(f, "`{text}` is not a term"),
            Reason::InvalidLog => {
                f.write_str("write `log FIRST..LAST, commit INDEX` or `log empty, commit INDEX`")
            }
            Reason::AfterViolation => f.write_str("the line with `!:` must be the last one"),
        }
    }
}
