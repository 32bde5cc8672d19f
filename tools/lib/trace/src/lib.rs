//! Writes a trace of what the nodes of a cluster do. The `diagram` crate draws the trace.
//!
//! A program that runs nodes reports each message and event to a [`Writer`], and reports the state
//! of a node after each step. The rule: events are written when they happen. The state of a node is
//! written only when it has changed, or after a restart. The same run always produces the same
//! trace.
//!
//! The documentation of the `diagram` crate describes the format.

pub mod words;

use std::collections::BTreeMap;
use std::fmt::Display;
use std::io::{self, Write};

use raft_kernel::{Entry, HardState, Index, Message, NodeId, Role, Status, Term};

use words::Command;

/// The version of the format.
pub const VERSION: u32 = 1;

/// Writes a trace, line by line.
#[derive(Debug)]
pub struct Writer<W> {
    out: W,
    command: Command,
    now: String,
    seen: BTreeMap<NodeId, Seen>,
}

/// The state that the trace last reported for a running node.
#[derive(Clone, Copy, Debug, Default)]
struct Seen {
    role: Option<(Role, Term)>,
    log: Option<Log>,
}

/// The first and the last index of a log, and the commit index.
type Log = ((Index, Index), Index);

impl<W: Write> Writer<W> {
    /// Begins a trace by writing its header. `heading` lists the header's fields, such as `title`
    /// and `nodes`, with their values. `command` is the function that formats the commands in log
    /// entries.
    pub fn begin(mut out: W, command: Command, heading: &[(&str, &str)]) -> io::Result<Self> {
        writeln!(out, "# trace {VERSION}")?;
        for (name, value) in heading {
            writeln!(out, "# {name}: {value}")?;
        }
        Ok(Writer {
            out,
            command,
            now: String::from("0"),
            seen: BTreeMap::new(),
        })
    }

    /// Sets the time of the next events: a number with two decimals, or an integer.
    pub fn set_time(&mut self, now: impl Display) {
        self.now = now.to_string();
    }

    fn write_line(&mut self, line: impl Display) -> io::Result<()> {
        writeln!(self.out, "{:>8} {line}", self.now)
    }

    /// Writes an event that affects the whole cluster.
    pub fn cluster(&mut self, what: impl Display) -> io::Result<()> {
        self.write_line(format_args!("*: {what}"))
    }

    /// Writes an event on a node.
    pub fn node(&mut self, id: NodeId, what: impl Display) -> io::Result<()> {
        self.write_line(format_args!("n{id}: {what}"))
    }

    /// Records that a node has started, as a follower.
    pub fn starts(&mut self, id: NodeId, term: Term) -> io::Result<()> {
        let role = Some((Role::Follower, term));
        self.seen.insert(id, Seen { role, log: None });
        self.node(id, format_args!("starts in term {term}"))
    }

    /// Records that a node has stopped. After a restart, its whole state is written again.
    pub fn stops(&mut self, id: NodeId) -> io::Result<()> {
        self.seen.remove(&id);
        self.node(id, "stops")
    }

    /// Records that a node has crashed. `what` describes the data that it loses, and may be empty.
    pub fn crashes(&mut self, id: NodeId, what: impl Display) -> io::Result<()> {
        self.seen.remove(&id);
        let what = what.to_string();
        let with = if what.is_empty() { "" } else { "; " };
        self.node(id, format_args!("crashes{with}{what}"))
    }

    /// Records that a property is violated. This must be the last event.
    pub fn breaks(&mut self, what: impl Display) -> io::Result<()> {
        self.write_line(format_args!("!: {what}"))
    }

    /// Writes the arrival of a message that was sent at the time `sent`.
    pub fn arrives(&mut self, sent: impl Display, message: &Message) -> io::Result<()> {
        let text = self.describe('→', message);
        self.write_line(format_args!("{text} (sent {sent})"))
    }

    /// Records that a message arrives but is not handled, for example because the receiver is down.
    pub fn unheard(
        &mut self,
        sent: impl Display,
        message: &Message,
        why: impl Display,
    ) -> io::Result<()> {
        let text = self.describe('→', message);
        self.write_line(format_args!("{text} (sent {sent}) ({why})"))
    }

    /// Records that a message is lost. Call this when the message is sent.
    pub fn lost(&mut self, message: &Message) -> io::Result<()> {
        let text = self.describe('↛', message);
        self.write_line(format_args!("{text} (lost)"))
    }

    fn describe(&self, arrow: char, message: &Message) -> String {
        let Message { from, to, .. } = message;
        let words = words::message(message, self.command);
        format!("n{from} {arrow} n{to} {words}")
    }

    /// Records that a node has persisted these entries, and also its hard state if `promises` is
    /// given.
    pub fn written(
        &mut self,
        id: NodeId,
        entries: &[Entry],
        promises: Option<HardState>,
    ) -> io::Result<()> {
        let describe = |entry| words::single_entry(entry, self.command);
        let mut what: Vec<String> = entries.iter().map(describe).collect();
        what.extend(promises.map(words::promises));
        if what.is_empty() {
            return Ok(());
        }
        self.node(id, format_args!("has written {}", what.join("; ")))
    }

    /// Records that a node applies these entries, one line for each.
    pub fn applies(&mut self, id: NodeId, entries: &[Entry]) -> io::Result<()> {
        for entry in entries {
            let entry = words::single_entry(entry, self.command);
            self.node(id, format_args!("applies {entry}"))?;
        }
        Ok(())
    }

    /// Records a node's state in up to two lines: one for its role and term, and one for its log
    /// range and commit index. Each line is written only if its values have changed since the last
    /// call.
    pub fn stands(&mut self, status: &Status, log: (Index, Index)) -> io::Result<()> {
        let id = status.id;
        let seen = self.seen.entry(id).or_default();
        let role = (status.soft_state.role, status.hard_state.term);
        let log = (log, status.hard_state.commit);
        let (before, log_before) = (seen.role.replace(role), seen.log.replace(log));
        if before != Some(role) {
            // The first report describes a state that the node already had when the trace began.
            let verb = before.map_or("is", |_| "became");
            let (role, term) = role;
            self.node(id, format_args!("{verb} {role} at term {term}"))?;
        }
        // Without this line, a node that compacted its whole log before the trace began would seem
        // to have no data. A snapshot up to index 1 holds only the cluster's founding.
        let ((first, last), _) = log;
        if log_before.is_none() && first > last && last > 1 {
            self.node(id, format_args!("has a snapshot of entries 1..{last}"))?;
        }
        if log_before != Some(log) {
            self.node(id, words::log(log))?;
        }
        Ok(())
    }

    /// Remembers the state of a node without writing it to the trace. Only later changes to this
    /// state are written.
    pub fn assumes(&mut self, status: &Status, log: (Index, Index)) {
        let role = Some((status.soft_state.role, status.hard_state.term));
        let log = Some((log, status.hard_state.commit));
        self.seen.insert(status.id, Seen { role, log });
    }

    /// Returns the output.
    pub fn into_inner(self) -> W {
        self.out
    }
}
