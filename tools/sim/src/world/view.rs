//! What a viewer sees of a run: the state of each node, messages in flight, and requests.

use raft_kernel::{
    AppendOutcome, Entry, Index, MessageBody, NodeId, Payload, Role, Storage as _, Term,
    VoteOutcome,
};
use serde::Serialize;

use super::{World, machine};
use crate::check::place;
use crate::linearizability::Request;
use crate::plan::{KEYS, Moment, register};

/// The maximum number of entries that a view shows per log, not counting those that the disk is
/// still writing.
const MOST_SHOWN: u64 = 60;

/// A node.
#[derive(Clone, Debug, PartialEq, Eq, Serialize)]
#[allow(clippy::struct_excessive_bools)] // The flags are independent of each other.
pub struct NodeView {
    /// The id.
    pub id: NodeId,
    /// Whether the node is running.
    pub up: bool,
    /// Whether the node can neither send nor receive messages.
    pub isolated: bool,
    /// The additional delay of messages from this node.
    pub slow: Moment,
    /// `follower`, `pre-candidate`, `candidate` or `leader`; `down` if the node is not running.
    pub role: &'static str,
    /// The current term.
    pub term: Term,
    /// The leader that the node knows.
    pub leader: Option<NodeId>,
    /// The candidate for which the node has voted in this term.
    pub vote: Option<NodeId>,
    /// Whether the node is a voter in the newest configuration. If that configuration is joint,
    /// both the old and the new voters count.
    pub voter: bool,
    /// Whether the node is a member in the newest configuration.
    pub member: bool,
    /// The number of ticks since the election timer was last reset, and the election timeout in
    /// ticks. Both are 0 for a leader, for a non-voter, and for a node that is down.
    pub timer: (u32, u32),
    /// The commit index.
    pub commit: Index,
    /// The last entry that the state machine has applied.
    pub applied: Index,
    /// The last entry that the snapshot includes.
    pub snapshot: Index,
    /// The last entries of the log.
    pub log: Vec<EntryView>,
    /// The values of the state machine's registers.
    pub registers: Registers,
}

/// The values of the state machine's registers.
#[derive(Clone, Copy, Debug, PartialEq, Eq, Serialize)]
pub struct Registers {
    /// The first register.
    pub x: u64,
    /// The second register.
    pub y: u64,
    /// The third register.
    pub z: u64,
}

/// An entry of a log.
#[derive(Clone, Debug, PartialEq, Eq, Serialize)]
pub struct EntryView {
    /// The index.
    pub index: Index,
    /// The term.
    pub term: Term,
    /// The contents, such as `x=5`.
    pub text: String,
    /// Whether the entry survives a crash.
    pub durable: bool,
}

impl EntryView {
    pub(super) fn unwritten(entry: &Entry) -> Self {
        EntryView {
            index: entry.index,
            term: entry.term,
            text: match &entry.payload {
                Payload::Empty => "no-op".to_owned(),
                other => trace::words::payload(other, machine::describe_command),
            },
            durable: false,
        }
    }
}

/// A message that has not arrived yet.
#[derive(Clone, Debug, PartialEq, Eq, Serialize)]
pub struct MessageView {
    /// The sequence number of the message in this run.
    pub id: u64,
    /// The sender.
    pub from: NodeId,
    /// The recipient.
    pub to: NodeId,
    /// The name of the message in the protocol.
    pub kind: &'static str,
    /// The contents.
    pub text: String,
    /// The send time.
    pub sent: Moment,
    /// The arrival time. For a lost message, the time at which it would usually arrive.
    pub arrives: Moment,
    /// Whether the message is lost in transit.
    pub lost: bool,
    /// Whether the message is a response that refuses a vote or rejects entries.
    pub rejects: bool,
}

fn rejects(body: &MessageBody) -> bool {
    matches!(
        body,
        MessageBody::RequestVoteResponse(VoteOutcome::Refused { .. })
            | MessageBody::RequestPreVoteResponse(VoteOutcome::Refused { .. })
            | MessageBody::AppendEntriesResponse(AppendOutcome::Rejected { .. })
    )
}

/// A client's request.
#[derive(Clone, Debug, PartialEq, Eq, Serialize)]
pub struct RequestView {
    /// The client's number. The story (the trace of the run) uses the same number.
    pub client: u8,
    /// The request, such as `write x=5`.
    pub text: String,
    /// The result of the request: `waits`, `done`, `refused`, a value such as `x=5`, or `unknown`
    /// if there was no answer.
    pub answer: String,
}

/// What a leader knows about a follower's log.
#[derive(Clone, Debug, PartialEq, Eq, Serialize)]
#[non_exhaustive]
pub struct FollowerView {
    /// The leader.
    pub leader: NodeId,
    /// The follower.
    pub id: NodeId,
    /// The next entry to send.
    pub next_index: Index,
    /// The last entry that is known to match the leader's log.
    pub match_index: Index,
    /// Whether the leader waits for an answer before it sends more entries.
    pub paused: bool,
}

