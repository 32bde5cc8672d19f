//! Callers that wait for their commands, and get an answer as soon as the outcome is known.

use raft_kernel::Entry;

/// What happened to a command.
#[derive(Clone, Copy, Debug, PartialEq, Eq)]
pub enum Fate {
    /// Its entry was applied.
    Applied,
    /// Its entry was replaced, and will never be applied.
    Lost,
}

/// Identifies a waiting caller.
#[derive(Clone, Copy, Debug, PartialEq, Eq, PartialOrd, Ord)]
pub struct Ticket(pub u64);

/// The waiting callers.
#[derive(Debug, Default)]
pub struct Waiting {
    next: u64,
    callers: Vec<Caller>,
}

#[derive(Debug)]
struct Caller {
    ticket: Ticket,
    term: u64,
    index: u64,
}

impl Waiting {
    /// Records where a command was appended. Returns a new ticket for its caller.
    pub fn appended(&mut self, term: u64, index: u64) -> Ticket {
        let ticket = Ticket(self.next);
        self.next += 1;
        self.callers.push(Caller {
            ticket,
            term,
            index,
        });
        ticket
    }

    /// Records that an entry was applied. Returns the callers whose outcome is now known.
    pub fn applied(&mut self, entry: &Entry) -> Vec<(Ticket, Fate)> {
        let mut told = Vec::new();
        self.callers.retain(|caller| {
            let fate = if (caller.term, caller.index) == (entry.term, entry.index) {
                Fate::Applied
            } else if caller.index <= entry.index || caller.term < entry.term {
                // Another entry has the caller's index, or will have it: all later entries have a
                // higher term than the caller's.
                Fate::Lost
            } else {
                return true;
            };
            told.push((caller.ticket, fate));
            true
        });
        told
    }
}
