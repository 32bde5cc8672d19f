//! Sequence diagrams of a replicated system, drawn from a trace of its events.
//!
//! A program writes a trace: plain text with one line per event. This crate parses it
//! ([`Trace::parse`]) and draws it as SVG ([`svg`]) or as text for a terminal ([`text`]). The rule:
//! **a diagram shows exactly what the trace contains**. Every event is drawn. There is one
//! exception: a series of heartbeats can become a single row that counts them. The same trace
//! always produces the same output.
//!
//! # The format, `trace 1`
//!
//! A trace is UTF-8 text without empty lines. It begins with a header, whose first line
//! names the format and its version:
//!
//! ```text
//! # trace 1
//! # title: Three nodes elect a leader
//! # nodes: 1 2 3
//! ```
//!
//! The other lines of the header have the form `# name: value`. Each name occurs once. Any
//! lowercase name is allowed, but only the following names have a meaning:
//!
//! | Name | Meaning |
//! |---|---|
//! | `title` | what the diagram shows, in one line |
//! | `command` | the command that writes the trace |
//! | `unit` | the unit of the timestamps (default: ticks) |
//! | `nodes` | all nodes, in the order of the lanes (default: those in events, sorted by number) |
//! | `marked` | the number of an event to highlight, from 1; any other value marks nothing |
//! | `property`, `seen` | the violated property and its evidence, used if `title` is missing |
//!
//! Each line after the header is an event. It begins with its time and a space. The time has either
//! no decimals or two, and may be indented. Events are in chronological order. After the time comes
//! one of these:
//!
//! ```text
//!    12.30 n1 ↛ n4 RequestVote term 2, log ends at 4 of term 1 (lost)
//!    12.40 n1 → n2 RequestVote term 2, log ends at 4 of term 1 (sent 12.30)
//!    12.40 n1 → n3 RequestVote term 2, log ends at 4 of term 1 (sent 12.30) (n3 is down)
//!    12.50 n2: gave node 1 its vote for term 2
//!    13.00 *: the network is cut between n1 and n2
//!    14.00 !: two leaders in term 2
//! ```
//!
//! - `nA → nB`: a message arrives. The word after `nB` is the message's type. The event's time is
//!   the arrival time, and the parentheses at the end give the send time. If the receiver did not
//!   handle the message, a second pair of parentheses says why.
//! - `nA ↛ nB`: a message is lost. The event's time is the send time.
//! - `nA:` an event on node A.
//! - `*:` an event that affects the whole cluster.
//! - `!:` a violated property. This is the last line.
//!
//! Most events on a node are free text: `proposes x=1`, `has written 2 of term 2`, `applies 2`.
//! Five kinds of events change how the node's lane is drawn, so they must have one of the
//! following forms. Optional parts are in square brackets:
//!
//! ```text
//!     0.00 n1: starts in term 1[, …]
//!     0.00 n2: is leader at term 1
//!     6.67 n1: became candidate at term 2
//!     6.87 n1: log 1..5, commit 3
//!     9.00 n1: crashes[; …]
//! ```
//!
//! - `starts in term T`: the node is up, as a follower.
//! - `became ROLE at term T`, with `follower`, `pre-candidate`, `candidate` or `leader`.
//! - `is ROLE at term T`: the node had this role when the trace began.
//! - `log F..L, commit C` or `log empty, commit C`: the first and the last index of the node's
//!   log, and its commit index. Written when one of them changes.
//! - `crashes` or `stops`: the node is down.
//!
//! A node may send a message and have other events at the same timestamp. In the diagram, the
//! message's arrow then starts below these events, even if the message was sent first. To show the
//! real order, a program must give each step its own timestamp.
//!
//! # Limits
//!
//! At most [`MAX_NODES`] nodes with numbers from 1 to [`MAX_NODE`], [`MAX_LINES`] lines, and
//! [`MAX_LINE`] characters per line.

pub mod frame;
mod lanes;
mod steps;
mod svg;
mod text;
mod trace;
mod words;

pub use steps::KeepAlive;
pub use svg::{Look, Place, SCRIPT, STYLE, svg};
pub use text::{MIN_COLUMNS, text};
pub use trace::{
    Change, Event, Fate, Log, MAX_LINE, MAX_LINES, MAX_NODE, MAX_NODES, NodeId, ParseError, Reason,
    Role, Time, Trace, What,
};
