//! Write: when is a member lost?
//!
//! This task stands alone: its tests use neither your crate nor our copy of it.
//!
//! While a node is the leader, it checks each member periodically. A member is *away* if
//! gossip says that it is gone, and it does not answer the leader either. It is *lost* once the
//! leader has seen it away for at least `limit` seconds without interruption.
//!
//! A node may lose leadership and regain it in a later term. It observes nothing in between.

/// What the leader sees at one moment.
#[derive(Clone, Copy, Debug)]
pub struct Observation {
    /// The time in seconds. It never decreases.
    pub time: u64,
    /// The leader's term.
    pub term: u64,
    /// Whether gossip says that the member is gone.
    pub is_gone: bool,
    /// Whether the member answers the leader's heartbeats.
    pub answers: bool,
}

/// What the leader remembers about one member.
#[derive(Debug, Default)]
pub struct Absence {
    term: u64,
    since: Option<u64>,
}

impl Absence {
    /// Records an observation, and returns whether the member is lost now.
    pub fn is_lost(&mut self, seen: Observation, limit: u64) -> bool {
        todo!("is_lost: since when has the member been away?")
    }
}
