//! Checks that a leader's progress needs neither a new command nor a pause between commands.
//!
//! A recovery shows neither mistake, because it sends a command and then waits. These waits belong
//! to scenarios, and are not shrunk, so no recovery may come before them in the same run.

use course_api::{Command, Millis, NodeId, Term};

use super::allowance;
use crate::cluster::Envelope;
use crate::judge::{Role, acknowledged};
use crate::message::Message;
use crate::rule::{Rule, Verdict};
use crate::simulation::{KEYS, Simulation, Ticks};
use crate::story::{Clue, describe_command};

const WAITS_FOR_WHOLE_LOG: &str = "The leader commits only when a majority has its whole log, \
    which may never happen while clients keep it busy. Commit up to the highest index that a \
    majority has (C1). A response counts even if the log has grown since its request was sent.";

impl Simulation<'_> {
    /// Waits, without sending a command, until `leader` has repaired the log of `follower` (R5).
    ///
    /// Only a refusal obliges the leader to act. An engine whose heartbeats always match may learn
    /// of the gap with its next entry.
    pub(crate) fn await_repair(&mut self, leader: NodeId, follower: NodeId) -> Verdict {
        let last = self.cluster.judge.commands_of(leader).next();
        let Some(command) = last.map(|(_, it)| it.clone()) else {
            return Ok(());
        };
        self.begin_wait();
        self.ticks = Ticks::All;
        // The elections of a node that is cut off would only clutter the story.
        for node in self.all() {
            if ![leader, follower].contains(&node) {
                self.paused_until[node] = Millis::MAX;
            }
        }
        let (term, limit) = (self.view(leader).term, allowance(self));
        let is_over = self.run_until(limit, |it| {
            !it.leads(leader, term) || it.has_stored(follower, &command)
        })?;
        let is_refusal = |it: &Envelope| match &*it.message {
            Message::AppendEntriesResponse(it) => !it.success && it.term == term,
            _ => false,
        };
        if is_over || !self.between(follower, leader).any(is_refusal) {
            return Ok(());
        }
        self.fail(self.no_progress(&[leader, follower], leader, Some(&command), limit))
    }

    /// Waits until `leader` applies a write, while it gets a new one just before each
    /// acknowledgement of its whole log (C1). It must form a majority with `follower`.
    ///
    /// The follower sets the pace, so no backlog builds up, however slowly an engine replicates.
    pub(crate) fn await_commit_under_load(&mut self, leader: NodeId, follower: NodeId) -> Verdict {
        self.begin_wait();
        let (term, limit) = (self.view(leader).term, allowance(self));
        let (end, sent_before) = (self.now + limit, self.cluster.sent.len());
        let Some(first) = self.send_write(leader)? else {
            return Ok(());
        };
        let is_over =
            |it: &Self| !it.leads(leader, term) || it.lagging(&[leader], Some(&first)).is_empty();
        let mut newest = Some(first.clone());
        while let Some(command) = newest.filter(|_| self.now < end) {
            self.run_until(end - self.now, |it| {
                is_over(it) || it.has_stored(follower, &command)
            })?;
            if is_over(self) || !self.has_stored(follower, &first) {
                return Ok(());
            }
            // Losing the leader's messages for a moment keeps the commands few. It also lets a
            // timer expire that each command restarts, such as one for batching.
            self.cut.insert((leader, follower));
            newest = self.send_write(leader)?;
            self.run(self.timeout() / 5)?;
            self.cut.remove(&(leader, follower));
        }
        if is_over(self) {
            return Ok(());
        }
        if let Some(story) = &mut self.cluster.story {
            story.now = self.now;
            story.remark("the commands stop");
        }
        // If the write is not applied without them either, the commands are not to blame.
        if !self.run_until(4 * self.timeout(), is_over)? || !self.leads(leader, term) {
            return Ok(());
        }
        let seen = format!(
            "n{leader} and n{follower} have {}, but n{leader} applies it only after {} s, when new \
             commands stop arriving",
            describe_command(&first),
            limit / 1000
        );
        let clue = self.cluster.judge.index_of(&first).and_then(|index| {
            let mut sent = self.cluster.sent[sent_before..].iter();
            let response = sent.find(|it| acknowledged(&it.message) >= Some(index))?;
            let fault = format!("learns that a majority has entry {index}, but does not apply it");
            Some(Clue::receiver_of(response, &fault))
        });
        let violation = Rule::Progress.broken(seen).mistake(WAITS_FOR_WHOLE_LOG);
        self.fail((violation, clue.unwrap_or_default()))
    }

    fn begin_wait(&mut self) {
        if let Some(story) = &mut self.cluster.story {
            story.begin_recovery();
            story.focus();
        }
    }

    /// Sends a write of a new client, and returns its command.
    fn send_write(&mut self, node: NodeId) -> Verdict<Option<Command>> {
        let write = self.put(None, KEYS[0]);
        self.send(node, &write)?;
        Ok(self.cluster.judge.clients.command(&write).cloned())
    }

    fn leads(&self, node: NodeId, term: Term) -> bool {
        (self.view(node).role, self.view(node).term) == (Role::Leader, term)
    }

    fn has_stored(&self, node: NodeId, command: &Command) -> bool {
        let mut commands = self.cluster.judge.commands_of(node);
        commands.any(|(_, it)| it == command)
    }
}