impl World<'_> {
    pub(super) fn view_followers(&self) -> Vec<FollowerView> {
        let nodes = self.servers.iter().filter_map(|it| it.node.as_ref());
        let leaders = nodes.filter(|node| node.role() == Role::Leader);
        let views = leaders.flat_map(|node| {
            node.status()
                .progress
                .into_iter()
                .map(|(id, progress)| FollowerView {
                    leader: node.id(),
                    id,
                    next_index: progress.next,
                    match_index: progress.match_index,
                    paused: progress.is_paused(),
                })
        });
        views.filter(|view| view.id != view.leader).collect()
    }

    pub(super) fn view_nodes(&self) -> Vec<NodeView> {
        self.ids().map(|id| self.view_node(id)).collect()
    }

    fn view_node(&self, id: NodeId) -> NodeView {
        let server = &self.servers[place(id)];
        let newest = self.newest_configuration();
        let promises = server.disk.promises();
        let status = server.node.as_ref().map(raft_kernel::RawNode::status);
        let hard_state = status.as_ref().map_or(promises, |status| status.hard_state);
        let timers = self.watch.as_ref().map(|watch| &watch.timers);
        let timer = timers.and_then(|timers| timers.get(place(id)));
        let waits = status.as_ref().is_some_and(|status| {
            let voters = &status.config.voters;
            status.soft_state.role != Role::Leader && voters.ids().iter().any(|it| it == id)
        });
        let timer = timer.filter(|_| waits);
        let on_disk;
        let machine = if status.is_some() {
            &server.machine
        } else {
            on_disk = machine::Machine::restored(&server.disk.snapshot());
            &on_disk
        };
        let [x, y, z] = machine.registers;
        NodeView {
            id,
            up: status.is_some(),
            isolated: self.fates.is_isolated(id),
            slow: server
                .settings
                .latency
                .saturating_sub(self.plan.latency_of(id)),
            role: status
                .as_ref()
                .map_or("down", |status| match status.soft_state.role {
                    Role::Follower => "follower",
                    Role::PreCandidate => "pre-candidate",
                    Role::Candidate => "candidate",
                    Role::Leader => "leader",
                }),
            term: hard_state.term,
            leader: status.as_ref().and_then(|status| status.soft_state.leader),
            vote: hard_state.vote,
            voter: newest.voters.contains(&id) || newest.voters_outgoing.contains(&id),
            member: newest.contains(id),
            timer: timer.map_or((0, 0), |timer| (timer.elapsed, timer.timeout)),
            commit: hard_state.commit,
            applied: machine.applied,
            snapshot: server.disk.snapshot().index,
            log: self.view_log(id),
            registers: Registers { x, y, z },
        }
    }

    /// Returns the end of a log, including entries that the disk is still writing.
    fn view_log(&self, id: NodeId) -> Vec<EntryView> {
        let server = &self.servers[place(id)];
        let log = &server.disk.written;
        let (first, last) = server.disk.extent();
        let pending = server.under_way().map(|work| &work.entries[..]);
        let pending = pending.unwrap_or_default();
        // Entries on their way to the disk may replace the end of the log.
        let end = pending.first().map_or(last + 1, |entry| entry.index);
        let first = first.max(end.saturating_sub(MOST_SHOWN));
        let stored = if first < end {
            log.entries(first..end, u64::MAX).unwrap_or_default()
        } else {
            raft_kernel::Entries::default()
        };
        let durable = server.disk.last_index();
        let stored = stored.iter().map(|entry| EntryView {
            durable: entry.index <= durable,
            ..EntryView::unwritten(entry)
        });
        stored
            .chain(pending.iter().map(EntryView::unwritten))
            .collect()
    }

    pub(super) fn view_messages(&self) -> Vec<MessageView> {
        let flights = self.watch.iter().flat_map(|watch| &watch.flights);
        let flights = flights.filter(|flight| flight.arrives >= self.now);
        let view = |flight: &super::watch::Flight| {
            let message = &flight.message;
            let words = World::words_of(message);
            let kind = message.body.name();
            let text = words.strip_prefix(kind).unwrap_or(&words).trim_start();
            MessageView {
                id: flight.id,
                from: message.from,
                to: message.to,
                kind,
                text: text.to_owned(),
                sent: flight.sent,
                arrives: flight.arrives,
                lost: flight.lost,
                rejects: rejects(&message.body),
            }
        };
        flights.map(view).collect()
    }

    pub(super) fn view_requests(&self) -> Vec<RequestView> {
        let history = &self.clients.history;
        let skipped = history.len().saturating_sub(8);
        let view = |(place, operation): (usize, &crate::Operation)| {
            let register = register(operation.key % KEYS);
            let pending = self.clients.pending(operation.client);
            let waits = pending.is_some_and(|pending| pending.operation == place)
                && !self.clients.could_ask(operation.client, self.now);
            RequestView {
                client: operation.client,
                text: match operation.request {
                    Request::Write(value) => format!("write {register}={value}"),
                    Request::Read => format!("read {register}"),
                },
                answer: match (operation.told, operation.request) {
                    (Some(_), Request::Write(_)) => "done".to_owned(),
                    (Some((_, value)), Request::Read) => format!("{register}={value}"),
                    (None, _) if operation.refused => "refused".to_owned(),
                    (None, _) if waits => "waits".to_owned(),
                    (None, _) => "unknown".to_owned(),
                },
            }
        };
        history.iter().enumerate().skip(skipped).map(view).collect()
    }

    /// Returns two counters. At least one of them changes whenever a message is sent or arrives.
    pub(super) fn seen(&self) -> (u64, u32) {
        (self.tally.messages, self.on_their_way)
    }
}
