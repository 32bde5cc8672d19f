//! Majorities and joint majorities.
//!
//! A leader commits an entry of its own term when a majority has stored it (paper, section 5.4.2).
//! While a configuration is joint, a decision needs two majorities (dissertation, section 4.3).
//! This module knows nothing about logs or messages.

use crate::{Index, NodeId};

/// A set of node ids in ascending order.
///
/// The fixed order keeps runs reproducible.
#[derive(Clone, Debug, Default, PartialEq, Eq)]
#[cfg_attr(feature = "serde", derive(serde::Serialize))]
pub struct NodeSet(Vec<NodeId>);

impl NodeSet {
    /// Returns `true` if the set is empty.
    pub fn is_empty(&self) -> bool {
        self.0.is_empty()
    }

    /// Returns the number of nodes in the set.
    pub fn len(&self) -> usize {
        self.0.len()
    }

    /// Returns `true` if the set contains `id`.
    pub fn contains(&self, id: NodeId) -> bool {
        self.0.binary_search(&id).is_ok()
    }

    /// Returns an iterator over the ids in ascending order.
    pub fn iter(&self) -> impl Iterator<Item = NodeId> + '_ {
        self.0.iter().copied()
    }

    /// Returns the ids in ascending order.
    pub fn as_slice(&self) -> &[NodeId] {
        &self.0
    }

    pub(crate) fn insert(&mut self, id: NodeId) {
        if let Err(place) = self.0.binary_search(&id) {
            self.0.insert(place, id);
        }
    }

    pub(crate) fn remove(&mut self, id: NodeId) {
        if let Ok(place) = self.0.binary_search(&id) {
            self.0.remove(place);
        }
    }

    /// Returns the number of ids that are in only one of the two sets.
    pub(crate) fn difference(&self, other: &NodeSet) -> usize {
        let missing_in = |a: &NodeSet, b: &NodeSet| a.iter().filter(|id| !b.contains(*id)).count();
        missing_in(self, other) + missing_in(other, self)
    }
}

impl FromIterator<NodeId> for NodeSet {
    fn from_iter<I: IntoIterator<Item = NodeId>>(ids: I) -> Self {
        let mut ids: Vec<_> = ids.into_iter().collect();
        ids.sort_unstable();
        ids.dedup();
        NodeSet(ids)
    }
}

/// The result of a vote.
#[derive(Clone, Copy, Debug, PartialEq, Eq)]
pub enum VoteResult {
    /// A majority has voted yes.
    Won,
    /// Too many nodes have voted no, so a majority is no longer possible.
    Lost,
    /// The vote is still undecided.
    Pending,
}

// ANCHOR: majority
impl NodeSet {
    // ANCHOR: majority_size
    /// Returns the number of nodes that form a majority.
    pub fn majority(&self) -> usize {
        self.len() / 2 + 1
    }
    // ANCHOR_END: majority_size

    /// Returns the result of a vote, where `vote_of` returns the vote of a node, or `None` if it
    /// has not voted. If the set is empty, the vote counts as won.
    pub fn vote(&self, vote_of: impl Fn(NodeId) -> Option<bool>) -> VoteResult {
        if self.is_empty() {
            return VoteResult::Won;
        }
        let yes = self.iter().filter(|id| vote_of(*id) == Some(true)).count();
        let no = self.iter().filter(|id| vote_of(*id) == Some(false)).count();
        if yes >= self.majority() {
            VoteResult::Won
        } else if self.len() - no < self.majority() {
            VoteResult::Lost
        } else {
            VoteResult::Pending
        }
    }
    // ANCHOR_END: majority

    /// Returns the highest index that a majority has reached, where `match_of` returns the last
    /// index that a node is known to have stored. An empty set imposes no limit: the result is
    /// [`Index::MAX`].
    #[inline]
    pub fn quorum_index(&self, match_of: impl Fn(NodeId) -> Index) -> Index {
        match self.0[..] {
            [] => Index::MAX,
            [only] => match_of(only),
            [a, b, c] => {
                // The median.
                let (a, b) = (match_of(a), match_of(b));
                match_of(c).clamp(a.min(b), a.max(b))
            }
            _ => self.quorum_index_by_sorting(match_of),
        }
    }

    #[inline(never)]
    fn quorum_index_by_sorting(&self, match_of: impl Fn(NodeId) -> Index) -> Index {
        /// Sets with at most this many nodes need no heap allocation.
        const USUAL: usize = 9;
        let count = self.len();
        let mut few = [0; USUAL];
        let mut many = Vec::new();
        let matches = if let Some(few) = few.get_mut(..count) {
            few
        } else {
            many.resize(count, 0);
            &mut many[..]
        };
        for (slot, id) in matches.iter_mut().zip(self.iter()) {
            *slot = match_of(id);
        }
        // Once the indexes are sorted in descending order, the index at position `majority() - 1`
        // is the highest one that a majority has reached.
        matches.sort_unstable_by(|a, b| b.cmp(a));
        matches.get(self.majority() - 1).copied().unwrap_or(0)
    }
}

