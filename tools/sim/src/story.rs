//! The story of a run, as a trace for the `diagram` crate.
//!
//! A story contains only what a reader needs to understand the failure. An engine event is omitted
//! if it is already evident from a message or a change of role. If the run starts without faults or
//! requests, that uneventful part is replaced by the resulting state of the nodes. If a cluster
//! does not recover, only the first events of the recovery are shown. If a node loops forever
//! without time advancing, only the first events of that loop are shown. When the story shortens a
//! start, a recovery or a loop, it says how much was omitted.

use std::fmt::Display;
use std::io;

use raft_kernel::{AppendWork, Entry, Event, Index, Message, NodeId, Status, Term};
use trace::Writer;
use trace::words::Command;

use crate::check::Violation;
use crate::plan::{Moment, Plan, Ticks};

/// The maximum number of messages that are shown while the cluster fails to recover.
const MAX_MESSAGES_OF_RECOVERY: u32 = 12;

/// The maximum number of events other than messages that are shown while the cluster fails to
/// recover. There may be no messages, so these events need their own limit.
const MAX_LINES_OF_RECOVERY: u32 = 14;

/// The maximum number of events that are shown at one moment.
const MAX_AT_ONCE: u32 = 24;

/// The story of a run, or `None` if it was not requested.
#[derive(Debug, Default)]
pub(crate) struct Story(Option<StoryWriter>);

#[derive(Debug)]
struct StoryWriter {
    writer: Writer<Vec<u8>>,
    command: Command,
    /// The number of messages since the story started.
    messages: u32,
    /// Two counts: the messages and the other events that can still be shown during the recovery.
    /// `None` before the recovery.
    remaining: Option<(u32, u32)>,
    /// The current moment, and the number of events that were shown for it.
    moment: (Moment, u32),
    /// The number of omitted messages and other events.
    omitted: (u32, u32),
}

impl StoryWriter {
    /// Returns `true` if another event can be shown now.
    fn has_room(&mut self, now: Moment) -> bool {
        if self.remaining.is_some_and(|(_, lines)| lines == 0) || self.omitted.0 > 0 {
            return false;
        }
        if self.moment.0 != now {
            if self.omitted.1 > 0 {
                self.write_omissions();
            }
            self.moment = (now, 0);
        }
        self.moment.1 += 1;
        self.moment.1 <= MAX_AT_ONCE
    }

    /// Writes how much was omitted since the last call.
    fn write_omissions(&mut self) {
        let what = match std::mem::take(&mut self.omitted) {
            (0, 0) => return,
            (0, lines) => format!("left out: {lines} more lines like these"),
            (messages, _) => format!("left out: {messages} more messages, with no recovery"),
        };
        // Writing to memory cannot fail.
        let _ = self.writer.cluster(what);
    }
}

impl Story {
    /// Creates a story. `command` describes the commands in the entries.
    pub(crate) fn new(is_requested: bool, command: Command) -> Self {
        if !is_requested {
            return Story(None);
        }
        let writer = Writer::begin(Vec::new(), command, &[]).ok();
        Story(writer.map(|writer| StoryWriter {
            writer,
            command,
            messages: 0,
            remaining: None,
            moment: (0, 0),
            omitted: (0, 0),
        }))
    }

    /// Returns `true` if a story was requested.
    pub(crate) fn is_requested(&self) -> bool {
        self.0.is_some()
    }

    /// Adds an event, unless one of the story's limits has been reached. The result of `write` is
    /// ignored, because writing to memory cannot fail.
    fn tell(&mut self, now: Moment, write: impl FnOnce(&mut Writer<Vec<u8>>) -> io::Result<()>) {
        let Some(story) = &mut self.0 else { return };
        if !story.has_room(now) {
            story.omitted.1 += 1;
            return;
        }
        story.writer.set_time(Ticks(now));
        let _ = write(&mut story.writer);
    }

    /// Adds an event on a node. During the recovery, this counts towards `MAX_LINES_OF_RECOVERY`.
    fn line(&mut self, now: Moment, write: impl FnOnce(&mut Writer<Vec<u8>>) -> io::Result<()>) {
        self.tell(now, write);
        if let Some((_, lines)) = self.0.as_mut().and_then(|it| it.remaining.as_mut()) {
            *lines = lines.saturating_sub(1);
        }
    }

    /// Adds a message. During the recovery, this counts towards `MAX_MESSAGES_OF_RECOVERY`.
    fn message(&mut self, now: Moment, write: impl FnOnce(&mut Writer<Vec<u8>>) -> io::Result<()>) {
        if let Some(story) = &mut self.0 {
            story.messages += 1;
            match &mut story.remaining {
                Some((0, _)) => story.omitted.0 += 1,
                Some((messages, _)) => *messages -= 1,
                None => {}
            }
        }
        self.tell(now, write);
    }

    /// Adds an event that affects a node.
    pub(crate) fn node<T: Display>(&mut self, now: Moment, id: NodeId, what: impl FnOnce() -> T) {
        self.line(now, |to| to.node(id, what()));
    }

