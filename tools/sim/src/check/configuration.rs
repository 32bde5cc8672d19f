//! Nodes that have applied the same entries have the same configuration. In every change, the old
//! and new majorities must overlap (dissertation, section 4.1). So a change either adds or removes
//! at most one voter, or it enters or leaves a joint configuration.

use std::collections::BTreeMap;
use std::fmt::Write;

use raft_kernel::{ConfState, Index, NodeId};

use super::Verdict;
use super::property::{Property, demand};
use super::witness::Node;

#[derive(Debug)]
pub(super) struct Configurations {
    /// The configuration after each entry that changed it.
    since: BTreeMap<Index, ConfState>,
}

impl Configurations {
    /// Starts with `conf_state` as the configuration at `index`.
    pub(super) fn founded(index: Index, conf_state: &ConfState) -> Self {
        Configurations {
            since: BTreeMap::from([(index, conf_state.clone())]),
        }
    }

    /// Checks a node's configuration after the change at `index`, and returns whether this node is
    /// the first to apply that change.
    pub(super) fn applied(
        &mut self,
        id: NodeId,
        index: Index,
        state: &ConfState,
    ) -> (Verdict, bool) {
        if let Some(known) = self.since.get(&index) {
            let verdict = demand(known == state, Property::Configuration, || {
                format!(
                    "n{id} has configuration {} at index {index}, but another node has {}",
                    words(state),
                    words(known)
                )
            });
            return (verdict, false);
        }
        let before = self.since.range(..index).next_back();
        let verdict = match before {
            Some((_, before)) => demand(overlap(before, state), Property::Configuration, || {
                format!(
                    "at index {index} n{id} goes from the configuration {} to {} in one step",
                    words(before),
                    words(state)
                )
            }),
            None => Ok(()),
        };
        self.since.insert(index, state.clone());
        (verdict, true)
    }
}

/// Checks that a node has at most one unapplied configuration change in its log when it starts an
/// election. A leader proposes a change only after it has applied the previous one, so only the
/// last change in a log can be uncommitted. If a node's configuration is two changes out of date,
/// its majorities need not overlap with those of the current voters. The node could then win even
/// though the current voters already have a leader.
pub(super) fn check_candidate(node: &Node, id: NodeId) -> Verdict {
    let unapplied = node.log.changes_after(node.configured);
    demand(unapplied <= 1, Property::Configuration, || {
        format!(
            "n{id} campaigns with the configuration as of index {}, although its log has \
             {unapplied} later changes",
            node.configured
        )
    })
}

/// Returns `true` if `after` can directly follow `before`. Every quorum of `before` then overlaps
/// with every quorum of `after`.
fn overlap(before: &ConfState, after: &ConfState) -> bool {
    match (is_joint(before), is_joint(after)) {
        (false, false) => one_apart(&before.voters, &after.voters),
        (false, true) => same(&before.voters, &after.voters_outgoing),
        (true, false) => same(&before.voters, &after.voters),
        // The change only updates a node's metadata.
        (true, true) => {
            same(&before.voters, &after.voters)
                && same(&before.voters_outgoing, &after.voters_outgoing)
        }
    }
}

fn is_joint(state: &ConfState) -> bool {
    !state.voters_outgoing.is_empty()
}

fn same(a: &[NodeId], b: &[NodeId]) -> bool {
    a.len() == b.len() && a.iter().all(|id| b.contains(id))
}

fn one_apart(a: &[NodeId], b: &[NodeId]) -> bool {
    let only_in = |a: &[NodeId], b: &[NodeId]| a.iter().filter(|id| !b.contains(id)).count();
    only_in(a, b) + only_in(b, a) <= 1
}

fn words(state: &ConfState) -> String {
    let mut words = format!("{:?}", state.voters);
    if is_joint(state) {
        let _ = write!(words, "&&{:?}", state.voters_outgoing);
    }
    if !state.learners.is_empty() {
        let _ = write!(words, " learners {:?}", state.learners);
    }
    words
}

#[cfg(test)]
mod tests {
    use super::*;

    fn voters(ids: impl IntoIterator<Item = NodeId>) -> ConfState {
        ConfState::of_voters(ids)
    }

    #[test]
    fn different_configurations_after_the_same_entry_are_reported() {
        let mut known = Configurations::founded(1, &voters(1..=3));
        assert_eq!(known.applied(1, 5, &voters(1..=4)), (Ok(()), true));
        assert_eq!(known.applied(2, 5, &voters(1..=4)), (Ok(()), false));
        let violation = known.applied(3, 5, &voters(1..=2)).0.unwrap_err();
        assert_eq!(violation.property, Property::Configuration);
        assert!(violation.what.starts_with("n3 has configuration [1, 2]"));
    }

    #[test]
    fn a_candidate_with_a_configuration_from_two_changes_ago_is_reported() {
        let change = |index| raft_kernel::Entry {
            term: 1,
            index,
            payload: raft_kernel::ConfChange::leave_joint().into(),
        };
        let mut node = Node::default();
        node.log.append(&[change(1), change(2)]);
        let violation = check_candidate(&node, 3).unwrap_err();
        assert!(
            violation.what.contains("has 2 later changes"),
            "{violation}"
        );
        node.configured = 1;
        check_candidate(&node, 3).unwrap();
        node.configured = 0;
        node.log.append(&[change(1)]);
        check_candidate(&node, 3).unwrap();
    }

    #[test]
    fn a_change_without_overlapping_majorities_is_reported() {
        let founded = || Configurations::founded(1, &voters(1..=3));
        assert!(founded().applied(1, 5, &voters(1..=5)).0.is_err());
        assert!(founded().applied(1, 5, &voters(2..=4)).0.is_err());
        let joint = ConfState {
            voters_outgoing: vec![1, 2, 3],
            ..voters(4..=5)
        };
        let mut known = founded();
        known.applied(1, 5, &joint).0.unwrap();
        known.applied(1, 6, &voters(4..=5)).0.unwrap();
        let mut known = founded();
        known.applied(1, 5, &joint).0.unwrap();
        assert!(known.applied(1, 6, &voters(1..=3)).0.is_err());
    }
}
