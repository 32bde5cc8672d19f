//! Assumes that a member has failed if gossip reports it as gone.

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
        if seen.term != self.term {
            (self.term, self.since) = (seen.term, None);
        }
        if !seen.is_gone {
            self.since = None;
            return false;
        }
        seen.time - *self.since.get_or_insert(seen.time) >= limit
    }
}
