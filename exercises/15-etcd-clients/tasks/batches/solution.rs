//! Extend: limit the size of a watch's responses.
//!
//! The small server's `Watch::poll` returns the whole history at once, and a client may refuse such
//! a large message. Write a `poll` that returns the changes in batches. These are the rules:
//!
//! - Over several calls, the client gets every change from revision `next` on, once and in order.
//! - All changes of a revision are in the same batch. A client that loses its connection resumes
//!   after the last revision that it has seen, so it would never get the rest.
//! - A batch has at most `limit` changes, unless it consists of a single revision.
//! - A batch is empty only if there is nothing to send.
//!
//! To use your function in the small server, call it in the closure of `read_stale`, on a copy of
//! the watch, and keep the copy's `next`.

use test_services::store::{KeyValue, Keys, Revision, Store};

/// A watch of the small server.
#[derive(Clone)]
pub struct Watch {
    /// The keys that it watches.
    pub keys: Keys,
    /// The first revision that the client has not received yet.
    pub next: Revision,
}

impl Watch {
    /// Returns the next batch of changes. `limit` is at least 1.
    pub fn poll(&mut self, store: &Store, limit: usize) -> Vec<KeyValue> {
        let changes = store.changes(&self.keys, self.next);
        let mut batch = Vec::new();
        for revision in changes.chunk_by(|a, b| a.mod_revision == b.mod_revision) {
            if !batch.is_empty() && batch.len() + revision.len() > limit {
                break;
            }
            batch.extend_from_slice(revision);
        }
        if let Some(last) = batch.last() {
            self.next = last.mod_revision + 1;
        }
        batch
    }
}