    /// Adds an event that affects the cluster.
    pub(crate) fn all<T: Display>(&mut self, now: Moment, what: impl FnOnce() -> T) {
        self.tell(now, |to| to.cluster(what()));
    }

    pub(crate) fn starts(&mut self, now: Moment, id: NodeId, term: Term) {
        self.tell(now, |to| to.starts(id, term));
    }

    /// Adds the crash of a node. `what` describes the effect on a pending write.
    pub(crate) fn crashes(&mut self, now: Moment, id: NodeId, what: impl FnOnce() -> String) {
        self.tell(now, |to| to.crashes(id, what()));
    }

    /// Adds the changes in a node's state. `log` holds the first and the last index of the log on
    /// the node's disk.
    pub(crate) fn stands(&mut self, now: Moment, status: &Status, log: (Index, Index)) {
        self.tell(now, |to| to.stands(status, log));
    }

    /// Records the initial state of a node without showing it.
    pub(crate) fn founded(&mut self, status: &Status, log: (Index, Index)) {
        if let Some(story) = &mut self.0 {
            story.writer.assumes(status, log);
        }
    }

    pub(crate) fn arrives(&mut self, now: Moment, sent: Moment, message: &Message) {
        self.message(now, |to| to.arrives(Ticks(sent), message));
    }

    pub(crate) fn unheard(&mut self, now: Moment, sent: Moment, message: &Message) {
        let why = format_args!("n{} is down", message.to).to_string();
        self.message(now, |to| to.unheard(Ticks(sent), message, why));
    }

    pub(crate) fn lost(&mut self, now: Moment, message: &Message) {
        self.message(now, |to| to.lost(message));
    }

    pub(crate) fn written(&mut self, now: Moment, id: NodeId, work: &AppendWork) {
        let promises = work.hard_state.filter(|_| work.must_sync);
        self.tell(now, |to| {
            if let Some(snapshot) = &work.snapshot {
                to.node(
                    id,
                    format_args!("has written a snapshot up to {}", snapshot.index),
                )?;
            }
            to.written(id, &work.entries, promises)
        });
    }

    pub(crate) fn applies(&mut self, now: Moment, id: NodeId, entry: &Entry) {
        self.tell(now, |to| to.applies(id, std::slice::from_ref(entry)));
    }

    /// Adds an engine event, unless it is already evident from the rest of the story.
    pub(crate) fn engine_event(&mut self, now: Moment, id: NodeId, event: &Event, is_start: bool) {
        let is_news = match event {
            // These events are already visible in the node's state or in its messages.
            Event::BecameRole { .. }
            | Event::Voted { .. }
            | Event::CountedVotes { .. }
            | Event::RejectedAppend { .. }
            | Event::FollowerProgress { .. }
            | Event::SentSnapshot { .. }
            | Event::RestoredSnapshot { .. } => false,
            // The initial configuration is not a change.
            Event::SwitchedConfiguration(_) => !is_start,
            _ => true,
        };
        if is_news {
            self.node(now, id, || event);
        }
    }

    /// Restarts the story after an uneventful start. The caller then adds the current state of the
    /// nodes.
    pub(crate) fn begins_anew(&mut self, now: Moment) {
        let Some(before) = &mut self.0 else { return };
        let messages = before.messages;
        *self = Story::new(true, before.command);
        if messages > 0 {
            self.all(now, || {
                format!("left out: the first {messages} messages, in which nothing went wrong")
            });
        }
    }

    /// Records that the last fault has ended and the recovery is starting.
    pub(crate) fn heals(&mut self, now: Moment) {
        self.all(now, || "no more faults from here on");
        if let Some(story) = &mut self.0 {
            story.remaining = Some((MAX_MESSAGES_OF_RECOVERY, MAX_LINES_OF_RECOVERY));
        }
    }

    pub(crate) fn ends(&mut self, now: Moment, violation: &Violation) {
        if let Some(story) = &mut self.0 {
            story.writer.set_time(Ticks(now));
            story.write_omissions();
            let _ = story.writer.breaks(violation);
        }
    }

    pub(crate) fn into_text(self) -> Option<String> {
        let bytes = self.0?.writer.into_inner();
        String::from_utf8(bytes).ok()
    }
}

/// Returns the complete trace of a run: its `story`, with a header that names the seed, the nodes
/// and the violated property.
pub fn trace(plan: &Plan, violation: Option<&Violation>, story: &str) -> String {
    let (format, events) = story.split_once('\n').unwrap_or((story, ""));
    let seed = plan.seed;
    let broke = violation.map_or_else(String::new, |Violation { property, what }| {
        format!("# property: {property}\n# seen: {what}\n")
    });
    let nodes = 1..=plan.settings.nodes.len();
    let nodes: Vec<String> = nodes.map(|id| id.to_string()).collect();
    let nodes = nodes.join(" ");
    format!("{format}\n# seed: {seed}\n{broke}# nodes: {nodes}\n{events}")
}
