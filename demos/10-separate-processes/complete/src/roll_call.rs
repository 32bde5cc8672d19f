//! Checks which members are alive before one of them is removed.
//!
//! A configuration change is refused if the live members would no longer form a majority
//! afterwards. Such a change could not be undone, because undoing it would itself need a majority.
//! The client can override this check by forcing the change.
//!
//! A response counts only if it answers a liveness check sent after the client's request. Even a
//! slightly older response is not enough: a member that was alive a second ago may be gone by now,
//! for example because a script has removed several nodes within milliseconds.

use std::collections::BTreeSet;
use std::fmt;

use raft_kernel::{Change, ConfChange, ConfState, NodeId, ReadId};
use serde::{Deserialize, Serialize};

use crate::identity::{MAX_ID, MIN_ID};
use crate::machine::Removal;
use crate::outcome::Refusal;

/// A set of node ids that is cheap to copy.
#[derive(Clone, Copy, Debug, Default, PartialEq, Eq, Serialize, Deserialize)]
pub struct Ids(u64);

impl Ids {
    /// Returns the ids in ascending order.
    pub fn iter(self) -> impl Iterator<Item = NodeId> {
        (MIN_ID..=MAX_ID).filter(move |id| self.0 & (1 << id) != 0)
    }

    /// Returns the number of ids.
    pub fn len(self) -> usize {
        self.iter().count()
    }

    /// Returns `true` if the set is empty.
    pub fn is_empty(self) -> bool {
        self.len() == 0
    }
}

impl FromIterator<NodeId> for Ids {
    /// Ignores numbers that are not valid node ids.
    fn from_iter<I: IntoIterator<Item = NodeId>>(ids: I) -> Self {
        let ids = ids.into_iter().filter(|id| (MIN_ID..=MAX_ID).contains(id));
        Ids(ids.fold(0, |set, id| set | 1 << id))
    }
}

/// Formats the set as "node 3", "nodes 1 and 3" or "nodes 1, 2 and 3".
impl fmt::Display for Ids {
    fn fmt(&self, f: &mut fmt::Formatter<'_>) -> fmt::Result {
        let ids: Vec<String> = self.iter().map(|id| id.to_string()).collect();
        match ids.split_last() {
            None => f.write_str("no node"),
            Some((only, [])) => write!(f, "node {only}"),
            Some((last, others)) => write!(f, "nodes {} and {last}", others.join(", ")),
        }
    }
}

/// The responses to a leader's liveness checks.
#[derive(Clone, Debug)]
pub struct RollCall {
    /// Responses to checks up to and including this number are ignored.
    after: ReadId,
    answered: BTreeSet<NodeId>,
}

impl RollCall {
    /// Starts a roll call. `newest` is the number of the latest liveness check so far.
    pub fn after(newest: ReadId) -> Self {
        RollCall {
            after: newest,
            answered: BTreeSet::new(),
        }
    }

    /// Records the response of a member, unless it answers an outdated check.
    pub fn hear(&mut self, from: NodeId, question: ReadId) {
        if question > self.after {
            self.answered.insert(from);
        }
    }

    /// Decides whether the leader, whose id is `own`, may propose `change` while the configuration
    /// is `conf_state`. Returns `None` while the decision depends on members that have not
    /// responded. If `is_over` is set, the time to respond has run out, and those members count as
    /// down.
    pub fn verdict(
        &self,
        change: &ConfChange,
        own: NodeId,
        conf_state: &ConfState,
        is_over: bool,
    ) -> Option<Result<(), Refusal>> {
        let before: BTreeSet<NodeId> = conf_state.voters.iter().copied().collect();
        let after = voters_after(change, &before);
        let removal = Removal::in_change(change).unwrap_or_default();
        let Some(gone) = before.difference(&after).next() else {
            return Some(Ok(()));
        };
        // The engine itself refuses a change that leaves no members.
        if removal.anyway || after.is_empty() {
            return Some(Ok(()));
        }
        let is_alive = |id: &NodeId| *id == own || self.answered.contains(id);
        // A member that leaves voluntarily may be alive. But if the change claims that the member
        // is lost, and the member responds, refuse the change.
        let is_lost = removal.is_for_good || change.changes.len() > 1;
        if is_lost && is_alive(gone) {
            return Some(Err(Refusal::StillAlive(*gone)));
        }
        // A new member has no entries yet, so it cannot be part of the majority.
        let (alive, silent) = after
            .intersection(&before)
            .partition::<Vec<_>, _>(|id| is_alive(id));
        let has_majority = alive.len() > after.len() / 2;
        // Before a member counts as lost, it must have had enough time to answer.
        if has_majority && (is_over || !is_lost) {
            return Some(Ok(()));
        }
        is_over.then(|| {
            Err(Refusal::TooFewAlive {
                alive: alive.into_iter().copied().collect(),
                silent: silent.into_iter().copied().collect(),
            })
        })
    }
}

/// Returns the voters after `change` has taken effect.
fn voters_after(change: &ConfChange, voters: &BTreeSet<NodeId>) -> BTreeSet<NodeId> {
    let mut after = voters.clone();
    for step in &change.changes {
        match step {
            Change::AddVoter(id) => after.insert(*id),
            Change::AddLearner(id) | Change::Remove(id) => after.remove(id),
            Change::Update(_) => false,
        };
    }
    after
}
