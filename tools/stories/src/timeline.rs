//! Divides a run into the moments that the page plays, and notes what happens in each.
//!
//! A moment is a statement, or the part of one in which a single message is delivered.

use std::cell::RefCell;

use crossbeam_channel::Receiver;
use raft_kernel::{Entry, Index, Message, MessageBody, Payload, Proposed};
use serde::Serialize;
use serde_json::{Value, json};

use crate::cards::Card;
use crate::judge::{Judge, Promise, Violation};
use crate::remarks::remarks;
use crate::view::{NodeView, is_bootstrap};

#[derive(Default, Serialize)]
struct Moment {
    /// The index of the statement, and how many lines it has printed by the end of this moment.
    after: (usize, usize),
    /// Whether the statement creates a cluster. The page skips to its result.
    fresh: bool,
    cards: Vec<Card>,
}

#[derive(Clone, Copy, Default, PartialEq)]
enum Delivery {
    #[default]
    None,
    /// A line that is printed now is a remark about the message.
    Arrived,
    /// The next line begins a new moment.
    Handled,
}

/// What a second `let mut cluster` discards.
#[derive(Default)]
struct ClusterRecord {
    judge: Judge,
    inboxes: Vec<Receiver<Message>>,
    /// The messages that have not arrived, each with the first moment in which it could.
    in_flight: Vec<(usize, Message)>,
    accepted: Vec<Entry>,
}

impl ClusterRecord {
    /// Whether a message still carries this entry. It can then outlive all its copies in logs.
    fn may_arrive(&self, entry: &Entry) -> bool {
        self.in_flight
            .iter()
            .any(|(_, message)| match &message.body {
                MessageBody::AppendEntries { entries, .. } => entries.contains(entry),
                _ => false,
            })
    }
}

#[derive(Default)]
pub(crate) struct Timeline {
    moments: Vec<Moment>,
    /// The first moment of the current statement.
    statement_start: usize,
    delivery: Delivery,
    cluster: ClusterRecord,
    /// The first violation of each promise, and its moment.
    violations: Vec<(Violation, usize)>,
    /// The lowest index at which any log has had an entry that is not from `bootstrap`.
    first_column: Option<Index>,
}

thread_local! {
    static TIMELINE: RefCell<Option<Timeline>> = const { RefCell::new(None) };
}

/// Returns the result of `run`, and what has happened during it.
pub(crate) fn record<T>(run: impl FnOnce() -> T) -> (T, Timeline) {
    TIMELINE.set(Some(Timeline::default()));
    (run(), TIMELINE.take().unwrap_or_default())
}

/// Reports an event. Outside of [`record`], this does nothing.
pub(crate) fn note<T>(event: impl FnOnce(&mut Timeline) -> T) -> Option<T> {
    TIMELINE.with_borrow_mut(|it| it.as_mut().map(event))
}

impl Timeline {
    pub(crate) fn begin_statement(&mut self, index: usize) {
        self.statement_start = self.moments.len();
        self.begin_moment((index, 0));
    }

    /// A message is lost if a verb has taken it out of its inbox, and has not delivered it.
    pub(crate) fn end_statement(&mut self) {
        if !self.cluster.inboxes.iter().all(Receiver::is_empty) {
            return;
        }
        for (moment, message) in self.cluster.in_flight.drain(..) {
            let moment = moment.clamp(self.statement_start, self.moments.len() - 1);
            let (cards, card) = (&mut self.moments[moment].cards, Card::lost(&message));
            if !cards.contains(&card) {
                cards.push(card);
            }
        }
    }

    pub(crate) fn begin_cluster(&mut self, inboxes: &[Receiver<Message>]) {
        self.cluster = ClusterRecord::default();
        self.cluster.inboxes = inboxes.to_vec();
        self.current().fresh = true;
    }

    pub(crate) fn print(&mut self) {
        if self.delivery == Delivery::Handled {
            let after = self.current().after;
            self.begin_moment(after);
        }
        self.current().after.1 += 1;
    }

    pub(crate) fn send(&mut self, message: &Message) {
        let moment = self.moments.len() - usize::from(self.delivery == Delivery::None);
        self.cluster.in_flight.push((moment, message.clone()));
    }

    pub(crate) fn deliver(&mut self, message: &Message) {
        // Messages between two nodes keep their order, but may be shortened on the way.
        let way = |it: &Message| (it.from, it.to);
        let in_flight = &mut self.cluster.in_flight;
        // The message of `add_voters` comes from no node.
        let Some(place) = in_flight.iter().position(|it| way(&it.1) == way(message)) else {
            return;
        };
        in_flight.remove(place);
        if !self.current().fresh {
            self.current().cards.push(Card::delivered(message));
            self.delivery = Delivery::Arrived;
        }
    }

    pub(crate) fn propose(&mut self, command: &[u8], proposed: Proposed) {
        if let Proposed::Appended { term, index } = proposed {
            let payload = Payload::Command(command.to_vec().into());
            self.cluster.accepted.push(Entry {
                term,
                index,
                payload,
            });
        }
    }

    pub(crate) fn observe(&mut self, node: &NodeView) {
        if self.delivery == Delivery::Arrived {
            self.delivery = Delivery::Handled;
        }
        if let Some(entry) = node.entries.iter().find(|it| !is_bootstrap(it)) {
            self.first_column = Some(entry.index.min(self.first_column.unwrap_or(Index::MAX)));
        }
        for violation in self.cluster.judge.observe(node) {
            if self.violation_of(violation.promise).is_none() {
                self.violations.push((violation, self.moments.len() - 1));
            }
        }
    }

    /// Returns the `moments`, the `violations`, the `remarks` and the pictures' `first_column`.
    pub(crate) fn report(&self) -> Value {
        let mut violations = Vec::new();
        for promise in [Promise::Leader, Promise::Entry, Promise::State] {
            if let Some((violation, moment)) = self.violation_of(promise) {
                let mut violation = json!(violation);
                violation["moment"] = json!(moment);
                violations.push(violation);
            }
        }
        let judge = &self.cluster.judge;
        let mut accepted = self.cluster.accepted.clone();
        accepted.retain(|entry| !self.cluster.may_arrive(entry));
        let end = judge.nodes.iter().map(|it| it.last_index() + 1).max();
        json!({
            "moments": self.moments,
            "remarks": if violations.is_empty() { remarks(judge, &accepted) } else { Vec::new() },
            "violations": violations,
            "first_column": self.first_column.or(end),
        })
    }

    fn violation_of(&self, promise: Promise) -> Option<&(Violation, usize)> {
        self.violations.iter().find(|it| it.0.promise == promise)
    }

    fn begin_moment(&mut self, after: (usize, usize)) {
        self.moments.push(Moment {
            after,
            ..Moment::default()
        });
        self.delivery = Delivery::None;
    }

    fn current(&mut self) -> &mut Moment {
        self.moments.last_mut().expect("a statement has begun")
    }
}
