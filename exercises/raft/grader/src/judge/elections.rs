//! Terms, votes and leaders (sections 5.1, 5.2 and 5.4.1).

use std::collections::BTreeSet;

use course_api::{NodeId, RequestVote, RequestVoteResponse, Term};

use super::{Evidence, Judge, Leadership, Position, Role};
use crate::Stage;
use crate::message::Message;
use crate::nodes::names;
use crate::rule::{Rule, Verdict};

const END_AFTER_SNAPSHOT: &str = "The last index counts the entries in the snapshot too. When the \
    log is empty, the last term is snapshot.last_term.";

pub(crate) const REFUSES_ITS_LEADER: &str = "The node refuses an AppendEntries of its own term \
    with prev_log_index 0, which matches every log. Refuse that only if the request's own term is \
    older, whatever the node's role or vote. Otherwise become a follower, restart the timer, and \
    report success.";

/// Completes the advice for a miscount. A set of votes that is kept or shared looks like any other
/// miscount, and may have been filled in an earlier run, so the judge cannot rule it out.
macro_rules! or_foreign_votes {
    ($advice:literal) => {
        concat!(
            $advice,
            " Or the votes are kept from an earlier election, or shared between nodes in a global or \
             class-level variable: start each election with a new set that belongs to this node."
        )
    };
}

/// One node's campaign in one term.
#[derive(Debug, Default)]
pub(super) struct Election {
    /// The end of the candidate's log, as it says.
    last: Position,
    /// The nodes that the request has reached.
    asked: BTreeSet<NodeId>,
    /// The nodes whose votes have reached the candidate.
    voters: BTreeSet<NodeId>,
    /// The mistake that counting the last response would be.
    miscount: Option<&'static str>,
}

impl Judge {
    pub(super) fn check_term(&mut self, node: NodeId, message: &Message) -> Verdict {
        let (view, term) = (&mut self.nodes[node], message.term());
        if term < view.term {
            let seen = format!(
                "n{node} was in term {}, but sends {} with term {term}",
                view.term,
                message.name()
            );
            let is_echo = self
                .handling
                .as_ref()
                .is_some_and(|request| request.term() == term);
            let mistake = if view.is_fresh && view.disk.current_term >= view.term {
                "`start` does not load current_term from the disk."
            } else if view.has_declared_term {
                "A custom message must carry its sender's current term. The term that a pre-vote \
                 asks about belongs in the body."
            } else if is_echo {
                "The node takes over the term of a message without checking that it is higher, or \
                 answers with the request's term instead of its own."
            } else {
                "A message has an older term than one before it. Use current_term in every message, \
                 and send queued messages in order, or drop them when the term changes."
            };
            return Rule::Terms.broken(seen).mistake(mistake).stop();
        }
        if term > view.term {
            (view.term, view.role, view.has_declared_term) = (term, Role::Follower, false);
        }
        Ok(())
    }

    pub(super) fn campaigns(&mut self, node: NodeId, request: &RequestVote) -> Verdict {
        let view = &mut self.nodes[node];
        (view.campaigned, view.candidacy) = (Some(self.now), Some(request.term));
        if view.role >= Role::Candidate {
            return Ok(());
        }
        (view.role, view.applied_as_candidate) = (Role::Candidate, view.applied);
        let last = Position::new(request.last_log_index, request.last_log_term);
        self.elections.entry((request.term, node)).or_default().last = last;
        if self.stage < Stage::Safety {
            return Ok(());
        }
        // A former leader may have entries that it has never sent.
        if !self.tree.was_offered(node, last) && !self.has_won(node, last.term) {
            let seen = format!(
                "n{node} says that its log ends with {last}, but it never had such an entry"
            );
            let mistake = if last.index <= self.nodes[node].disk.snapshot.last_index {
                END_AFTER_SNAPSHOT
            } else {
                "last_log_index and last_log_term must describe the last entry of the log. That \
                 entry's term is not the current term."
            };
            return Rule::ElectionRestriction
                .broken(seen)
                .mistake(mistake)
                .stop();
        }
        let view = &self.nodes[node];
        if self.tree.lacks(last, view.certain) {
            let seen = format!(
                "n{node} says that its log ends with {last}, but it had {}",
                view.certain
            );
            if view.is_fresh {
                return self.warn(
                    Rule::Persistence
                        .broken(seen)
                        .mistake(super::persistence::LOG_NOT_LOADED),
                );
            }
            let mistake = if view.disk.snapshot.last_index > 0 {
                END_AFTER_SNAPSHOT
            } else if last.index == 0 {
                "RequestVote must name the candidate's last entry, and the voter must compare it \
                 with its own."
            } else {
                "RequestVote does not name the last entry of the log, or the node has deleted \
                 entries that did not conflict with the leader's."
            };
            return self.warn(Rule::ElectionRestriction.broken(seen).mistake(mistake));
        }
        Ok(())
    }

