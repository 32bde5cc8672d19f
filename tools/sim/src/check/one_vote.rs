//! One vote per term: "each server will vote for at most one candidate in a given term" (paper,
//! section 5.2), even after a crash.
//!
//! The check counts a vote when the voter sends its response. A candidate's vote for itself counts
//! only if the candidate wins, because a candidate requests votes before its own vote is stored. A
//! crash can erase that vote, and the node may then vote for another candidate.

use std::collections::BTreeMap;

use raft_kernel::{Message, MessageBody, NodeId, Term, VoteOutcome};

use super::Verdict;
use super::property::{Property, demand};

#[derive(Debug, Default)]
pub(super) struct OneVote {
    votes: BTreeMap<(NodeId, Term), NodeId>,
}

impl OneVote {
    pub(super) fn voted(&mut self, voter: NodeId, term: Term, candidate: NodeId) -> Verdict {
        let first = *self.votes.entry((voter, term)).or_insert(candidate);
        demand(first == candidate, Property::OneVote, || {
            format!("n{voter} votes for n{first} and for n{candidate} in term {term}")
        })
    }

    pub(super) fn sent(&mut self, message: &Message) -> Verdict {
        match message.body {
            MessageBody::RequestVoteResponse(VoteOutcome::Granted) => {
                self.voted(message.from, message.term, message.to)
            }
            _ => Ok(()),
        }
    }
}

#[cfg(test)]
mod tests {
    use super::*;

    #[test]
    fn a_second_vote_in_a_term_is_reported() {
        let mut votes = OneVote::default();
        let granted = |to| Message {
            from: 2,
            to,
            term: 4,
            body: MessageBody::RequestVoteResponse(VoteOutcome::Granted),
        };
        votes.sent(&granted(1)).unwrap();
        votes.sent(&granted(1)).unwrap();
        let violation = votes.sent(&granted(3)).unwrap_err();
        assert_eq!(violation.property, Property::OneVote);
        assert_eq!(violation.what, "n2 votes for n1 and for n3 in term 4");
    }
}
