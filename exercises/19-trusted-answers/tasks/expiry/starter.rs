//! Extend: let the least recently used session expire.
//!
//! This task stands alone: its tests use neither your crate nor our copy of it.
//!
//! The chapter's table drops its oldest session, so a stream of one-off clients pushes out a client
//! that is busy all day. Drop the session that has gone unused for the longest instead. Opening a
//! session counts as using it.
//!
//! This table has only the ids; your `add_once` would begin by calling `touch`. All nodes make the
//! same calls, and must get the same results. At any time, a node may start from a snapshot, which
//! is the serialized `Sessions`.

use serde::{Deserialize, Serialize};

/// How many sessions can be open at once.
pub const MAX_SESSIONS: usize = 3;

/// The sessions that have not expired.
#[derive(Debug, Default, Serialize, Deserialize)]
pub struct Sessions {
    // Add your fields here.
}

impl Sessions {
    /// Returns an id that was never used. Beyond the limit, one session expires.
    pub fn open(&mut self) -> u64 {
        todo!("open: which session has to make room?")
    }

    /// Notes that a session is used. Returns `false`, and changes nothing, if it is not open.
    pub fn touch(&mut self, id: u64) -> bool {
        todo!("touch: what does `open` need to know later?")
    }
}
