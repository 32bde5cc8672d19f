//! Notices elections that fail for ever because two nodes draw the same timeouts.
//!
//! The generators of two nodes can reach the same state, mainly if they share a seed. If the nodes
//! also tick in step, they split every vote. Seeding them differently would change every recorded
//! run, so a node reseeds its generator only after more failures than chance explains.

use crate::Term;
use crate::raft::Raft;
use crate::storage::Storage;

/// The number of contested terms without a leader after which a node reseeds its generator.
const MAX_CONTESTED_TERMS: u32 = 30;

/// Counts the *contested* terms: those in which this node refused a vote, or was refused one.
#[derive(Clone, Debug, Default)]
pub(crate) struct Stalemate {
    /// Whether the current term is contested.
    pub(crate) is_contested: bool,
    terms: u32,
}

impl<S: Storage> Raft<S> {
    /// Judges the current election, before the node takes a new role in `next_term`.
    pub(crate) fn watch_elections(&mut self, next_term: Term) {
        let (granted, refused) = self.tracker.votes();
        let stalemate = &mut self.stalemate;
        stalemate.is_contested |= refused > 0;
        // A minority agrees on candidates that cannot win, and other timeouts would not help it.
        let has_agreed = granted > 1 || self.vote.is_some_and(|vote| vote != self.id);
        if self.leader.is_some() || has_agreed && !stalemate.is_contested {
            *stalemate = Stalemate::default();
        } else if next_term != self.term && std::mem::take(&mut stalemate.is_contested) {
            stalemate.terms += 1;
            if stalemate.terms == MAX_CONTESTED_TERMS {
                stalemate.terms = 0;
                self.election_timeout.reseed(self.id);
            }
        }
    }
}
