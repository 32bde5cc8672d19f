//! Notices when members reach different states from the same log.
//!
//! Raft gives all members the same commands. Their states still diverge if `apply` reads a clock,
//! draws a random number or iterates over a `HashSet`, or if a new program changes the effect of a
//! command without a new [`VERSION`](crate::StateMachine::VERSION).
//!
//! **In a test**, a [`SteppedCluster`](crate::testing::SteppedCluster) compares the states after
//! every entry while they are small, and fails at the first one that differs. Each step pays for
//! hashing a few values, so a large state is compared less often, and its last commands only after
//! further steps. End such a test with a long [`run`](crate::testing::SteppedCluster::run).
//!
//! **In a running cluster**, busy or idle, the leader picks an entry about every 30
//! [ticks](crate::Builder::tick), and each connected member hashes its state at that entry. Nothing
//! is added to the log. If the states differ, each of these members logs an error (on standard error
//! if the program has no subscriber for `tracing`), counts it in
//! [`Counters::divergences`](crate::Counters::divergences), and returns it from
//! [`Node::divergence`](crate::Node::divergence). By default, a member that is outvoted also
//! [refuses](OnDivergence::Refuse) commands and linearizable reads.
//!
//! ```no_run
//! # async fn watch<M: raft_node::Machine>(node: raft_node::Node<M>) {
//! if let Some(divergence) = node.diverged().await {
//!     eprintln!("{divergence}");
//! }
//! # }
//! ```
//!
//! # Repairing a cluster
//!
//! Use the first of these that applies:
//!
//! 1. **If a new program is wrong, roll it back.** The old one replays the log since the node's last
//!    snapshot. That heals the node unless the snapshot already has the wrong state. A node that
//!    knows of a divergence takes no snapshot when it stops, but it still takes the
//!    [periodic ones](crate::Builder::snapshots), and one when the cluster's version rises.
//! 2. **If a majority has the right state, replace the others,** one at a time. Make sure that a
//!    member of that majority [leads](crate::Node::lead), because the leader sends its state. Stop
//!    the wrong node, move its directory aside, and start it with [`join`](crate::Builder::join), but
//!    without `bootstrap_with`. Wait for [`joined`](crate::Node::joined) before you stop the next.
//! 3. **Otherwise, [restore](crate::backup#steps) the cluster** with a corrected program. Take the
//!    [backup](crate::Node::backup) on the member whose state you want to keep, before you restart
//!    it: a restart applies the latest commands again.
//!
//! # What is compared
//!
//! Whatever a [`StateMachine`](crate::StateMachine) serializes is compared, also inside
//! [`Once`](crate::once::Once). Outputs are not. If you implement [`Machine`](crate::Machine)
//! yourself, nothing is compared, and the check costs nothing.
//!
//! - The order of elements counts only in tuples and arrays, because serde shows a `Vec` and a
//!   `HashSet` alike. So lists that differ only in their order go unnoticed until that affects a
//!   value. If your state has no such sets, [`IS_ORDERED`](crate::StateMachine::IS_ORDERED) makes
//!   the order count everywhere but in maps.
//! - Empty values of different kinds, such as `None`, `Some(None)`, `[]` and `{}`, look the same.
//! - If your own serialization code turns a set into a string or into bytes, it must sort the set.
//!   Otherwise, equal states look different.
//! - During an upgrade, the fields that both programs have are compared, without regard to order or
//!   to the keys under which a map has them.
//!   A running cluster cannot tell an upgrade from a field that `skip_serializing_if` leaves out on
//!   only one member, nor from a structure that differs only below eight levels of fields.
//! - A member whose release of this library lacks the check is left out, and logs "a frame cannot
//!   be decoded" when it is asked. While it leads, nothing is compared.
//!
//! # Cost
//!
//! Hashing does not copy the state, but the member applies no commands and answers no reads
//! meanwhile. For a map of jobs with four fields each, it took 0.1 ms of processor time for 1000
//! jobs, 9 ms for 100 000, and 144 ms for a million, on a busy machine with two cores. To measure
//! your machine, run `cargo bench -p raft-node --bench divergence`.
//!
//! After a comparison, the leader waits at least 100 times as long as the slowest member has
//! hashed. So a large state is compared less often, and hashing takes about 1% of the time at most.
//! An idle member reuses its last hash, and the only member of a cluster computes none.

use std::collections::{BTreeMap, BTreeSet};
use std::fmt;
use std::ops::RangeInclusive;

use raft_kernel::{Index, NodeId};
use serde::{Deserialize, Serialize};

use crate::digest::Digest;

