//! Tells a run as a trace, which the `diagram` crate draws.

mod clue;
mod deletion;
mod excerpt;

use std::collections::{BTreeMap, BTreeSet};
use std::fmt::Write as _;

use course_api::host::{Output, Write};
use course_api::{Answer, Command, Disk, Entry, Index, Millis, NodeId, Operation, Term};

pub(crate) use clue::{Clue, Highlights};
pub(crate) use excerpt::{Detail, Steps};

use crate::Stage;
use crate::cluster::Envelope;
use crate::judge::{Judge, Position, Role};
use crate::message::Message;
use crate::page::NodeState;
use crate::rule::Verdict;

/// Longer lines are cut, in characters.
const MAX_LINE: usize = 400;
/// A message shows at most this many of its entries.
const MAX_ENTRIES: usize = 3;

/// The body of a custom message is cut after this many characters.
const MAX_BODY: usize = 120;

#[derive(Debug)]
struct Line {
    time: Millis,
    call: u64,
    text: String,
    kind: Kind,
}

#[derive(Clone, Copy, Debug, PartialEq, Eq)]
enum Kind {
    Plain,
    /// The engine's own words.
    Note,
    /// The node saves its term, its vote or entries.
    Saved,
    /// The line changes how the node's lane is drawn.
    Lane(NodeId),
    /// The message with this place in the run was sent. The text describes only the message, because
    /// its fate is not yet known. The line is shown only if it is lost or marked.
    Sent {
        message: usize,
        from: NodeId,
        to: NodeId,
    },
    /// An empty `AppendEntries` arrives, or the success that answers it.
    Heartbeat,
}

/// A change of a node's state.
#[derive(Clone, Debug)]
struct Observation {
    /// The number of lines before it.
    after: usize,
    call: u64,
    state: NodeState,
}

#[derive(Debug, Default)]
pub(crate) struct Story {
    pub(crate) now: Millis,
    /// The number of the engine's current call.
    pub(crate) call: u64,
    lines: Vec<Line>,
    observations: Vec<Observation>,
    /// The number of lines before the latest wait for progress.
    focus: usize,
    /// The number of lines before the latest recovery.
    recovery: usize,
    roles: BTreeMap<NodeId, (Role, Term)>,
    /// For the place of each message that has arrived, the line of its last arrival.
    delivered: BTreeMap<usize, usize>,
    pub(crate) clue: Clue,
    /// The line that has raised each of the judge's warnings.
    warnings: Vec<Option<usize>>,
    /// The line that has broken a safety rule.
    violation: Option<usize>,
    /// The places of the messages that answer a heartbeat.
    heartbeat_answers: BTreeSet<usize>,
}

impl Story {
    fn push(&mut self, kind: Kind, text: String) {
        self.lines.push(Line {
            time: self.now,
            call: self.call,
            text,
            kind,
        });
    }

    pub(crate) fn event(&mut self, node: NodeId, words: &str) {
        self.push(Kind::Plain, format!("n{node}: {}", printable(words)));
    }

    pub(crate) fn focus(&mut self) {
        self.focus = self.lines.len();
        self.clue = Clue::default();
    }

    /// Attributes `verdict`, and any new warnings, to the last event of the current call.
    pub(crate) fn judged(&mut self, judge: &Judge, verdict: &Verdict) {
        let line = self.lines.iter().rposition(|it| it.kind != Kind::Note);
        let line = line.filter(|line| self.lines[*line].call == self.call);
        self.warnings.resize(judge.warnings.len(), line);
        self.violation = line.filter(|_| verdict.is_err());
    }

    pub(crate) fn begin_recovery(&mut self) {
        self.recovery = self.lines.len();
    }

    pub(crate) fn remark(&mut self, words: &str) {
        self.push(Kind::Plain, format!("*: {words}"));
    }

    pub(crate) fn start(&mut self, node: NodeId, disk: &Disk) {
        let term = disk.current_term;
        let mut text = format!("n{node}: starts in term {term}");
        if self.roles.insert(node, (Role::Follower, term)).is_some() {
            let last = Position::last_on(disk);
            let _ = write!(
                text,
                ", from its disk: {}, log ends at {}",
                vote(disk.voted_for),
                short(last.index, last.term)
            );
        }
        self.push(Kind::Lane(node), text);
    }

