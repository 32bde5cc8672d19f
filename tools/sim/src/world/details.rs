//! The fields of messages and requests, for a viewer that draws them instead of printing them.

use raft_kernel::{AppendOutcome, Index, MessageBody, NodeId, Term};
use serde::Serialize;

use super::live::Live;
use super::view::EntryView;
use crate::linearizability::{Operation, Request};
use crate::plan::{KEYS, register};

/// The fields of a message.
#[derive(Clone, Debug, Default, PartialEq, Eq, Serialize)]
#[non_exhaustive]
pub struct MessageFields {
    /// The term that the message carries.
    pub term: Term,
    /// The index and the term of the entry that the recipient compares with its log: the one before
    /// the new entries, or the last one of a candidate or a snapshot.
    pub compared: Option<(Index, Term)>,
    /// The new entries.
    pub entries: Vec<EntryView>,
    /// The commit index that a leader announces.
    pub commit: Option<Index>,
    /// In a response to new entries: the last index that matches, or the one that does not.
    pub index: Option<Index>,
}

/// A client's request, and what has become of it.
#[derive(Clone, Debug, PartialEq, Eq, Serialize)]
#[non_exhaustive]
pub struct Exchange {
    /// The node that was asked.
    pub node: NodeId,
    /// The name of the register.
    pub register: String,
    /// The value to write, or `None` for a read.
    pub writes: Option<u64>,
    /// The position of the request among all events of clients.
    pub asked: u64,
    /// The position of the response among all events of clients, and the value that the register
    /// had when the request was executed.
    pub response: Option<(u64, u64)>,
    /// Whether the client was told that the request will never take effect.
    pub refused: bool,
    /// Whether a response can still reach the client.
    pub pending: bool,
}

impl Live {
    /// Returns the fields of a message, or `None` if it is not in flight.
    pub fn fields(&self, message: u64) -> Option<MessageFields> {
        let flights = &self.world.watch.as_ref()?.flights;
        let message = &flights.iter().find(|it| it.id == message)?.message;
        let mut fields = MessageFields {
            term: message.term,
            ..MessageFields::default()
        };
        match &message.body {
            MessageBody::RequestVote {
                last_index,
                last_term,
                ..
            }
            | MessageBody::RequestPreVote {
                last_index,
                last_term,
                ..
            } => fields.compared = Some((*last_index, *last_term)),
            MessageBody::AppendEntries {
                prev_index,
                prev_term,
                commit,
                entries,
            } => {
                fields.compared = Some((*prev_index, *prev_term));
                fields.commit = Some(*commit);
                fields.entries = entries.iter().map(EntryView::unwritten).collect();
            }
            MessageBody::AppendEntriesResponse(
                AppendOutcome::Accepted { match_index: index }
                | AppendOutcome::Rejected {
                    prev_index: index, ..
                },
            ) => fields.index = Some(*index),
            MessageBody::Heartbeat { commit, .. } => fields.commit = Some(*commit),
            MessageBody::InstallSnapshot { snapshot } => {
                fields.compared = Some((snapshot.index, snapshot.term));
            }
            _ => {}
        }
        Some(fields)
    }

    /// Returns all requests of clients, oldest first.
    pub fn exchanges(&self) -> Vec<Exchange> {
        let clients = &self.world.clients;
        let view = |(place, operation): (usize, &Operation)| Exchange {
            node: clients.asked[place],
            register: register(operation.key % KEYS).to_string(),
            writes: match operation.request {
                Request::Write(value) => Some(value),
                Request::Read => None,
            },
            asked: operation.asked,
            response: operation.told,
            refused: operation.refused,
            pending: clients.asked_node(operation.client, place).is_some(),
        };
        clients.history.iter().enumerate().map(view).collect()
    }
}
