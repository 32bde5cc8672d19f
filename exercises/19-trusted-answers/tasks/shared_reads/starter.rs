//! Extend: let many reads share one read index.
//!
//! This task stands alone: its tests use neither your crate nor our copy of it.
//!
//! The chapter's node calls `read_index` for every read. Keep at most one request in flight
//! instead, and let it serve as many reads as it safely can. No read may be stale, and none may
//! wait longer than necessary.
//!
//! The tests play the role of the node. A request is in flight until it is answered or times out.
//! Its answer can be lost, or arrive after the timeout; you may ignore such a late answer.

/// Stands for a client's `Reply`.
pub type ReadId = u64;

/// The reads that a node has not answered yet.
#[derive(Debug, Default)]
pub struct Reads {
    // Add your fields here.
}

impl Reads {
    /// Adds a read that has just arrived.
    pub fn insert(&mut self, read: ReadId) {
        todo!("insert: which request can serve this read?")
    }

    /// Returns whether the node should now call `read_index` with `context`, a new random number.
    pub fn begin_request(&mut self, context: u64) -> bool {
        todo!("begin_request: is a request necessary, and which reads does it cover?")
    }

    /// Notes the leader's answer to the request with this context.
    pub fn confirm(&mut self, context: u64, index: u64) {
        todo!("confirm: which reads get this index?")
    }

    /// Gives up on the request in flight, if there is one. Its reads still need an answer.
    pub fn time_out(&mut self) {
        todo!("time_out: what becomes of the request's reads?")
    }

    /// Removes the reads that may be answered once the entries up to `applied` are applied, and
    /// returns them in any order.
    pub fn take_due(&mut self, applied: u64) -> Vec<ReadId> {
        todo!("take_due: which reads have waited long enough?")
    }
}
