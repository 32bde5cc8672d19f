//! Checks what the nodes do against the safety rules.
//!
//! The judge knows a node only by its inputs and outputs: whoever sends `AppendEntries` is a
//! leader, and a follower's log is what it has acknowledged. A node may ignore any message and
//! answer late, because the network could have done the same.
//!
//! If an engine sends only messages of its own kinds, its writes are the evidence instead; see
//! [`custom`].

mod clients;
mod commitment;
mod custom;
mod elections;
mod persistence;
mod replication;
mod timers;
mod tree;
mod truncation;

use std::collections::{BTreeMap, BTreeSet};
use std::rc::Rc;

use course_api::host::Output;
use course_api::{Command, Disk, Index, Millis, NodeId, Term};

pub(crate) use clients::{Clients, Request};
use commitment::History;
pub(crate) use commitment::{SNAPSHOT_NOT_RESTORED, SNAPSHOT_RESPONSE};
pub(crate) use custom::Evidence;
use elections::Election;
pub(crate) use elections::REFUSES_ITS_LEADER;
use replication::Leadership;
pub(crate) use replication::{REFUSES_OLD_ENTRIES, has_old_entries};
use timers::Timers;
pub(crate) use tree::Position;
use tree::Tree;
use truncation::Suspect;
pub(crate) use truncation::{Trigger, Truncation};

use crate::Stage;
use crate::message::{MAX_KIND, Message, is_valid_kind};
use crate::nodes::PerNode;
use crate::rule::{Rule, Verdict, Violation};

/// No run gets near this index or term, so a larger one is a miscalculation.
const MAX_NUMBER: u64 = 1_000_000;

/// What the judge does when a precaution is broken (see [`Rule::is_precaution`]).
#[derive(Clone, Copy, Debug, PartialEq, Eq)]
pub(crate) enum Precautions {
    Enforced,
    /// The violation is noted, and the run goes on.
    Noted,
}

#[derive(Clone, Copy, Debug, Default, PartialEq, Eq, PartialOrd, Ord)]
pub(crate) enum Role {
    #[default]
    Follower,
    PreCandidate,
    Candidate,
    Leader,
}

impl Role {
    pub(crate) fn name(self) -> &'static str {
        match self {
            Role::Follower => "follower",
            Role::PreCandidate => "pre-candidate",
            Role::Candidate => "candidate",
            Role::Leader => "leader",
        }
    }
}

/// What a node has shown of itself.
#[derive(Debug, Default)]
pub(crate) struct View {
    pub(crate) role: Role,
    /// The term of its last message, or the saved term after a restart.
    pub(crate) term: Term,
    pub(crate) disk: Disk,
    /// The last index that it has applied or restored.
    pub(crate) applied: Index,
    /// Its log when it last sent or acknowledged entries.
    pub(crate) log: Position,
    /// The part of `log` that no later message can have made it delete.
    certain: Position,
    /// The part of `certain` that it has acknowledged, and so must keep on its disk.
    promised: Position,
    /// The last index of the snapshot that it restored last.
    restored: Index,
    /// When it last sent a message as a candidate or pre-candidate, and as a leader.
    pub(crate) campaigned: Option<Millis>,
    pub(crate) led: Option<Millis>,
    /// The last term in which it has asked for votes. That binds its own vote, but only until it
    /// crashes, because it may ask before it saves.
    candidacy: Option<Term>,
    /// Whether it has sent a message of its own kind in its current term.
    has_declared_term: bool,
    /// Whether it has restarted and has not acknowledged anything since.
    is_fresh: bool,
    /// The last index on its disk when it last restarted.
    restarted_with: Index,
    /// Whether it has left a request unanswered. If so, an answer may belong to an earlier request.
    pub(crate) answers_late: bool,
    /// The longest log that the leader of each term has shown it.
    offers: BTreeMap<Term, Position>,
    /// The last index that it had applied when it last began to campaign.
    applied_as_candidate: Index,
    /// The previous and the last entry of each request that came too early to fit its log. It may
    /// keep such a request until the gap is filled.
    early: BTreeSet<(Position, Position)>,
    suspects: Vec<Suspect>,
    timers: Timers,
}

