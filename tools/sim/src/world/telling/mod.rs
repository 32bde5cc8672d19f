//! Explains a run to readers who have just learned what a log, a term and a vote are.
//!
//! Each event becomes one simple sentence. Heartbeats are left out, and so are events that are
//! implied by other events.

mod commits;
mod events;
mod faults;

use raft_kernel::{ConfState, Index, NodeId, Payload, Role, Storage, Term};

pub(super) use faults::explain_loss;

use super::{World, machine};
use crate::check::place;
use crate::linearizability::{Operation, Request};
use crate::plan::register;

/// What has already been explained.
#[derive(Debug, Default)]
pub(super) struct Known {
    nodes: Vec<KnownNode>,
    /// The last committed entry that has been explained.
    committed: Index,
    /// The number of requests that have been explained.
    asked: usize,
    /// The unanswered requests: for each, its position in the history and the node that received
    /// it.
    open: Vec<(usize, NodeId)>,
    members: ConfState,
    crashes: u64,
}

#[derive(Clone, Copy, Debug)]
struct KnownNode {
    start: u32,
    is_up: bool,
    role: Role,
    term: Term,
    /// The index and the term of the last entry in the log.
    last: (Index, Term),
    /// Whether the node's disk has lost entries since the node went down.
    has_lost_entries: bool,
    /// The votes that the node has been granted since it last became a candidate.
    votes: u64,
}

/// A sentence, and the node that it is about.
pub(super) type Sentence = (Option<NodeId>, String);

