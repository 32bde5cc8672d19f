//! Engines with messages of their own kinds.
//!
//! Such a message shows only its sender's term and role. If the course's messages carry the votes
//! and the entries, all other rules apply as usual. If there are none, the disks take their place:
//! a vote counts when it is saved, and a node's log is the one on its disk.

use course_api::{NodeId, Term};

use super::{Judge, Leadership, Position, Role};
use crate::nodes::names;
use crate::rule::{Rule, Verdict};

/// What tells the judge about votes and logs.
#[derive(Clone, Copy, Debug, PartialEq, Eq)]
pub(crate) enum Evidence {
    Messages,
    /// For an engine that sends none of the course's messages. It has to save from stage 1 on.
    Writes,
}

impl Judge {
    /// The message may be a reason to campaign at once, as in a leadership transfer.
    pub(super) fn custom_arrived(&mut self, node: NodeId) {
        self.nodes[node].timers.restarted = None;
    }

    /// `node` sends a message that says only that it has `role` in `term`.
    pub(super) fn declares(&mut self, node: NodeId, term: Term, role: Role) -> Verdict {
        let view = &mut self.nodes[node];
        view.has_declared_term = true;
        if matches!(role, Role::PreCandidate | Role::Candidate) {
            view.campaigned = Some(self.now);
        }
        match (role, self.evidence) {
            (Role::Leader, Evidence::Messages) => return self.leads(node, term),
            (Role::Leader, Evidence::Writes) => return self.leads_by_disks(node, term),
            // Its RequestVote begins the election, and may be yet to come.
            (Role::Candidate, Evidence::Messages) => {}
            _ => view.role = role,
        }
        Ok(())
    }

    /// The nodes whose disks may have held a vote for `node` in `term`. A node that has moved on to
    /// a later term need not save its vote.
    pub(super) fn voters_by_disks(&self, node: NodeId, term: Term) -> Vec<NodeId> {
        let has_voted = |voter: &NodeId| match self.votes.get(&(term, *voter)) {
            Some(candidate) => *candidate == node,
            None => self.nodes[*voter].disk.current_term > term,
        };
        self.nodes.ids().filter(has_voted).collect()
    }

    fn leads_by_disks(&mut self, node: NodeId, term: Term) -> Verdict {
        let (size, view) = (self.nodes.size(), &mut self.nodes[node]);
        (view.role, view.led) = (Role::Leader, Some(self.now));
        let leadership = self.leaderships.entry(term);
        let leader = leadership
            .or_insert_with(|| Leadership::new(node, size, view.log))
            .leader;
        if leader != node {
            let seen = format!("n{leader} and n{node} both lead term {term}");
            return Rule::ElectionSafety.broken(seen).stop();
        }
        if self.has_won(node, term) {
            return Ok(());
        }
        let seen = format!(
            "n{node} acts as the leader of term {term}, but {} of {size} nodes have saved a vote \
             for it",
            self.voters_by_disks(node, term).len()
        );
        let mistake = "A node must save its vote before it sends it, and a candidate needs the \
                       votes of a majority in its current term.";
        Rule::MajorityElects.broken(seen).mistake(mistake).stop()
    }

    /// Takes a node's vote and log from what it has just saved.
    pub(super) fn learn_from_disk(&mut self, node: NodeId) -> Verdict {
        if self.evidence == Evidence::Messages {
            return Ok(());
        }
        let disk = &self.nodes[node].disk;
        let (term, vote) = (disk.current_term, disk.voted_for);
        let mut previous = Position::new(disk.snapshot.last_index, disk.snapshot.last_term);
        let (before, mut appended) = (self.nodes[node].log, 0);
        for entry in &disk.log {
            let at = Position::new(previous.index + 1, entry.term);
            appended += usize::from(at.index > before.index);
            if self.tree.get(at).is_none() {
                let command = entry.command.as_ref();
                if command.is_some_and(|it| !self.clients.has_sent(it)) {
                    let seen = format!("n{node} saves {at} with a command that no client has sent");
                    return Rule::Interface.broken(seen).stop();
                }
                self.tree.insert(at, previous.term, command.cloned());
                if let Some(missing) = self.history.missing_from(&self.tree, at) {
                    let seen = format!(
                        "n{node} saves {at}, whose leader lacks {missing}, which is committed"
                    );
                    return Rule::LeaderCompleteness.broken(seen).stop();
                }
            }
            previous = at;
        }
        self.nodes[node].log = previous;
        self.largest_append = self.largest_append.max(appended);
        if let Some(candidate) = vote {
            self.vote(node, candidate, term)?;
        }
        let committed = self.history.last();
        let holders = self.disks_with(committed);
        if holders.len() >= self.nodes.majority() {
            return Ok(());
        }
        let seen = format!(
            "n{node} removes {committed} from its disk, which is committed and now saved only by {}",
            names(holders)
        );
        Rule::KeepEntries.broken(seen).stop()
    }
}