pub(crate) struct Judge {
    /// The stage whose rules apply.
    pub(crate) stage: Stage,
    pub(crate) evidence: Evidence,
    precautions: Precautions,
    /// The broken precautions, if they are only noted.
    pub(crate) warnings: Vec<(Millis, Violation)>,
    /// A suspected truncation with this trigger ends the run.
    diagnosis: Option<Trigger>,
    /// The suspected truncations, oldest first.
    truncations: Vec<Truncation>,
    pub(crate) now: Millis,
    pub(crate) nodes: PerNode<View>,
    pub(crate) clients: Clients,
    tree: Tree,
    history: History,
    elections: BTreeMap<(Term, NodeId), Election>,
    /// Whom each node has voted for in each term.
    votes: BTreeMap<(Term, NodeId), NodeId>,
    leaderships: BTreeMap<Term, Leadership>,
    /// The message that the current call handles, until the node has answered it.
    handling: Option<Rc<Message>>,
    /// Whether a leader has sent entries in stage 1, which does not track logs.
    has_untracked_entries: bool,
    /// The most entries that one write has added to a log, if writes are the evidence.
    pub(crate) largest_append: usize,
}

impl Judge {
    pub(crate) fn new(
        stage: Stage,
        size: u64,
        precautions: Precautions,
        evidence: Evidence,
        diagnosis: Option<Trigger>,
    ) -> Self {
        Judge {
            stage: match evidence {
                Evidence::Messages => stage,
                Evidence::Writes => stage.max(Stage::Persistence),
            },
            evidence,
            precautions,
            warnings: Vec::new(),
            diagnosis,
            truncations: Vec::new(),
            now: 0,
            nodes: PerNode::new(size),
            clients: Clients::default(),
            tree: Tree::default(),
            history: History::default(),
            elections: BTreeMap::new(),
            votes: BTreeMap::new(),
            leaderships: BTreeMap::new(),
            handling: None,
            has_untracked_entries: false,
            largest_append: 0,
        }
    }

    /// `message` is about to be handed to `to`.
    pub(crate) fn delivered(&mut self, from: NodeId, to: NodeId, message: &Rc<Message>) {
        if message.is_custom() || self.evidence == Evidence::Writes {
            return self.custom_arrived(to);
        }
        self.handling = Some(Rc::clone(message));
        self.term_arrived(to, message);
        self.note_suspect(to, message);
        match &**message {
            Message::RequestVote(request) => self.vote_requested(from, to, request),
            Message::RequestVoteResponse(response) => self.vote_arrived(from, to, response),
            _ => self.replication_arrived(from, to, message),
        }
    }

    /// Judges an output other than a message.
    pub(crate) fn output(&mut self, node: NodeId, output: &Output) -> Verdict {
        match output {
            Output::Send { .. } | Output::Note(_) => Ok(()),
            _ if self.stage == Stage::Elections => Ok(()),
            Output::Save(write) => {
                self.saved(node, write)?;
                self.learn_from_disk(node)
            }
            Output::Apply { index, entry } => self.applied(node, *index, entry),
            Output::Restore(snapshot) => self.restored(node, snapshot),
            Output::Reply { command, answer } => self.answered(node, command, answer),
        }
    }

    /// The current call has ended. Returns whether it has left a request unanswered.
    pub(crate) fn returned(&mut self, node: NodeId) -> bool {
        let is_open = matches!(
            self.handling.take().as_deref(),
            Some(Message::RequestVote(_) | Message::AppendEntries(_) | Message::InstallSnapshot(_))
        );
        self.nodes[node].answers_late |= is_open;
        is_open
    }

    /// The commands in the log that a node has shown, with their terms, from the last to the first.
    pub(crate) fn commands_of(&self, node: NodeId) -> impl Iterator<Item = (Term, &Command)> {
        let entries = self.tree.back_from(self.nodes[node].log);
        entries.filter_map(|at| Some((at.term, self.tree.get(at)?.command.as_ref()?)))
    }

    /// The terms of the entries in a node's log, as far back as they are known, with the index of
    /// the first.
    pub(crate) fn log_of(&self, node: NodeId) -> (Index, Vec<Term>) {
        let last = self.nodes[node].log;
        let entries = self.tree.back_from(last).filter(|at| at.index > 0);
        let mut terms: Vec<_> = entries.map(|at| at.term).collect();
        terms.reverse();
        (last.index + 1 - terms.len() as Index, terms)
    }

