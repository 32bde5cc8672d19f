//! All votes, and the leader of each term.

use std::collections::BTreeMap;

use raft_kernel::{NodeId, Term};

use super::{Property, Verdict, Violation};

#[derive(Debug, Default)]
pub(super) struct Votes {
    /// The candidate that each voter voted for in each term.
    given: BTreeMap<(NodeId, Term), NodeId>,
    /// The leader of each term, and that node's start count (how often it had been started) at the
    /// time of its election.
    leaders: BTreeMap<Term, (NodeId, u64)>,
}

impl Votes {
    pub(super) fn voted(&mut self, voter: NodeId, term: Term, candidate: NodeId) -> Verdict {
        let first = *self.given.entry((voter, term)).or_insert(candidate);
        if first == candidate {
            return Ok(());
        }
        let what =
            format!("in term {term}, node {voter} voted for node {first} and for node {candidate}");
        Err(Violation::of(Property::OneVote, what))
    }

    /// Checks that the term has no other leader. `starts` is the number of times that the node
    /// was started. A leader that restarts and is elected again in the same term counts as a
    /// second leader, because it does not remember what it did before the restart.
    pub(super) fn elected(&mut self, id: NodeId, starts: u64, term: Term) -> Verdict {
        let first = *self.leaders.entry(term).or_insert((id, starts));
        if first == (id, starts) {
            return Ok(());
        }
        let what = format!(
            "term {term} has two leaders, node {} and then node {id}",
            first.0
        );
        Err(Violation::of(Property::ElectionSafety, what))
    }

    pub(super) fn terms_led(&self) -> usize {
        self.leaders.len()
    }
}
