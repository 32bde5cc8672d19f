//! Checks Raft's promises (figure 3 of the paper) against every state of a cluster's nodes.
//!
//! The judge remembers each leader, committed entry and state that it has seen. So the two halves of
//! a violation need not exist at the same time.

use raft_kernel::{Entry, Index, NodeId, Role, Term};
use serde::Serialize;

use crate::view::{NodeView, command, is_bootstrap};

/// In the order of cause and effect.
#[derive(Clone, Copy, PartialEq, Serialize)]
#[serde(rename_all = "lowercase")]
pub(crate) enum Promise {
    /// A term has at most one leader.
    Leader,
    /// A committed entry is never lost or changed.
    Entry,
    /// Nodes that have applied the log up to the same index have the same state.
    State,
}

#[derive(Serialize)]
pub(crate) struct Violation {
    pub(crate) promise: Promise,
    how: String,
    /// What the picture marks: these nodes if the index is 0, and otherwise their entries.
    nodes: [NodeId; 2],
    index: Index,
}

/// An entry, with the first node that knew it to be committed, and that node's term at the time.
struct Commit {
    entry: Entry,
    node: NodeId,
    term: Term,
}

#[derive(Default)]
pub(crate) struct Judge {
    /// The latest state of each node, in the order of their ids.
    pub(crate) nodes: Vec<NodeView>,
    /// Each leader, as it was when it won.
    leaders: Vec<NodeView>,
    commits: Vec<Commit>,
    /// The first node that was seen at each applied index, and its state.
    states: Vec<(Index, NodeId, String)>,
}

impl Judge {
    /// Takes note of a node's state, and returns the violations that show in it.
    pub(crate) fn observe(&mut self, node: &NodeView) -> Vec<Violation> {
        let mut committed = Vec::new();
        match self.nodes.iter_mut().find(|it| it.id == node.id) {
            Some(known) if known == node => return Vec::new(),
            Some(known) => {
                // A node may commit entries and compact them in the same turn.
                let before = std::mem::replace(known, node.clone());
                let mut entries = before.entries.iter();
                if let Some(last) = entries.position(|it| node.snapshot == it.into()) {
                    committed.extend_from_slice(&before.entries[..=last]);
                }
            }
            None => self.nodes.push(node.clone()),
        }
        let is_committed = |entry: &&Entry| entry.index <= node.hard_state.commit;
        committed.extend(node.entries.iter().take_while(is_committed).cloned());

        let mut found = Vec::from_iter(self.check_leader(node));
        for entry in committed {
            found.extend(self.check_commit(node, entry));
        }
        found.extend(self.commits.iter().find_map(|it| self.check_survival(it)));
        found.extend(self.check_state(node));
        found
    }

    /// Returns the entry that was committed at this index, if the judge has seen it.
    pub(crate) fn committed(&self, index: Index) -> Option<&Entry> {
        let mut entries = self.commits.iter().map(|it| &it.entry);
        entries.find(|it| it.index == index)
    }

    fn check_leader(&mut self, node: &NodeView) -> Option<Violation> {
        if node.role != Role::Leader {
            return None;
        }
        let (id, term) = (node.id, node.hard_state.term);
        let Some(first) = self.leaders.iter().find(|it| it.hard_state.term == term) else {
            self.leaders.push(node.clone());
            return None;
        };
        (first.id != id).then(|| Violation {
            promise: Promise::Leader,
            how: format!(
                "Nodes {} and {id} both became leader of term {term}.",
                first.id
            ),
            nodes: [first.id, id],
            index: 0,
        })
    }

    fn check_commit(&mut self, node: &NodeView, entry: Entry) -> Option<Violation> {
        let (node, term, index) = (node.id, node.hard_state.term, entry.index);
        let Some(first) = self.commits.iter().find(|it| it.entry.index == index) else {
            self.commits.push(Commit { entry, node, term });
            return None;
        };
        (first.entry != entry).then(|| {
            let what = format!("node {node} committed {} there", name(&entry));
            first.violation(node, &what)
        })
    }

    fn check_survival(&self, commit: &Commit) -> Option<Violation> {
        // A founder counts these as committed before they are on its disk.
        if is_bootstrap(&commit.entry) {
            return None;
        }
        // A leader that was replaced before the commit cannot know of it.
        let is_later = |leader: &&NodeView| leader.hard_state.term > commit.term;
        let mut later = self.leaders.iter().filter(is_later);
        if let Some(leader) = later.find(|it| it.lacks(&commit.entry)) {
            let (id, term) = (leader.id, leader.hard_state.term);
            let what = format!("node {id} became leader of term {term} without it");
            return Some(commit.violation(id, &what));
        }
        let is_gone = self.nodes.iter().all(|it| it.lacks(&commit.entry));
        is_gone.then(|| commit.violation(commit.node, "then it vanished from every log"))
    }

    fn check_state(&mut self, node: &NodeView) -> Option<Violation> {
        let (id, index, state) = (node.id, node.applied, &node.state);
        let Some((_, first, expected)) = self.states.iter().find(|it| it.0 == index) else {
            self.states.push((index, id, state.clone()));
            return None;
        };
        (state != expected).then(|| Violation {
            promise: Promise::State,
            how: format!(
                "After entry {index}, node {first} had {expected}, but node {id} had {state}."
            ),
            nodes: [*first, id],
            index,
        })
    }
}

impl Commit {
    fn violation(&self, other: NodeId, what: &str) -> Violation {
        let (node, name, index) = (self.node, name(&self.entry), self.entry.index);
        Violation {
            promise: Promise::Entry,
            how: format!("Node {node} committed {name} as entry {index}, but {what}."),
            nodes: [node, other],
            index,
        }
    }
}

fn name(entry: &Entry) -> String {
    let term = entry.term;
    match command(entry) {
        Some(number) => format!("the command {number} of term {term}"),
        None if entry.conf_change().is_some() => {
            format!("the change {} of term {term}", crate::picture::label(entry))
        }
        None => format!("the no-op of term {term}"),
    }
}

#[cfg(test)]
mod tests {
    use raft_kernel::{EntryId, HardState};

    use super::*;

    /// No program that runs in a page breaks only this promise, so no story can test that.
    #[test]
    fn states_must_agree_at_the_same_index_even_if_the_first_node_has_moved_on() {
        let mut judge = Judge::default();
        let mut observe = |id, index, state: &str| {
            judge.observe(&NodeView {
                id,
                role: Role::Follower,
                voters: Vec::new(),
                hard_state: HardState::default(),
                snapshot: EntryId { index, term: 2 },
                entries: Vec::new(),
                written: index,
                written_commit: index,
                applied: index,
                state: state.to_owned(),
            })
        };
        assert!(observe(1, 5, "sum 10").is_empty());
        assert!(observe(1, 6, "sum 30").is_empty());
        assert!(observe(2, 5, "sum 10").is_empty());
        let found: Vec<_> = observe(3, 5, "sum 11")
            .into_iter()
            .map(|it| it.how)
            .collect();
        let how = "After entry 5, node 1 had sum 10, but node 3 had sum 11.";
        assert_eq!(found, [how]);
    }
}