    /// The command of an entry that a leader has sent.
    pub(crate) fn command_at(&self, at: Position) -> Option<&Command> {
        self.tree.get(at)?.command.as_ref()
    }

    /// The vote that a node has shown in its current term.
    pub(crate) fn vote_of(&self, node: NodeId) -> Option<NodeId> {
        let term = self.nodes[node].term;
        let vote = self.votes.get(&(term, node)).copied();
        vote.or((self.nodes[node].role == Role::Candidate).then_some(node))
    }

    pub(crate) fn sent(&mut self, from: NodeId, to: NodeId, message: &Message) -> Verdict {
        self.check_form(from, to, message)?;
        self.check_timers(from, message)?;
        self.check_term(from, message)?;
        let term = message.term();
        if message.is_custom() || self.evidence == Evidence::Writes {
            return message
                .role()
                .map_or(Ok(()), |role| self.declares(from, term, role));
        }
        self.trace_sent(from, to, message)?;
        match message {
            Message::RequestVote(request) => self.campaigns(from, request)?,
            Message::RequestVoteResponse(response) if response.vote_granted => {
                self.grants(from, to, term)?;
            }
            Message::AppendEntries(request) => {
                self.leads(from, term)?;
                self.sends_entries(from, request)?;
                self.check_commit_kept(from, to, request)?;
            }
            Message::InstallSnapshot(request) => {
                self.leads(from, term)?;
                self.sends_snapshot(from, request)?;
            }
            Message::ConfirmLeader(_) => self.leads(from, term)?,
            Message::AppendEntriesResponse(response) if !response.success => {
                self.refuses(from, term)?;
            }
            _ => {
                if let Some(index) = acknowledged(message) {
                    self.acknowledges(from, to, term, index)?;
                }
            }
        }
        if message.name().ends_with("Response") {
            self.handling = None;
        }
        Ok(())
    }

    fn check_form(&self, from: NodeId, to: NodeId, message: &Message) -> Verdict {
        let name = message.name();
        if to == from || !self.nodes.ids().contains(&to) {
            let seen = format!("n{from} sends {name} to n{to}, which is not one of its peers");
            return Rule::Interface.broken(seen).stop();
        }
        if let Message::Custom(message) = message
            && !is_valid_kind(&message.kind)
        {
            let seen = format!(
                "n{from} sends a message of the kind {:?}, which is not a name of 1 to {MAX_KIND} \
                 ASCII letters, digits, `_` and `-`",
                message.kind
            );
            return Rule::Interface.broken(seen).stop();
        }
        let index = match message {
            Message::RequestVote(request) => request.last_log_index,
            Message::AppendEntries(request) => request.prev_log_index.max(request.leader_commit),
            Message::InstallSnapshot(request) => request.snapshot.last_index,
            other => acknowledged(other).unwrap_or(0),
        };
        let largest = index.max(message.term());
        if largest > MAX_NUMBER {
            let seen = format!("n{from} sends {name} with the impossible index or term {largest}");
            return Rule::Interface
                .broken(seen)
                .mistake("A subtraction that went below zero.")
                .stop();
        }
        Ok(())
    }

    /// Reports the violation of a precaution.
    fn warn(&mut self, violation: Violation) -> Verdict {
        if self.precautions == Precautions::Enforced {
            return violation.stop();
        }
        self.warnings.push((self.now, violation));
        Ok(())
    }

    /// The broken precaution that best explains `damage`: the first by the same node, or else the
    /// first of all.
    pub(crate) fn cause_of(&self, damage: &Violation) -> Option<&(Millis, Violation)> {
        let mut warnings = self.warnings.iter();
        let own = warnings.find(|(_, warning)| warning.subject() == damage.subject());
        own.or(self.warnings.first())
    }
}

/// The index up to which `message` acknowledges the leader's log.
pub(crate) fn acknowledged(message: &Message) -> Option<Index> {
    match message {
        Message::AppendEntriesResponse(response) if response.success => Some(response.match_index),
        Message::InstallSnapshotResponse(response) if response.match_index > 0 => {
            Some(response.match_index)
        }
        _ => None,
    }
}
