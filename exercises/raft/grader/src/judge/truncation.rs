//! Traces missing entries back to the request that made a follower delete them (R4).
//!
//! A deletion often shows much later, in a vote or in a new leader's log, where it looks like
//! another mistake. What this module finds is only a suspicion, and never decides whether a run
//! fails. `case::diagnose` uses it to explain a run that has failed.

use std::rc::Rc;

use course_api::{AppendEntries, Index, NodeId};

use super::replication::{has_old_entries, span};
use super::{Judge, Position, acknowledged};
use crate::Stage;
use crate::message::Message;
use crate::rule::{Rule, Verdict};

/// A node that refuses entries of earlier terms may still have the entry before them.
const REFUSED_OR_DELETED: &str = "The request carries entries of earlier terms, which is no reason \
    to refuse it. Or the follower compares the wrong entry. Or it has deleted too much, such as \
    everything after commit_index, or entries that only conflict with the term of the request. Delete \
    only from the first entry whose term differs from that of the new entry at its index.";

/// A kind of request that some engines wrongly answer by truncating their log.
#[derive(Clone, Copy, Debug, PartialEq, Eq)]
pub(crate) enum Trigger {
    /// It does not match the follower's log.
    Mismatch,
    /// It begins at an entry from before the request's term.
    OlderTerm,
}

impl Trigger {
    /// The scenario that an engine with this mistake fails.
    pub(crate) fn scenario(self) -> &'static str {
        match self {
            Trigger::Mismatch => "diverging-logs",
            Trigger::OlderTerm => "late-requests",
        }
    }

    fn mistake(self) -> &'static str {
        match self {
            Trigger::Mismatch => {
                "When a request does not match its log, the follower deletes too much, such as \
                 everything after commit_index, or all entries of the conflicting term. Those \
                 entries may be committed without its knowledge. Keep the log when you refuse a \
                 request or change your term or role, and delete only from the first entry that \
                 conflicts."
            }
            Trigger::OlderTerm => {
                "The follower looks for a conflict with the term of the request, or with \
                 current_term, or it compares the wrong entry. Compare the term of each new entry \
                 with that of the log's entry at the same index, starting at prev_log_index + 1. A \
                 leader also sends entries of earlier terms."
            }
        }
    }
}

/// A request after which a node has not yet shown that it still has all its entries.
#[derive(Clone, Debug)]
pub(crate) struct Suspect {
    pub(crate) trigger: Trigger,
    pub(crate) request: Rc<Message>,
    /// The request cannot have cost the node any entry up to this index.
    intact: Index,
}

/// A node has turned out to lack an entry that it had before a suspect request.
#[derive(Debug)]
pub(crate) struct Truncation {
    pub(crate) suspect: Suspect,
    pub(crate) missing: Position,
}

impl Judge {
    /// Call this before `message` changes what is known about the log of `node`.
    pub(super) fn note_suspect(&mut self, node: NodeId, message: &Rc<Message>) {
        let view = &mut self.nodes[node];
        let Message::AppendEntries(request) = &**message else {
            return;
        };
        let ((previous, last), log) = (span(request), view.certain);
        if request.term < view.term || previous == log {
            return;
        }
        let kept = self.tree.surviving(log, last);
        let first = self.tree.at(log, previous.index + 1);
        let is_mismatch = kept != log || previous.index > log.index;
        let is_older = first.is_some_and(|it| it.term < request.term);
        for (applies, trigger, intact) in [
            (is_mismatch, Trigger::Mismatch, 0),
            (is_older, Trigger::OlderTerm, previous.index),
        ] {
            let covers = |it: &Suspect| it.trigger == trigger && it.intact <= intact;
            if applies && intact < kept.index && !view.suspects.iter().any(covers) {
                view.suspects.push(Suspect {
                    trigger,
                    request: Rc::clone(message),
                    intact,
                });
            }
        }
    }