    pub(crate) fn crash(&mut self, node: NodeId, words: &str, judge: &Judge) {
        self.push(Kind::Lane(node), format!("n{node}: {words}"));
        self.record(NodeState::of(node, judge).crashed());
    }

    /// Records what the judge now knows about `node`, which is up.
    pub(crate) fn observe(&mut self, node: NodeId, judge: &Judge) {
        self.record(NodeState::of(node, judge));
    }

    fn record(&mut self, state: NodeState) {
        let mut earlier = self.observations.iter().rev().map(|it| &it.state);
        if earlier.find(|it| it.node == state.node) != Some(&state) {
            self.observations.push(Observation {
                after: self.lines.len(),
                call: self.call,
                state,
            });
        }
    }

    pub(crate) fn request(&mut self, node: NodeId, command: &Command, is_retry: bool) {
        let again = if is_retry { " again" } else { "" };
        self.event(
            node,
            &format!("receives {}{again}", describe_command(command)),
        );
    }

    pub(crate) fn delivery(&mut self, place: usize, envelope: &Envelope) {
        let is_heartbeat =
            matches!(&*envelope.message, Message::AppendEntries(it) if it.entries.is_empty());
        let kind = if is_heartbeat || self.heartbeat_answers.contains(&place) {
            Kind::Heartbeat
        } else {
            Kind::Plain
        };
        let copy = if self.delivered.insert(place, self.lines.len()).is_none() {
            ""
        } else {
            ", a duplicate"
        };
        let (from, words) = (envelope.origin.from, describe(&envelope.message));
        self.push(
            kind,
            format!(
                "n{from} → n{} {words}{copy} (sent {})",
                envelope.to, envelope.time
            ),
        );
    }

    /// Tells an output other than a message, before the judge has seen it.
    pub(crate) fn output(&mut self, node: NodeId, output: &Output, judge: &Judge) {
        let words = match output {
            Output::Send { .. } => return,
            Output::Save(_) if judge.stage < Stage::Persistence => return,
            Output::Reply { command, .. } if !judge.clients.waits(node, command) => return,
            Output::Restore(snapshot) if snapshot.last_index == 0 => return,
            Output::Save(Write::TermAndVote { term, voted_for }) => {
                format!("saves term {term}, {}", vote(*voted_for))
            }
            Output::Save(Write::Entries { first, entries }) => {
                format!("saves from index {first}: {}", list(*first, entries))
            }
            Output::Save(Write::Snapshot { snapshot, log }) => format!(
                "saves a snapshot up to {}, then {}",
                short(snapshot.last_index, snapshot.last_term),
                list(snapshot.last_index.saturating_add(1), log)
            ),
            Output::Apply { index, entry } => format!("applies {}", describe_entry(*index, entry)),
            Output::Restore(snapshot) => format!(
                "restores a snapshot up to {}",
                short(snapshot.last_index, snapshot.last_term)
            ),
            Output::Reply { command, answer } => match answer {
                Answer::Value(value) => format!("answers client {}: {value:?}", command.client),
                Answer::NotLeader(Some(leader)) => {
                    format!("answers client {}: ask n{leader}", command.client)
                }
                Answer::NotLeader(None) => {
                    format!("answers client {}: not the leader", command.client)
                }
            },
            Output::Note(text) => format!("note: {text}"),
        };
        let kind = match output {
            Output::Save(Write::TermAndVote { .. } | Write::Entries { .. }) => Kind::Saved,
            Output::Note(_) => Kind::Note,
            _ => Kind::Plain,
        };
        self.push(kind, format!("n{node}: {}", printable(&words)));
    }