    pub(super) fn vote_requested(
        &mut self,
        candidate: NodeId,
        voter: NodeId,
        request: &RequestVote,
    ) {
        self.elections
            .entry((request.term, candidate))
            .or_default()
            .asked
            .insert(voter);
    }

    pub(super) fn grants(&mut self, voter: NodeId, candidate: NodeId, term: Term) -> Verdict {
        let election = self.elections.get(&(term, candidate));
        let Some(last) = election
            .filter(|it| it.asked.contains(&voter))
            .map(|it| it.last)
        else {
            let seen = format!(
                "n{voter} gives n{candidate} a vote in term {term}, which n{candidate} has not \
                 asked it for"
            );
            return Rule::Terms
                .broken(seen)
                .mistake(self.term_mistake(term))
                .stop();
        };
        let is_first = self.vote(voter, candidate, term)?;
        let own = self.nodes[voter].certain;
        // Entries of this term come from its leader, so the election is over.
        if self.stage >= Stage::Safety
            && is_first
            && last < own
            && !self.leaderships.contains_key(&term)
        {
            let seen = format!(
                "n{voter} has {own}, but votes for n{candidate}, whose log ends with {last}"
            );
            let violation = Rule::ElectionRestriction.broken(seen);
            self.warn(if self.nodes[voter].disk.snapshot.last_index > 0 {
                violation.mistake(END_AFTER_SNAPSHOT)
            } else if self.nodes[voter].is_fresh && own.index <= self.nodes[voter].restarted_with {
                Rule::Persistence
                    .broken(violation.seen)
                    .mistake(super::persistence::LOG_NOT_LOADED)
            } else if last.index >= own.index {
                violation.mistake(
                    "The voter does not compare the terms of the last entries first. A longer log \
                     wins only if these terms are equal.",
                )
            } else {
                violation.mistake(
                    "The voter does not compare the candidate's log with its own: first the terms \
                     of the last entries, then their indexes.",
                )
            })?;
        }
        self.check_vote_saved(voter, candidate, term)
    }