/// The voters of a configuration.
///
/// An ordinary configuration has only `incoming` voters. A joint configuration also has `outgoing`
/// voters, and needs a majority of each for every decision.
#[derive(Clone, Debug, Default, PartialEq, Eq)]
#[cfg_attr(feature = "serde", derive(serde::Serialize))]
pub struct JointConfig {
    /// The current voters. In a joint configuration, the new voters.
    pub incoming: NodeSet,
    /// In a joint configuration, the old voters. Otherwise empty.
    pub outgoing: NodeSet,
}

impl JointConfig {
    /// Returns `true` if the configuration is joint.
    pub fn is_joint(&self) -> bool {
        !self.outgoing.is_empty()
    }

    /// Returns `true` if `id` is an incoming or an outgoing voter.
    pub fn contains(&self, id: NodeId) -> bool {
        self.incoming.contains(id) || self.outgoing.contains(id)
    }

    /// Returns all voters, incoming and outgoing.
    pub fn ids(&self) -> NodeSet {
        self.incoming.iter().chain(self.outgoing.iter()).collect()
    }

    /// Returns `true` if `id` is the only voter. A joint configuration can have a single voter too,
    /// if that node is the only incoming and the only outgoing voter.
    pub fn is_singleton(&self, id: NodeId) -> bool {
        self.incoming.as_slice() == [id] && (!self.is_joint() || self.outgoing.as_slice() == [id])
    }

    // ANCHOR: joint
    /// Returns the result of a vote. The vote is won if both the incoming and the outgoing voters
    /// have a majority in favour. It is lost as soon as it is lost in either set.
    pub fn vote(&self, vote_of: impl Fn(NodeId) -> Option<bool>) -> VoteResult {
        match (self.incoming.vote(&vote_of), self.outgoing.vote(&vote_of)) {
            (VoteResult::Won, VoteResult::Won) => VoteResult::Won,
            (VoteResult::Lost, _) | (_, VoteResult::Lost) => VoteResult::Lost,
            _ => VoteResult::Pending,
        }
    }

    /// Returns the highest index that has been reached by both a majority of the incoming voters
    /// and a majority of the outgoing voters.
    pub fn quorum_index(&self, match_of: impl Fn(NodeId) -> Index) -> Index {
        let index = self.incoming.quorum_index(&match_of);
        if self.is_joint() {
            index.min(self.outgoing.quorum_index(&match_of))
        } else {
            index
        }
    }
    // ANCHOR_END: joint
}

#[cfg(test)]
mod tests {
    use super::*;

    fn set(ids: &[NodeId]) -> NodeSet {
        ids.iter().copied().collect()
    }

    #[test]
    fn a_majority_is_more_than_half() {
        let sizes = [(1, 1), (2, 2), (3, 2), (4, 3), (5, 3), (6, 4), (7, 4)];
        for (size, majority) in sizes {
            assert_eq!(
                (1..=size).collect::<NodeSet>().majority(),
                majority,
                "of {size} voters"
            );
        }
    }

    #[test]
    fn a_vote_is_lost_as_soon_as_it_cannot_be_won() {
        let voters = set(&[1, 2, 3]);
        let refused_by = |no: &[NodeId]| voters.vote(|id| no.contains(&id).then_some(false));
        assert_eq!(refused_by(&[1]), VoteResult::Pending);
        assert_eq!(refused_by(&[1, 3]), VoteResult::Lost);
        // With two voters, a single refusal decides the vote.
        assert_eq!(
            set(&[1, 2]).vote(|id| (id == 2).then_some(false)),
            VoteResult::Lost
        );
    }

    #[test]
    fn the_quorum_index_is_reached_by_a_majority() {
        let matches = |id| [0, 100, 101, 99, 7, 7][usize::try_from(id).unwrap()];
        assert_eq!(set(&[1]).quorum_index(matches), 100);
        assert_eq!(set(&[1, 2]).quorum_index(matches), 100);
        assert_eq!(set(&[1, 2, 3]).quorum_index(matches), 100);
        assert_eq!(set(&[1, 2, 3, 4]).quorum_index(matches), 99);
        assert_eq!(set(&[1, 2, 3, 4, 5]).quorum_index(matches), 99);
    }

    #[test]
    fn large_clusters_use_the_same_rule() {
        let voters: NodeSet = (1..=31).collect();
        assert_eq!(voters.quorum_index(|id| id), 16);
    }

    #[test]
    fn a_joint_decision_needs_both_majorities() {
        let joint = JointConfig {
            incoming: set(&[1, 2, 3]),
            outgoing: set(&[4, 5, 6]),
        };
        let yes_from = |yes: &[NodeId]| joint.vote(|id| yes.contains(&id).then_some(true));
        assert_eq!(yes_from(&[1, 2, 3]), VoteResult::Pending);
        assert_eq!(yes_from(&[1, 2, 4, 5]), VoteResult::Won);
        assert_eq!(joint.quorum_index(|id| if id <= 3 { 10 } else { 4 }), 4);
    }

    #[test]
    fn an_empty_half_is_ignored() {
        let simple = JointConfig {
            incoming: set(&[1, 2]),
            outgoing: set(&[]),
        };
        assert_eq!(simple.quorum_index(|_| 5), 5);
        assert_eq!(simple.vote(|_| Some(true)), VoteResult::Won);
        assert!(!simple.is_joint());
    }
}