    /// Tells a message, after the judge has drawn its conclusions about the sender's role.
    pub(crate) fn sends(
        &mut self,
        node: NodeId,
        judge: &Judge,
        to: NodeId,
        message: &Message,
        place: usize,
        is_wrong: bool,
    ) {
        let is_success = matches!(message, Message::AppendEntriesResponse(it) if it.success);
        if is_success
            && self
                .lines
                .last()
                .is_some_and(|line| line.kind == Kind::Heartbeat)
        {
            self.heartbeat_answers.insert(place);
        }
        let view = &judge.nodes[node];
        if self.roles.insert(node, (view.role, view.term)) != Some((view.role, view.term)) {
            let role = view.role.name();
            self.push(
                Kind::Lane(node),
                format!("n{node}: became {role} at term {}", view.term),
            );
        }
        self.observe(node, judge);
        if is_wrong {
            self.event(node, &format!("sends n{to} {}", describe(message)));
        } else {
            let kind = Kind::Sent {
                message: place,
                from: node,
                to,
            };
            self.push(kind, describe(message));
        }
    }
}

/// Makes an engine's own text fit into one line of a trace.
pub(crate) fn printable(text: &str) -> String {
    let is_hidden = |letter: char| letter.is_control() || matches!(letter, '\u{fffe}' | '\u{ffff}');
    text.chars()
        .take(MAX_LINE)
        .map(|letter| if is_hidden(letter) { ' ' } else { letter })
        .collect()
}

fn vote(voted_for: Option<NodeId>) -> String {
    voted_for.map_or("no vote".to_owned(), |node| format!("vote for n{node}"))
}

fn short(index: Index, term: Term) -> String {
    match (index, term) {
        (0, 0) => "0".to_owned(),
        _ => format!("{index} of term {term}"),
    }
}

pub(crate) fn describe_operation(operation: &Operation) -> String {
    printable(&match operation {
        Operation::Get { key } => format!("get {key}"),
        Operation::Put { key, value } => format!("{key}={value}"),
        Operation::Append { key, value } => format!("{key}+={value}"),
    })
}

/// Formats a command as `x+=a (client 1, #2)`.
pub(crate) fn describe_command(command: &Command) -> String {
    format!(
        "{} (client {}, #{})",
        describe_operation(&command.operation),
        command.client,
        command.sequence
    )
}

fn describe_entry(index: Index, entry: &Entry) -> String {
    let command = entry.command.as_ref();
    let what = command.map_or("no-op".to_owned(), |it| describe_operation(&it.operation));
    format!("{} {what}", short(index, entry.term))
}

fn list(first: Index, entries: &[Entry]) -> String {
    let shown = entries.iter().take(MAX_ENTRIES).zip(0..);
    let mut words: Vec<_> = shown
        .map(|(entry, nth)| describe_entry(first.saturating_add(nth), entry))
        .collect();
    if entries.len() > MAX_ENTRIES {
        words.push(format!("{} more", entries.len() - MAX_ENTRIES));
    }
    format!("[{}]", words.join(", "))
}

fn describe(message: &Message) -> String {
    let details = match message {
        Message::RequestVote(it) => {
            format!("log ends at {}", short(it.last_log_index, it.last_log_term))
        }
        Message::RequestVoteResponse(it) => if it.vote_granted {
            "granted"
        } else {
            "refused"
        }
        .to_owned(),
        Message::AppendEntries(it) => format!(
            "after {}: {}, commit {}",
            short(it.prev_log_index, it.prev_log_term),
            list(it.prev_log_index.saturating_add(1), &it.entries),
            it.leader_commit
        ),
        Message::AppendEntriesResponse(it) if it.success => {
            format!("accepted up to {}", it.match_index)
        }
        Message::AppendEntriesResponse(it) => format!("refused, hint {}", it.match_index),
        Message::InstallSnapshot(it) => format!(
            "up to {}",
            short(it.snapshot.last_index, it.snapshot.last_term)
        ),
        Message::InstallSnapshotResponse(it) => format!("has up to {}", it.match_index),
        Message::ConfirmLeader(it) => format!("round {}", it.round),
        Message::ConfirmLeaderResponse(it) => format!("round {}", it.round),
        Message::Custom(it) if it.body.trim().is_empty() => "no body".to_owned(),
        Message::Custom(it) => match it.body.char_indices().nth(MAX_BODY) {
            Some((end, _)) => printable(&it.body[..end]) + "…",
            None => printable(&it.body),
        },
    };
    format!("{} term {}, {details}", message.name(), message.term())
}
