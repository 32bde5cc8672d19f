//! Write: which clients can be answered after this sync?
//!
//! This task stands alone: its tests use neither your crate nor our copy of it.
//!
//! A node has one disk and many clients. Each request must be on the disk before its client gets an
//! answer. The disk does one sync at a time, and requests also arrive while it is busy.
//!
//! The tests play the role of the node. They call `arrive` for each request, `begin_sync` when the
//! disk is free, and `end_sync` when the sync is over. Write the three functions, so that every
//! client gets its answer as early as possible, but never too early.

/// The number of a request.
pub type Request = u32;

/// The requests of a node that have not been answered yet.
#[derive(Debug, Default)]
pub struct Requests {
    /// The requests that are not being written yet.
    pub waiting: Vec<Request>,
    /// The requests that are being written by the current sync.
    pub syncing: Vec<Request>,
    /// Whether a sync has failed.
    pub has_failed: bool,
}

impl Requests {
    /// Called when a request arrives.
    pub fn arrive(&mut self, request: Request) {
        todo!("arrive: where does it wait?")
    }

    /// Called when the disk is idle. Returns the requests to write with the next sync.
    pub fn begin_sync(&mut self) -> Vec<Request> {
        todo!("begin_sync: which requests does the disk write now?")
    }

    /// Called when the sync has finished. Returns the requests that can be answered now.
    pub fn end_sync(&mut self, has_succeeded: bool) -> Vec<Request> {
        todo!("end_sync: what is on the disk now?")
    }
}