/// What a node does about diverging states. See
/// [`Builder::on_divergence`](crate::Builder::on_divergence).
#[derive(Clone, Copy, Debug, Default, PartialEq, Eq)]
#[non_exhaustive]
pub enum OnDivergence {
    /// Reports the divergence, and keeps serving, even from a wrong state.
    Report,
    /// Also stops with [`StopKind::Diverged`](crate::StopKind::Diverged) if at least half of the
    /// voters have a different state than this node. So a majority that agrees keeps running, and
    /// if all members differ, all stop.
    Stop,
    /// Takes no part in comparisons, and starts none as the leader.
    Ignore,
    /// Reports the divergence. While at least half of the voters are known to have a different
    /// state, commands and linearizable reads on this node fail with
    /// [`Reason::Diverged`](crate::Reason::Diverged). Calls that wait for such a read, such as
    /// [`wait_for`](crate::Node::wait_for), keep waiting. The node still votes, and allows stale
    /// reads, backups and changes of the membership. After a restart, it refuses until a
    /// comparison finds that it agrees.
    #[default]
    Refuse,
}

/// Members have different states after the same entry. Its text also names causes and cures.
#[derive(Clone, Debug, PartialEq, Eq, Serialize)]
#[non_exhaustive]
pub struct Divergence {
    /// The members that were compared, grouped by state. The largest group comes first.
    pub groups: Vec<Vec<NodeId>>,
    /// The entries since this node last saw these members agree, up to the one at which they
    /// differed. If a member has restarted meanwhile, the cause may be an earlier entry that it has
    /// applied again.
    pub entries: RangeInclusive<Index>,
    /// The path of a field that differs, such as `jobs.worker`, if one is known. `_` stands for a
    /// field of a tuple struct, or of a struct that uses `flatten`.
    pub field: Option<String>,
}

impl fmt::Display for Divergence {
    fn fmt(&self, f: &mut fmt::Formatter<'_>) -> fmt::Result {
        let groups: Vec<_> = self.groups.iter().map(|ids| format!("{ids:?}")).collect();
        write!(
            f,
            "the states of nodes {} have diverged ",
            groups.join(" and ")
        )?;
        match (self.entries.start(), self.entries.end()) {
            (first, last) if first == last => write!(f, "at entry {last}")?,
            (first, last) => write!(f, "within entries {first} to {last}")?,
        }
        if let Some(field) = &self.field {
            write!(f, ", in `{}`", field.escape_debug())?;
        }
        f.write_str(
            ". Check the state machine for a clock, a random number, the order of a `HashMap` or \
             `HashSet`, data that snapshots leave out, or rules that changed without a new \
             `VERSION`. If a new program is the cause, roll it back. If a minority still differs, \
             move its directories aside and let it rejoin. Keep them: they may have the only copy \
             of some writes. Restore a backup only as a last resort. See the documentation of \
             `raft_node::divergence`",
        )
    }
}

impl std::error::Error for Divergence {}

/// The result of one comparison, which the leader sends to the members that took part.
#[derive(Clone, Debug, PartialEq, Eq, Serialize, Deserialize)]
pub(crate) struct Comparison {
    index: Index,
    groups: Vec<Vec<NodeId>>,
    field: Option<String>,
}

impl Comparison {
    pub(crate) fn of(index: Index, digests: &BTreeMap<NodeId, Digest>) -> Self {
        let mut groups: Vec<Vec<NodeId>> = Vec::new();
        for (id, digest) in digests {
            // An old program can agree with two new ones that differ in a new field.
            let agrees = |other: &NodeId| !digest.differs_from(&digests[other]);
            match groups.iter_mut().find(|group| group.iter().all(agrees)) {
                Some(group) => group.push(*id),
                None => groups.push(vec![*id]),
            }
        }
        groups.sort_by_key(|group| std::cmp::Reverse(group.len()));
        let field = groups.get(1).and_then(|second| {
            let odd = &digests[&second[0]];
            digests.values().find_map(|it| it.differing_field(odd))
        });
        Comparison {
            index,
            groups,
            field,
        }
    }

    /// Whether at least half of the voters are known to have a different state than node `id`.
    pub(crate) fn outvotes(&self, id: NodeId, voters: &[NodeId]) -> bool {
        let others = self.groups.iter().filter(|group| !group.contains(&id));
        let against = others.flatten().filter(|it| voters.contains(it)).count();
        is_half_of(against, voters)
    }
}

fn is_half_of(count: usize, voters: &[NodeId]) -> bool {
    count > 0 && 2 * count >= voters.len()
}

/// The members whose states differ from this node's, and the description of the divergence.
pub(crate) type Differing = (BTreeSet<NodeId>, String);

/// What a node has learned from comparisons.
#[derive(Debug, Default)]
pub(crate) struct Findings {
    /// The last entry at which each member took part in a comparison without a difference.
    agreed: BTreeMap<NodeId, Index>,
    /// The members that differed from this node when they were last compared with it. The latest
    /// comparison alone would not do, because it leaves out a member that is down or slow.
    differing: BTreeSet<NodeId>,
    /// The divergence that was found since the start. A restart may have healed an earlier one.
    pub(crate) divergence: Option<Divergence>,
    /// The description of the divergence from before the start.
    earlier: Option<String>,
}

impl Findings {
    /// Continues with what [`differing`](Findings::differing) returned before a restart.
    pub(crate) fn resume((differing, description): Differing) -> Self {
        Findings {
            differing,
            earlier: Some(description),
            ..Findings::default()
        }
    }

