//! Steers a run towards the deliveries that it has tried least.

use std::cmp::Ordering;
use std::collections::BTreeMap;

use crate::cluster::Envelope;
use crate::judge::{Role, acknowledged};
use crate::message::Message;
use crate::simulation::Simulation;

/// A kind of message, and whether it carries entries or says yes.
pub(super) type Kind = (&'static str, bool);

pub(super) fn kind(message: &Message) -> Kind {
    let is_positive = match message {
        Message::AppendEntries(it) => !it.entries.is_empty(),
        Message::RequestVoteResponse(it) => it.vote_granted,
        other => acknowledged(other).is_some(),
    };
    (message.name(), is_positive)
}

/// How a message relates to the state of its receiver. These are the comparisons that an engine
/// branches on, so deliveries in the same situation tend to run the same code.
#[derive(Clone, Copy, PartialEq, Eq, PartialOrd, Ord)]
pub(super) struct Situation {
    kind: Kind,
    role: Role,
    term: Ordering,
    /// The message's index against the receiver's snapshot, state machine and log.
    index: [Ordering; 3],
    /// Whether the sender leads now, so that it would act on a response.
    sender_leads: bool,
}

impl Situation {
    pub(super) fn of(sim: &Simulation<'_>, envelope: &Envelope) -> Self {
        let (message, view) = (&*envelope.message, sim.view(envelope.to));
        let index = match message {
            Message::AppendEntries(it) => Some(it.prev_log_index),
            Message::AppendEntriesResponse(it) => Some(it.match_index),
            Message::InstallSnapshot(it) => Some(it.snapshot.last_index),
            other => acknowledged(other),
        };
        Situation {
            kind: kind(message),
            role: view.role,
            term: message.term().cmp(&view.term),
            index: [view.disk.snapshot.last_index, view.applied, view.log.index]
                .map(|own| index.map_or(Ordering::Equal, |index| index.cmp(&own))),
            sender_leads: sim.view(envelope.origin.from).role == Role::Leader,
        }
    }
}

#[derive(Default)]
pub(super) struct Novelty {
    /// How often an old message was delivered in each situation.
    delivered: BTreeMap<Situation, u64>,
    /// How often each kind of message could have been intercepted.
    passed: BTreeMap<Kind, u64>,
}

impl Novelty {
    /// Chooses the first of the messages at `places` whose situation has been chosen least.
    pub(super) fn choose(&mut self, sim: &Simulation<'_>, places: &[usize]) -> Option<usize> {
        let (place, situation) = places
            .iter()
            .map(|place| (*place, Situation::of(sim, &sim.cluster.sent[*place])))
            .min_by_key(|(_, situation)| self.delivered.get(situation))?;
        *self.delivered.entry(situation).or_default() += 1;
        Some(place)
    }

    /// Counts `message`, and returns the chance to intercept it, in percent.
    pub(super) fn record(&mut self, message: &Message) -> u64 {
        let count = self.passed.entry(kind(message)).or_default();
        *count += 1;
        match message {
            Message::InstallSnapshot(_) => 35,
            Message::InstallSnapshotResponse(_) => 80,
            _ => 10 + 40 / *count,
        }
    }
}
