//! Tells clients about changes of keys.
//!
//! - [`Hub`] follows the store in a task of its own, so that writes don't wait for watches.
//! - `index` finds the watches for a changed key.
//! - `table` puts the events into the mailboxes of the clients' streams.
//! - `stream` decides what to tell a client next, and which part of the history to read for it.
//! - `history` reads those parts, in about one pass for all streams.
//! - `previous` reads previous values for the watches that want them.
//!
//! `table` and `stream` do no I/O, so a test can compare them with a model, step by step.

mod history;
mod hub;
mod index;
mod previous;
mod stream;
mod table;

#[cfg(test)]
mod tests;

pub use hub::{Hub, Subscription};
pub use stream::News;
pub use table::{Full, Limits, WatchId};

use raft_kv_store::{Changes, Reader};