    /// The members that differ from this node, if there are any.
    pub(crate) fn differing(&self) -> Option<Differing> {
        Some((self.differing.clone(), self.description()?))
    }

    /// Describes the divergence, if at least half of the voters are known to differ from this node.
    pub(crate) fn outvoted(&self, voters: &[NodeId]) -> Option<String> {
        let against = voters.iter().filter(|it| self.differing.contains(it));
        is_half_of(against.count(), voters).then(|| self.description())?
    }

    fn description(&self) -> Option<String> {
        if self.differing.is_empty() {
            return None;
        }
        let current = self.divergence.as_ref().map(Divergence::to_string);
        current.or_else(|| self.earlier.clone())
    }

    /// Notes who differs from this node, whose id is `own`.
    pub(crate) fn note_sides(&mut self, comparison: &Comparison, own: NodeId) {
        for group in &comparison.groups {
            if group.contains(&own) {
                self.differing.retain(|id| !group.contains(id));
            } else {
                self.differing.extend(group);
            }
        }
    }

    /// Forgets former members, and a divergence that does not divide the remaining ones.
    pub(crate) fn retain(&mut self, is_member: impl Fn(&NodeId) -> bool) {
        self.agreed.retain(|id, _| is_member(id));
        self.differing.retain(&is_member);
        let remains = |group: &&Vec<NodeId>| group.iter().any(&is_member);
        self.divergence
            .take_if(|known| known.groups.iter().filter(remains).count() < 2);
    }

    /// Returns the divergence if it is new.
    pub(crate) fn record(
        &mut self,
        Comparison {
            index,
            groups,
            field,
        }: Comparison,
        is_member: impl Fn(&NodeId) -> bool,
    ) -> Option<&Divergence> {
        if let [all] = &groups[..] {
            self.agreed.extend(all.iter().map(|id| (*id, index)));
            // A member that is merely down still has its state.
            let is_settled = |id| all.contains(&id) || !is_member(&id);
            self.divergence
                .take_if(|known| known.groups.concat().into_iter().all(is_settled));
            return None;
        }
        // The first report has the narrowest range.
        if matches!(&self.divergence, Some(known) if known.groups == groups) {
            return None;
        }
        let agreed = groups
            .iter()
            .flatten()
            .map(|id| self.agreed.get(id))
            .min()?;
        let first = agreed.filter(|at| **at < index).map_or(1, |at| at + 1);
        Some(self.divergence.insert(Divergence {
            groups,
            entries: first..=index,
            field,
        }))
    }
}

#[cfg(test)]
mod tests {
    use super::*;

    fn at(index: Index, groups: &[&[NodeId]]) -> Comparison {
        let groups = groups.iter().map(|group| group.to_vec()).collect();
        Comparison {
            index,
            groups,
            field: None,
        }
    }

    #[test]
    fn a_divergence_is_reported_once_and_lasts_while_its_member_is_down() {
        let mut findings = Findings::default();
        assert_eq!(findings.record(at(5, &[&[1, 2, 3]]), |_| true), None);
        assert_eq!(findings.record(at(7, &[&[1, 2]]), |_| true), None);
        assert!(findings.record(at(9, &[&[1, 2], &[3]]), |_| true).is_some());
        assert_eq!(findings.record(at(11, &[&[1, 2], &[3]]), |_| true), None);
        findings.record(at(12, &[&[1, 2]]), |_| true);
        assert_eq!(findings.divergence.as_ref().unwrap().entries, 6..=9);
        findings.record(at(13, &[&[1, 2, 3]]), |_| true);
        assert_eq!(findings.divergence, None);
        assert!(findings.record(at(14, &[&[1], &[3]]), |_| true).is_some());
        findings.retain(|id| *id != 3);
        assert_eq!(findings.divergence, None);
    }

    #[test]
    fn a_node_stays_outvoted_until_enough_voters_agree_with_it_or_leave() {
        let mut findings = Findings::default();
        let mut is_outvoted_after = |groups, voters: &[NodeId]| {
            findings.note_sides(&at(1, groups), 1);
            findings.record(at(1, groups), |_| true);
            findings.outvoted(voters).is_some()
        };
        assert!(!is_outvoted_after(&[&[1], &[2]], &[1, 2, 3]));
        assert!(is_outvoted_after(&[&[2, 3], &[1]], &[1, 2, 3]));
        assert!(is_outvoted_after(&[&[1], &[2]], &[1, 2, 3]));
        assert!(!is_outvoted_after(&[&[1], &[2]], &[1, 2, 4]));
        assert!(!is_outvoted_after(&[&[1, 2], &[3]], &[1, 2, 3]));
    }

    #[test]
    fn a_node_is_outvoted_only_if_no_majority_can_share_its_state() {
        let is_outvoted = |groups| at(1, groups).outvotes(1, &[1, 2, 3]);
        assert!(is_outvoted(&[&[2, 3], &[1]]));
        assert!(is_outvoted(&[&[1], &[2], &[3]]));
        assert!(!is_outvoted(&[&[1, 2], &[3]]));
        assert!(!is_outvoted(&[&[2, 4, 5], &[1]]));
    }
}
