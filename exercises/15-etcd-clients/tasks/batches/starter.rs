//! Extend: limit the size of a watch's responses.
//!
//! The tests use our small store in `tools/lib/test-services`, not your crate.
//! Their store never compacts, so `store.changes(&keys, first)` returns a plain `Vec<KeyValue>`.
//! The chapter's returns a `Result`, so in your own server, you must also pass on its `Refusal`.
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
        todo!("poll: where may a batch end, and where does the next one begin?")
    }
}
