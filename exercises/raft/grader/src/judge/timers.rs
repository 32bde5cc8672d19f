//! What a node must do soon after a message, or must not (rules T1 and E2).
//!
//! An engine may queue its inputs or outputs, and may count ticks instead of reading the clock. So
//! these checks need regular ticks as evidence, and leave a wide margin.

use course_api::{Millis, NodeId, TICK, Term};

use super::replication::span;
use super::{Judge, REFUSES_ITS_LEADER, REFUSES_OLD_ENTRIES, Role, has_old_entries};
use crate::message::Message;
use crate::rule::{Rule, Verdict};

/// Well below the shortest election timeout that the course allows, which is 50 ms.
const TOO_SOON: Millis = 30;
/// A node has handled a message at the latest after this many ticks.
const MAX_TICKS: u64 = 50;

#[derive(Debug, Default)]
pub(super) struct Timers {
    ticks: u64,
    last_tick: Option<Millis>,
    /// When the node last had to restart its election timer, what it did then, and the rule and
    /// the mistake if it has not restarted it.
    pub(super) restarted: Option<(Millis, &'static str, Rule, &'static str)>,
    /// A newer term that it was told, the kind of the message, and `ticks` at that moment.
    told: Option<(Term, &'static str, u64)>,
}

impl Judge {
    /// `node` is about to get a tick.
    pub(crate) fn ticked(&mut self, node: NodeId) {
        let timers = &mut self.nodes[node].timers;
        (timers.ticks, timers.last_tick) = (timers.ticks + 1, Some(self.now));
    }

    pub(super) fn term_arrived(&mut self, node: NodeId, message: &Message) {
        let view = &mut self.nodes[node];
        // A node may ignore a disruptive candidate, and a response that it no longer waits for.
        let is_binding = match message {
            Message::AppendEntries(_) | Message::InstallSnapshot(_) => true,
            Message::RequestVoteResponse(_) => view.role == Role::Candidate,
            Message::AppendEntriesResponse(_) | Message::InstallSnapshotResponse(_) => {
                view.role == Role::Leader
            }
            _ => false,
        };
        let timers = &mut view.timers;
        if message.term() > view.term {
            // The leader or candidate that it was waiting for is out of date.
            timers.restarted = None;
        }
        if is_binding && timers.told.is_none_or(|(term, ..)| term <= view.term) {
            timers.told = Some((message.term(), message.name(), timers.ticks));
        }
    }

    /// `node` sends `message`. Its view is still that from before.
    pub(super) fn check_timers(&mut self, node: NodeId, message: &Message) -> Verdict {
        let (view, term) = (&mut self.nodes[node], message.term());
        if let Some((newer, name, ticks)) = view.timers.told
            && term < newer
            && view.timers.ticks > ticks + MAX_TICKS
        {
            let seen = format!(
                "n{node} has received {name} with term {newer}, but is still in term {term} more \
                 than {MAX_TICKS} ticks later"
            );
            let mistake = "Adopt a higher term from every kind of message, responses included.";
            return Rule::Terms.broken(seen).mistake(mistake).stop();
        }
        let has_timed_out = match message {
            Message::RequestVote(_) => term > view.term,
            _ => message.role() == Some(Role::PreCandidate) && view.role != Role::PreCandidate,
        };
        if let Some((time, what, rule, mistake)) = view.timers.restarted
            && has_timed_out
            && self.now < time + TOO_SOON
        {
            let waited = self.now - time;
            let seen = format!("n{node} starts an election only {waited} ms after it {what}");
            return rule.broken(seen).mistake(mistake).stop();
        }
        let is_ticking = view
            .timers
            .last_tick
            .is_some_and(|it| it + TICK >= self.now);
        let Some(request) = self
            .handling
            .as_deref()
            .filter(|it| it.term() == term && is_ticking && !view.answers_late)
        else {
            return Ok(());
        };
        let heard = "heard from its leader";
        let mut rule = Rule::ElectionTimer;
        let (what, mistake) = match (request, message) {
            (Message::RequestVote(_), Message::RequestVoteResponse(it))
                if it.vote_granted && !self.votes.contains_key(&(term, node)) =>
            {
                ("voted", "Granting a vote must reset the election timer.")
            }
            (Message::AppendEntries(request), Message::AppendEntriesResponse(response))
                if !response.success
                    && has_old_entries(request)
                    && self.tree.contains(view.certain, span(request).0) =>
            {
                // The refusal is the first thing that is wrong, whatever the timer does.
                rule = Rule::ConsistencyCheck;
                ("refused entries that fit its log", REFUSES_OLD_ENTRIES)
            }
            (Message::AppendEntries(request), Message::AppendEntriesResponse(response))
                if request.prev_log_index == 0 && !response.success =>
            {
                ("refused its leader", REFUSES_ITS_LEADER)
            }
            (Message::AppendEntries(request), Message::AppendEntriesResponse(response))
                if !response.success && request.prev_log_term < term =>
            {
                (
                    "refused its leader",
                    "Only the term of a request tells whether it is out of date: a leader also names \
                     and sends entries of earlier terms. Every AppendEntries of the current term must \
                     reset the follower's election timer, even one that it refuses. A candidate must \
                     first become a follower.",
                )
            }
            (Message::AppendEntries(_), Message::AppendEntriesResponse(_)) => (
                heard,
                "Every AppendEntries of the current term must reset the follower's election \
                 timer, even one that it refuses. A candidate must first become a follower.",
            ),
            (Message::InstallSnapshot(_), _) => (
                heard,
                "Every InstallSnapshot of the current term must reset the follower's election \
                 timer, even one that it does not install.",
            ),
            _ => return Ok(()),
        };
        view.timers.restarted = Some((self.now, what, rule, mistake));
        Ok(())
    }
}
