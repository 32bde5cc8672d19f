//! Checks that a node votes for at most one candidate in a term, even across restarts.

use std::collections::BTreeMap;

use raft_kernel::{NodeId, Term};

use super::{Failure, Verdict};

#[derive(Debug, Default)]
pub(super) struct Votes {
    /// The candidate that each voter voted for in each term.
    given: BTreeMap<(NodeId, Term), NodeId>,
}

impl Votes {
    pub(super) fn voted(&mut self, voter: NodeId, term: Term, candidate: NodeId) -> Verdict {
        let first = *self.given.entry((voter, term)).or_insert(candidate);
        if first == candidate {
            return Ok(());
        }
        let what =
            format!("in term {term}, node {voter} voted for node {first} and for node {candidate}");
        Err(Failure::of("one vote per term", what))
    }
}
