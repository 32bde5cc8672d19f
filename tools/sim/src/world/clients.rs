//! Clients: their requests, the responses, and the time of each.
//!
//! A client has at most one outstanding request. It sends the request to one node, and knows only
//! what that node tells it. If the node crashes or does not respond, the request may have taken
//! effect, may take effect later, or may never take effect. The linearizability check takes all
//! these cases into account.

use raft_kernel::{Bytes, Index, NodeId, Term};

use super::machine::Command;
use crate::linearizability::{Operation, Request};
use crate::plan::{CLIENTS, Moment, TICK};

/// How long a client waits for a response before it sends another request.
const TIMEOUT: Moment = 15 * TICK;

/// A request without a response.
#[derive(Clone, Copy, Debug)]
pub(super) struct Pending {
    /// The position of the request in the history.
    pub(super) operation: usize,
    pub(super) at: NodeId,
    /// The number of times that the node `at` had been started when it received the request.
    pub(super) start: u32,
    since: Moment,
    pub(super) kind: Kind,
}

#[derive(Clone, Copy, Debug)]
pub(super) enum Kind {
    Write {
        number: u32,
        /// The index and term of the write's entry, if the node appended the entry to its own log
        /// instead of forwarding the request.
        appended: Option<(Index, Term)>,
    },
    Read {
        key: u8,
        /// The lowest valid index for the read.
        floor: Index,
        /// The read index, once it is known.
        index: Option<Index>,
    },
}

#[derive(Debug, Default)]
pub(super) struct Clients {
    pending: [Option<Pending>; CLIENTS as usize],
    numbers: [u32; CLIENTS as usize],
    pub(super) history: Vec<Operation>,
    /// The node that received each request of the history.
    pub(super) asked: Vec<NodeId>,
    /// Counts requests and responses, which gives them a total order.
    events: u64,
}

impl Clients {
    pub(super) fn pending(&self, client: u8) -> Option<Pending> {
        self.pending[usize::from(client)]
    }

    /// Returns the clients that are waiting for a response from node `id`. Ignores requests that
    /// the node received before its last start.
    pub(super) fn waiting_at(&self, id: NodeId, start: u32) -> impl Iterator<Item = u8> + use<> {
        let all = self.pending;
        (0..CLIENTS).filter(move |client| {
            all[usize::from(*client)].is_some_and(|p| (p.at, p.start) == (id, start))
        })
    }

    /// Returns `true` if the client can send a request now. Also removes the client's pending
    /// request if that request has timed out.
    pub(super) fn is_free(&mut self, client: u8, now: Moment) -> bool {
        let pending = &mut self.pending[usize::from(client)];
        if pending.is_some_and(|waits| now < waits.since + TIMEOUT) {
            return false;
        }
        *pending = None;
        true
    }

    /// Returns the node that received a request, if the request is still pending.
    pub(super) fn asked_node(&self, client: u8, operation: usize) -> Option<NodeId> {
        let pending = self.pending(client)?;
        (pending.operation == operation).then_some(pending.at)
    }

    /// Returns the same result as [`Clients::is_free`], but changes nothing.
    pub(super) fn could_ask(&self, client: u8, now: Moment) -> bool {
        let pending = self.pending[usize::from(client)];
        pending.is_none_or(|waits| now >= waits.since + TIMEOUT)
    }

    /// Creates the command for a write. The value to write is the position of the request in the
    /// history, counted from 1, so every value is unique.
    pub(super) fn writes(&mut self, client: u8, key: u8) -> Command {
        let number = &mut self.numbers[usize::from(client)];
        *number += 1;
        Command {
            client,
            number: *number,
            key,
            value: self.history.len() as u64 + 1,
        }
    }

    /// Records a new request.
    pub(super) fn asks(
        &mut self,
        client: u8,
        (at, start): (NodeId, u32),
        now: Moment,
        kind: Kind,
        (key, request): (u8, Request),
    ) {
        self.events += 1;
        self.pending[usize::from(client)] = Some(Pending {
            operation: self.history.len(),
            at,
            start,
            since: now,
            kind,
        });
        self.asked.push(at);
        self.history.push(Operation {
            client,
            key,
            request,
            asked: self.events,
            told: None,
            refused: false,
        });
    }

    /// Updates what is known about a pending request.
    pub(super) fn learns(&mut self, client: u8, kind: Kind) {
        if let Some(pending) = &mut self.pending[usize::from(client)] {
            pending.kind = kind;
        }
    }

    /// Records a response: the value that a read returned, or the old value that a write replaced.
    pub(super) fn answered(&mut self, client: u8, value: u64) {
        self.events += 1;
        if let Some(pending) = self.pending[usize::from(client)].take() {
            self.history[pending.operation].told = Some((self.events, value));
        }
    }

    /// Records that a request did not take effect and never will.
    pub(super) fn refused(&mut self, client: u8) {
        if let Some(pending) = self.pending[usize::from(client)].take() {
            self.history[pending.operation].refused = true;
        }
    }

    /// Records that a client will never know the result of its request.
    pub(super) fn abandons(&mut self, client: u8) {
        self.pending[usize::from(client)] = None;
    }
}

/// Returns the context for a read request. It encodes the read's position in the history.
pub(super) fn context(operation: usize) -> Bytes {
    Bytes::copy_from_slice(&(operation as u64).to_le_bytes())
}

/// Decodes a read's context into its position in the history.
pub(super) fn from_context(context: &[u8]) -> Option<usize> {
    let number = u64::from_le_bytes(*context.first_chunk()?);
    usize::try_from(number).ok()
}
