//! Explains why an entry is committed (paper, section 5.4.2).
//!
//! The playground can run an engine that lacks a rule, so the reason comes from the state of the
//! cluster and not from what a correct engine would do.

use raft_kernel::{Index, Role};

use crate::world::World;

impl World<'_> {
    /// Explains the commit of `command`, the entry at `index`, which has just happened.
    pub(super) fn explain_commit(&self, index: Index, command: &str) -> Option<String> {
        let last = self.checks.committed();
        let term = self.checks.committed_term(index)?;
        let last_term = self.checks.committed_term(last)?;
        let nodes = self.servers.iter().filter_map(|it| it.node.as_ref());
        let leader = nodes
            .map(raft_kernel::RawNode::status)
            .find(|it| it.soft_state.role == Role::Leader && it.hard_state.commit >= last);
        if let Some(leader) = leader {
            let id = leader.id;
            if last_term < leader.hard_state.term {
                return Some(format!(
                    "n{id} counts the copies of {command} and commits it, although it is from an \
                     earlier term."
                ));
            }
            let progress = leader.progress.values();
            let copies = progress.filter(|it| it.match_index >= index).count();
            if let Some(few) = self.short_of_majority(copies as u64) {
                return Some(format!(
                    "n{id} commits {command} after counting {few} copies."
                ));
            }
        }
        Some(if term == last_term {
            format!(
                "{command} is from the leader's own term and a majority has stored it, so it is \
                 committed."
            )
        } else {
            format!(
                "A majority has stored entry {last}, from the leader's own term {last_term}. That \
                 also commits the older {command} before it."
            )
        })
    }

    /// Returns words such as `only 2 of 4` if `count` nodes are certainly not a majority. After a
    /// membership change, a count alone cannot show that.
    pub(super) fn short_of_majority(&self, count: u64) -> Option<String> {
        let voters = self.plan.settings.voters;
        (self.checks.changes == 0 && 2 * count <= voters)
            .then(|| format!("only {count} of {voters}"))
    }
}
