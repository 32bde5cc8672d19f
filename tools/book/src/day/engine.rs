//! The course's solution. It is included, and not declared as a module, because the pictures show
//! its private fields.

#![allow(clippy::wildcard_imports, reason = "an engine uses most of the API")]
#![allow(unreachable_pub, reason = "the grader uses the same file from outside")]

include!(concat!(env!("OUT_DIR"), "/solution.rs"));

impl Raft {
    pub(super) fn role_name(&self) -> String {
        format!("{:?}", self.role).to_lowercase()
    }

    pub(super) fn commit_index(&self) -> Index {
        self.commit_index
    }

    /// The term in which this node believes that it leads.
    pub(super) fn leader_term(&self) -> Option<Term> {
        (self.role == Role::Leader).then_some(self.current_term)
    }

    /// A leader's next and match index for `peer`.
    pub(super) fn progress(&self, peer: NodeId) -> Option<(Index, Index)> {
        Some((*self.next_index.get(&peer)?, *self.match_index.get(&peer)?))
    }
}