    /// Explains why a node accepts, in `term`, a request of another term.
    pub(super) fn term_mistake(&self, term: Term) -> Option<&'static str> {
        match self.handling.as_ref()?.term().cmp(&term) {
            std::cmp::Ordering::Less => Some("A request from a lower term must be refused."),
            std::cmp::Ordering::Greater => {
                Some("A node must adopt a higher term before it handles the message.")
            }
            std::cmp::Ordering::Equal => None,
        }
    }

    /// Records a vote. Returns whether it is new.
    pub(super) fn vote(&mut self, voter: NodeId, candidate: NodeId, term: Term) -> Verdict<bool> {
        let earlier = self.votes.insert((term, voter), candidate);
        let view = &self.nodes[voter];
        let own = (view.candidacy == Some(term)).then_some(voter);
        let Some(other) = earlier.or(own).filter(|other| *other != candidate) else {
            return Ok(earlier.is_none());
        };
        let mistake = if own == Some(other) && view.offers.contains_key(&term) {
            "voted_for is cleared when a leader is heard, or is overwritten. A candidate that steps \
             down within its term keeps its vote for itself. Clear it only when the term increases."
        } else if view.is_fresh && own != Some(other) {
            "`start` does not load voted_for from the disk."
        } else if voter == candidate || voter == other {
            "A candidate must record its vote for itself in voted_for, and keep it for the whole \
             term, even if it steps down."
        } else if view.offers.contains_key(&term) {
            "voted_for is cleared when a leader is heard. Clear it only when the term increases."
        } else {
            "The node does not record its vote in voted_for, or does not look at it."
        };
        let seen = format!("n{voter} votes for both n{other} and n{candidate} in term {term}");
        Rule::OneVote.broken(seen).mistake(mistake).stop()
    }

    pub(super) fn vote_arrived(
        &mut self,
        voter: NodeId,
        candidate: NodeId,
        response: &RequestVoteResponse,
    ) {
        let current = self.nodes[candidate].term;
        let election = self
            .elections
            .entry((response.term, candidate))
            .or_default();
        let miscount = if !response.vote_granted {
            Some(or_foreign_votes!(
                "A refusal may be counted: a response is a vote only if vote_granted is true."
            ))
        } else if !election.voters.insert(voter) && response.term == current {
            Some(or_foreign_votes!(
                "A duplicated response may be counted twice: keep a set of voters, not a number."
            ))
        } else if response.term < current {
            Some(or_foreign_votes!(
                "A vote from an earlier term may be counted: ignore responses from other terms."
            ))
        } else {
            None
        };
        self.elections
            .entry((current, candidate))
            .or_default()
            .miscount = miscount;
    }

    pub(crate) fn has_won(&self, node: NodeId, term: Term) -> bool {
        if self.evidence == Evidence::Writes {
            return self.voters_by_disks(node, term).len() >= self.nodes.majority();
        }
        let election = self.elections.get(&(term, node));
        election.is_some_and(|it| it.voters.len() + 1 >= self.nodes.majority())
    }

    /// `node` sends a message that only the leader of `term` may send.
    pub(super) fn leads(&mut self, node: NodeId, term: Term) -> Verdict {
        let view = &mut self.nodes[node];
        view.led = Some(self.now);
        let before = std::mem::replace(&mut view.role, Role::Leader);
        if before == Role::Leader {
            return Ok(());
        }
        if !self.has_won(node, term) {
            return self.leads_without_majority(node, term, before);
        }
        self.vote(node, node, term)?;
        self.check_vote_saved(node, node, term)?;
        let (size, log) = (self.nodes.size(), self.nodes[node].log);
        let leadership = self.leaderships.entry(term);
        let leader = leadership
            .or_insert_with(|| Leadership::new(node, size, log))
            .leader;
        if leader != node {
            let seen = format!("n{leader} and n{node} both lead term {term}");
            return Rule::ElectionSafety.broken(seen).stop();
        }
        self.check_completeness(node, term, self.elections[&(term, node)].last)
    }

    fn leads_without_majority(&self, node: NodeId, term: Term, before: Role) -> Verdict {
        let election = self.elections.get(&(term, node));
        let mut voters = election.map_or_default(|it| it.voters.clone());
        voters.insert(node);
        let has_earlier_votes = self.elections.iter().any(|((earlier, candidate), it)| {
            *earlier < term && *candidate == node && !it.voters.is_empty()
        });
        let is_counting = matches!(
            self.handling.as_deref(),
            Some(Message::RequestVoteResponse(_))
        );
        let mistake = if before == Role::Follower && is_counting {
            "Only a candidate counts votes, and one that sees a higher term must become a follower."
        } else if before == Role::Follower {
            "Only a leader may send AppendEntries. A leader or candidate that sees a higher term \
             must become a follower."
        } else if let Some(miscount) = election.and_then(|it| it.miscount) {
            miscount
        } else if has_earlier_votes {
            "Votes from an earlier election may still be counted, or be shared between nodes: start \
             each election with a new set that belongs to this node. Or the majority is too small: \
             it is more than half of all nodes."
        } else {
            or_foreign_votes!(
                "The majority may be too small: it is more than half of all nodes, and `peers` does \
                 not include this one."
            )
        };
        let seen = match before {
            Role::Follower => format!(
                "n{node} acts as the leader of term {term} without winning an election in it"
            ),
            _ => format!(
                "n{node} acts as the leader of term {term} with the votes of only {}, of {} nodes",
                names(voters),
                self.nodes.size()
            ),
        };
        Rule::MajorityElects.broken(seen).mistake(mistake).stop()
    }
}
