//! A witness that checks votes by observing only messages.

use std::collections::BTreeMap;

use raft_kernel::{Message, MessageBody, NodeId, Term, VoteOutcome};

/// Observes the messages between nodes and checks their votes.
#[derive(Debug, Default)]
pub struct Witness {
    /// The first candidate that a node voted for, by node and term.
    votes: BTreeMap<(NodeId, Term), NodeId>,
}

impl Witness {
    /// Checks a message that a node sends.
    ///
    /// # Errors
    /// If its sender has voted for two candidates in one term. The error names the voter, the term
    /// and both candidates.
    pub fn hears(&mut self, message: &Message) -> Result<(), String> {
        let (voter, term) = (message.from, message.term);
        let candidate = match message.body {
            // A candidate that asks for votes has voted for itself.
            MessageBody::RequestVote { .. } => voter,
            MessageBody::RequestVoteResponse(VoteOutcome::Granted)
            | MessageBody::RequestPreVoteResponse(VoteOutcome::Granted) => message.to,
            _ => return Ok(()),
        };
        let first = *self.votes.entry((voter, term)).or_insert(candidate);
        if first == candidate {
            return Ok(());
        }
        Err(format!(
            "in term {term} node {voter} voted for {first} and for {candidate}"
        ))
    }
}
