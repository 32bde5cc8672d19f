//! Write: a witness of votes.
//!
//! The tests use the nodes in `tools/lib/test-nodes`, not your crate.
//!
//! At most one leader is elected in a term, because each node votes for at most one candidate in a
//! term. Write a witness that checks this from outside. A `Witness` cannot see a node's internal
//! state, and does not know when it restarts. It sees all messages in the order in which they are
//! sent. It returns an error as soon as a node has voted for two candidates in one term.
//!
//! A message has `message.from`, `message.to`, `message.term` and `message.body`. With
//! `MessageBody::RequestVote { .. }` a candidate asks for a vote in that term. With
//! `MessageBody::RequestVoteResponse(outcome)` a voter responds, and it grants the vote if the
//! outcome is `VoteOutcome::Granted`. There are also pre-votes: `RequestPreVote` and
//! `RequestPreVoteResponse`. With these, a node finds out whether it could win an election. They
//! are not binding.
//!
//! When it works, copy this file into your `src`, and add `pub mod votes;` to `main.rs`. Give your
//! `Simulation` a field `witness`, and call `self.witness.hears(&message)?` in the last loop of
//! `round`. Then let restarted nodes forget their votes, as in "A thousand seeds", and run seed 3.

use std::collections::BTreeMap;

use raft_kernel::{Message, MessageBody, NodeId, Term, VoteOutcome};

/// Observes the messages between nodes and checks their votes.
#[derive(Debug, Default)]
pub struct Witness {
    // What do you need to remember about each vote?
}

impl Witness {
    /// Checks a message that a node sends.
    ///
    /// # Errors
    /// If its sender has voted for two candidates in one term. The error names the voter, the term
    /// and both candidates.
    pub fn hears(&mut self, message: &Message) -> Result<(), String> {
        todo!("hears: does it contain a vote, and has the voter voted differently before?")
    }
}