impl World<'_> {
    /// Returns what is known at the start, when all nodes are running and there is nothing to
    /// explain.
    pub(super) fn known(&self) -> Known {
        Known {
            nodes: self.ids().map(|id| self.known_node(id)).collect(),
            committed: self.checks.committed(),
            asked: 0,
            open: Vec::new(),
            members: self.newest_configuration(),
            crashes: self.tally.crashes,
        }
    }

    fn known_node(&self, id: NodeId) -> KnownNode {
        let server = &self.servers[place(id)];
        let last = server.disk.extent().1;
        KnownNode {
            start: server.start,
            is_up: server.node.is_some(),
            role: (server.node.as_ref()).map_or(Role::Follower, raft_kernel::RawNode::role),
            term: server.disk.promises().term,
            last: (last, server.disk.written.term(last).unwrap_or(0)),
            has_lost_entries: false,
            votes: 0,
        }
    }

    /// Explains what has changed since the last call. `planned` is the event in the plan that has
    /// just happened, if there was one.
    pub(super) fn explain(&mut self, known: &mut Known, planned: Option<usize>) -> Vec<Sentence> {
        let mut told = Vec::new();
        if planned.is_none() && !self.has_news(known) {
            return told;
        }
        let planned = planned.and_then(|place| self.plan.events.get(place));
        if let Some(event) = planned {
            told.extend(self.explain_action(&event.action));
        }
        let to = planned.and_then(|event| self.resolve(event.action.target()?));
        self.explain_requests(known, to, &mut told);
        self.explain_starts(known, &mut told);
        let events = self
            .watch
            .as_mut()
            .map(|watch| std::mem::take(&mut watch.events));
        for (id, event, cause) in events.unwrap_or_default() {
            told.extend(
                self.explain_event(known, id, (&event, cause))
                    .map(|text| (Some(id), text)),
            );
        }
        self.explain_logs(known, &mut told);
        self.explain_commits(known, &mut told);
        self.explain_answers(known, &mut told);
        told
    }

    /// Returns `false` if there is nothing to explain, as is the case after most steps.
    fn has_news(&mut self, known: &mut Known) -> bool {
        let crashes = std::mem::replace(&mut known.crashes, self.tally.crashes);
        let of_nodes = self
            .watch
            .as_mut()
            .is_some_and(|watch| std::mem::take(&mut watch.has_news) || !watch.events.is_empty());
        of_nodes
            || crashes != self.tally.crashes
            || known.committed != self.checks.committed()
            || known.asked != self.clients.history.len()
            || !known.open.is_empty()
    }

    fn explain_starts(&self, known: &mut Known, told: &mut Vec<Sentence>) {
        for id in self.ids() {
            let now = self.known_node(id);
            let Some(before) = known.nodes.get_mut(place(id)) else {
                continue;
            };
            if before.is_up && !now.is_up {
                let text = format!("n{id} crashes, and keeps only what is on its disk.");
                told.push((Some(id), text));
            } else if now.start != before.start {
                let node = self.servers[place(id)].node.as_ref();
                let vote = match node.and_then(|node| node.status().hard_state.vote) {
                    Some(candidate) => format!("its vote for n{candidate}"),
                    None => "no vote".to_owned(),
                };
                let kept = if std::mem::take(&mut before.has_lost_entries) {
                    format!("{vote} and a shorter log")
                } else {
                    format!("its log and {vote}")
                };
                let text = format!("n{id} restarts in term {}, with {kept}.", now.term);
                told.push((Some(id), text));
                // Every node starts as a follower, so this role needs no explanation.
                before.role = Role::Follower;
            }
            (before.is_up, before.start) = (now.is_up, now.start);
        }
    }

    /// Explains why entries disappear from a log.
    fn explain_logs(&self, known: &mut Known, told: &mut Vec<Sentence>) {
        for id in self.ids() {
            let now = self.known_node(id).last;
            let Some(known) = known.nodes.get_mut(place(id)) else {
                continue;
            };
            let before = std::mem::replace(&mut known.last, now);
            let log = &self.servers[place(id)].disk.written;
            let is_kept = log.term(before.0).is_ok_and(|term| term == before.1);
            if before.0 > now.0
                || (!is_kept && log.first_index().is_ok_and(|first| first <= before.0))
            {
                let text = if self.servers[place(id)].node.is_some() {
                    format!("n{id} deletes the entries that conflict with the leader's log.")
                } else {
                    known.has_lost_entries = true;
                    format!("n{id}'s disk has lost the end of the log.")
                };
                told.push((Some(id), text));
            }
        }
    }

    fn explain_commits(&self, known: &mut Known, told: &mut Vec<Sentence>) {
        let committed = self.checks.committed();
        for index in known.committed + 1..=committed {
            let entry = self.servers.iter().find_map(|server| {
                let found = server
                    .disk
                    .written
                    .entries(index..index + 1, u64::MAX)
                    .ok()?;
                let node = server.node.as_ref()?;
                (node.status().hard_state.commit >= index).then(|| found.first().cloned())?
            });
            if let Some(Payload::Command(command)) = entry.map(|entry| entry.payload) {
                let command = machine::describe_command(&command);
                told.extend(
                    self.explain_commit(index, &command)
                        .map(|text| (None, text)),
                );
            }
        }
        known.committed = committed;
        let members = self.newest_configuration();
        if members != known.members {
            let ids: Vec<String> = self
                .ids()
                .filter(|id| members.contains(*id))
                .map(|id| format!("n{id}"))
                .collect();
            let text = match ids.as_slice() {
                [] => "The cluster has no members.".to_owned(),
                [only] => format!("{only} is now the only member of the cluster."),
                [others @ .., last] => format!(
                    "The members of the cluster are now {} and {last}.",
                    others.join(", ")
                ),
            };
            told.push((None, text));
            known.members = members;
        }
    }

    /// Explains new requests. `to` is the node that the plan's latest event affects. This argument
    /// is needed if a request was refused immediately: such a request is no longer pending, so
    /// there is no other record of which node received it.
    fn explain_requests(&self, known: &mut Known, to: Option<NodeId>, told: &mut Vec<Sentence>) {
        for (place, operation) in self.clients.history.iter().enumerate().skip(known.asked) {
            let Some(at) = self.clients.asked_node(operation.client, place).or(to) else {
                continue;
            };
            let text = format!("A client asks n{at} to {}.", request(operation));
            told.push((Some(at), text));
            known.open.push((place, at));
        }
        known.asked = self.clients.history.len();
    }

    fn explain_answers(&self, known: &mut Known, told: &mut Vec<Sentence>) {
        known.open.retain(|(place, at)| {
            let operation = &self.clients.history[*place];
            let waits = self.clients.asked_node(operation.client, *place).is_some();
            let answer = explain_answer(operation, *at, waits);
            let is_open = answer.is_none();
            told.extend(answer.map(|text| (Some(*at), text)));
            is_open
        });
    }
}

fn explain_answer(operation: &Operation, at: NodeId, waits: bool) -> Option<String> {
    let register = register(operation.key);
    Some(match (operation.told, operation.request) {
        (Some(_), Request::Write(value)) => {
            format!("n{at} tells the client that it has written {register}={value}.")
        }
        (Some((_, value)), Request::Read) => {
            format!("n{at} answers the client: {register}={value}.")
        }
        (None, _) if operation.refused => {
            format!(
                "n{at} tells the client that it cannot {}.",
                request(operation)
            )
        }
        (None, _) if waits => return None,
        (None, Request::Write(value)) => format!(
            "The client gets no answer from n{at}, and does not know whether {register}={value} \
             will be written."
        ),
        (None, Request::Read) => format!("The client gets no answer from n{at}."),
    })
}

fn request(operation: &Operation) -> String {
    let register = register(operation.key);
    match operation.request {
        Request::Write(value) => format!("write {register}={value}"),
        Request::Read => format!("read {register}"),
    }
}
