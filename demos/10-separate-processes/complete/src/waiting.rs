//! Pending proposals.
//!
//! Each client receives exactly one response, and never waits forever. The response is sent when an
//! entry is applied at the proposal's index, when a snapshot includes that index, after a timeout,
//! or when the node stops.

use std::collections::BTreeMap;

use raft_kernel::{Entry, Index, Term};
use tokio::sync::oneshot;

use crate::outcome::{Doubt, Outcome, Refusal};
use crate::wire::frame::Place;

/// Where to send the response. The client may have disconnected, which is not an error.
pub type Answer = oneshot::Sender<Outcome>;

struct Waiter {
    term: Term,
    client: Answer,
    /// The tick at which the proposal times out.
    deadline: u64,
}

/// The pending proposals, sorted by their position in the log.
#[derive(Default)]
pub struct Waiting {
    waiters: BTreeMap<Index, Vec<Waiter>>,
    /// The total number of proposals.
    count: usize,
}

impl Waiting {
    /// Registers a proposal that waits for the entry at `place`.
    pub fn insert(&mut self, place: Place, client: Answer, deadline: u64) {
        self.count += 1;
        self.waiters.entry(place.index).or_default().push(Waiter {
            term: place.term,
            client,
            deadline,
        });
    }

    /// Answers the client that proposed this entry, and all clients whose proposals were
    /// overwritten by the entry.
    pub fn applied(&mut self, entry: &Entry, outcome: &Outcome) {
        let waiters = self.waiters.remove(&entry.index).unwrap_or_default();
        self.count -= waiters.len();
        for waiter in waiters {
            let result = if waiter.term == entry.term {
                outcome.clone()
            } else {
                Outcome::NotCommitted(Refusal::Overwritten)
            };
            let _ = waiter.client.send(result);
        }
    }

    /// Answers "unknown" to all proposals up to and including `index`, because a snapshot has
    /// replaced their entries.
    pub fn passed_by_snapshot(&mut self, index: Index) {
        let later = self.waiters.split_off(&index.saturating_add(1));
        let passed = std::mem::replace(&mut self.waiters, later);
        for waiter in passed.into_values().flatten() {
            self.count -= 1;
            let _ = waiter.client.send(Outcome::Unknown(Doubt::Snapshot));
        }
    }

    /// Answers "unknown" to all proposals that have timed out.
    pub fn expire(&mut self, now: u64) {
        let has_expired = |waiter: &mut Waiter| waiter.deadline <= now;
        self.waiters.retain(|_, waiters| {
            for waiter in waiters.extract_if(.., has_expired) {
                self.count -= 1;
                let _ = waiter.client.send(Outcome::Unknown(Doubt::NoAnswer));
            }
            !waiters.is_empty()
        });
    }

    /// Returns the number of pending proposals.
    pub fn len(&self) -> usize {
        self.count
    }

    /// Returns `true` if there are no pending proposals.
    pub fn is_empty(&self) -> bool {
        self.count == 0
    }
}

impl Drop for Waiting {
    fn drop(&mut self) {
        for waiter in std::mem::take(&mut self.waiters).into_values().flatten() {
            let _ = waiter.client.send(Outcome::Unknown(Doubt::Stopped));
        }
    }
}
