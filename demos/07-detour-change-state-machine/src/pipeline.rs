//! Pipelining: proposing commands without waiting for the answer to each.
//!
//! The proposer still reads every answer. The number of unanswered proposals is limited, so a
//! proposer that is faster than the cluster has to wait for the cluster to catch up.

use std::collections::VecDeque;
use std::time::Instant;

use ch01_single_node_cluster::Result;
use ch05_two_node_cluster::{Member, Outcome, PATIENCE, Proposal, Replica, Ticket};
use raft_kernel::{Index, NodeId};

/// The maximum number of unanswered proposals in a [`Pipeline`].
pub const WINDOW: usize = 256;

/// The outcomes of all commands that were proposed through a [`Pipeline`].
#[derive(Clone, Copy, Debug, Default, PartialEq, Eq)]
pub struct Answers {
    /// The number of commands that were applied.
    pub accepted: u64,
    /// The number of times that a command was proposed again because it was dropped or replaced.
    pub retried: u64,
    /// The number of commands with an unknown outcome. They were not proposed again, because
    /// that could apply them twice.
    pub unknown: u64,
    /// The highest index of an accepted command.
    pub last: Index,
}

/// Proposes commands to members of a cluster, and calls `accepted` for each applied command.
pub struct Pipeline<'a, N: Replica, F> {
    members: &'a [&'a Member<N>],
    accepted: F,
    unanswered: VecDeque<Asked<N::Command>>,
    answers: Answers,
}

/// A proposed command whose answer has not been read yet.
struct Asked<C> {
    command: C,
    /// When the command was first proposed.
    since: Instant,
    to: NodeId,
    ticket: Ticket,
}

impl<'a, N, F> Pipeline<'a, N, F>
where
    N: Replica<Command: Clone>,
    F: FnMut(&N::Command),
{
    /// Creates an empty pipeline that proposes to these members.
    pub fn new(members: &'a [&'a Member<N>], accepted: F) -> Self {
        Pipeline {
            members,
            accepted,
            unanswered: VecDeque::new(),
            answers: Answers::default(),
        }
    }

    /// Proposes a command to the member `to`. If [`WINDOW`] proposals are unanswered, first waits
    /// for the answer to the oldest one.
    ///
    /// # Errors
    /// Fails if there is no such member, or if a command is not accepted within [`PATIENCE`]. An
    /// unknown outcome is not an error.
    pub fn propose(&mut self, to: NodeId, command: N::Command) -> Result<()> {
        while self.unanswered.len() >= WINDOW {
            self.read_oldest()?;
        }
        self.ask(to, command, Instant::now())
    }

    fn ask(&mut self, to: NodeId, command: N::Command, since: Instant) -> Result<()> {
        let proposal = Proposal::Command(command.clone());
        let ticket = self.member(to)?.propose(proposal);
        self.unanswered.push_back(Asked {
            command,
            since,
            to,
            ticket,
        });
        Ok(())
    }

    /// Waits for all remaining answers, and returns the outcomes of all commands.
    ///
    /// # Errors
    /// Fails if a command is not accepted within [`PATIENCE`]. An unknown outcome is not an error.
    pub fn finish(mut self) -> Result<Answers> {
        while !self.unanswered.is_empty() {
            self.read_oldest()?;
        }
        Ok(self.answers)
    }

    fn read_oldest(&mut self) -> Result<()> {
        let Some(asked) = self.unanswered.pop_front() else {
            return Ok(());
        };
        let remaining = PATIENCE.saturating_sub(asked.since.elapsed());
        match asked.ticket.wait(remaining) {
            Some(Outcome::Applied { index }) => {
                (self.accepted)(&asked.command);
                self.answers.accepted += 1;
                self.answers.last = self.answers.last.max(index);
                Ok(())
            }
            // The command may have been applied. Proposing it again could count it twice.
            Some(Outcome::Unknown) => {
                self.answers.unknown += 1;
                Ok(())
            }
            Some(Outcome::Dropped {
                leader: Some(leader),
                ..
            }) if leader != asked.to && self.member(leader).is_ok() => self.retry(leader, asked),
            Some(Outcome::Dropped { .. } | Outcome::Replaced | Outcome::Refused) => {
                // A retry is pointless until the node has received new input. The node's thread
                // calls the closure below once immediately and then after each input, so the second
                // call means that new input has arrived.
                let mut calls = 0;
                self.member(asked.to)?
                    .wait_until("it has new input", move |_| {
                        calls += 1;
                        calls > 1
                    })?;
                self.retry(asked.to, asked)
            }
            None => Err(self.gave_up()),
        }
    }

    fn retry(&mut self, to: NodeId, asked: Asked<N::Command>) -> Result<()> {
        if asked.since.elapsed() > PATIENCE {
            return Err(self.gave_up());
        }
        self.answers.retried += 1;
        self.ask(to, asked.command, asked.since)
    }

    fn member(&self, id: NodeId) -> Result<&'a Member<N>> {
        let found = self.members.iter().find(|member| member.id() == id);
        match found {
            Some(member) => Ok(*member),
            None => Err(format!("cannot propose to node {id}: no such member").into()),
        }
    }

    fn gave_up(&self) -> Box<dyn std::error::Error + Send + Sync> {
        let mut what = format!(
            "a command was not accepted within {} seconds",
            PATIENCE.as_secs()
        );
        for member in self.members {
            let state = member.ask(|node| node.to_string());
            what.push('\n');
            what.push_str(&state.unwrap_or_else(|ended| ended.to_string()));
        }
        what.into()
    }
}