    /// Looks for signs of a truncation in a message that `node` sends to `to`.
    pub(super) fn trace_sent(&mut self, node: NodeId, to: NodeId, message: &Message) -> Verdict {
        if self.nodes[node].suspects.is_empty() {
            return Ok(());
        }
        if let Some((missing, sign)) = self.missing_entry(node, to, message) {
            return self.trace_missing(node, missing, &sign);
        }
        let shown = match message {
            Message::AppendEntries(request) => span(request).1.index,
            other => acknowledged(other).unwrap_or(0),
        };
        let view = &mut self.nodes[node];
        view.suspects.retain_mut(|suspect| {
            suspect.intact = suspect.intact.max(shown);
            suspect.intact < view.certain.index
        });
        Ok(())
    }

    /// An entry that `node` had and, judging by `message`, now lacks, with a description of the sign.
    fn missing_entry(
        &self,
        node: NodeId,
        to: NodeId,
        message: &Message,
    ) -> Option<(Position, String)> {
        let log = self.nodes[node].certain;
        let compares_logs = self.stage >= Stage::Safety;
        match (message, self.handling.as_deref()) {
            (Message::AppendEntries(request), _) => {
                let (old, new) = self.replaced_entry(log, request)?;
                Some((old, format!("sends {new} in its place")))
            }
            (Message::AppendEntriesResponse(response), Some(Message::AppendEntries(request)))
                if !response.success && response.term == request.term =>
            {
                let previous = span(request).0;
                (self.tree.contains(log, previous))
                    .then(|| (previous, "refuses a request that follows it".to_owned()))
            }
            (Message::RequestVote(request), _) if compares_logs => {
                let last = Position::new(request.last_log_index, request.last_log_term);
                (last < log).then(|| (log, format!("says that its log ends with {last}")))
            }
            (Message::RequestVoteResponse(response), Some(Message::RequestVote(request)))
                if compares_logs && response.vote_granted && log.term < request.term =>
            {
                let last = Position::new(request.last_log_index, request.last_log_term);
                (last < log).then(|| (log, format!("votes for n{to}, whose log ends with {last}")))
            }
            _ => None,
        }
    }

    /// The first entry of `log` for which `request` has another one, and that other entry.
    fn replaced_entry(
        &self,
        log: Position,
        request: &AppendEntries,
    ) -> Option<(Position, Position)> {
        let mut entries = (request.prev_log_index + 1..=log.index).zip(&request.entries);
        entries.find_map(|(index, entry)| {
            let (old, new) = (self.tree.at(log, index)?, Position::new(index, entry.term));
            (old != new).then_some((old, new))
        })
    }

    /// `node` lacks the entry `missing`. `sign` continues a sentence about the node.
    pub(super) fn trace_missing(&mut self, node: NodeId, missing: Position, sign: &str) -> Verdict {
        let suspects = self.nodes[node].suspects.iter();
        for suspect in suspects.filter(|it| it.intact < missing.index) {
            let (trigger, suspect) = (suspect.trigger, suspect.clone());
            self.truncations.push(Truncation { suspect, missing });
            if self.diagnosis == Some(trigger) {
                let seen =
                    format!("n{node} had {missing}, which no leader has replaced, but {sign}");
                let mistake = match self.handling.as_deref() {
                    Some(Message::AppendEntries(it))
                        if has_old_entries(it) && span(it).0 == missing =>
                    {
                        REFUSED_OR_DELETED
                    }
                    _ => trigger.mistake(),
                };
                return Rule::KeepEntries.broken(seen).mistake(mistake).stop();
            }
        }
        Ok(())
    }

    pub(crate) fn suspected_triggers(&self) -> impl Iterator<Item = Trigger> {
        self.truncations.iter().map(|it| it.suspect.trigger)
    }

    /// The truncation that has ended the run, if any.
    pub(crate) fn diagnosed_truncation(&self) -> Option<&Truncation> {
        let last = self.truncations.last();
        last.filter(|it| self.diagnosis == Some(it.suspect.trigger))
    }
}
