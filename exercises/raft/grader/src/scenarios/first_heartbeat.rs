//! Checks that a new leader does not wait for its heartbeat timer (E6).
//!
//! A leader shows itself only by sending, so one that waits looks like a candidate that is slow to
//! handle its votes. The check therefore leaves a margin, and spares an engine that is slow in
//! everything.

use course_api::{NodeId, TICK};

use crate::cluster::Action;
use crate::judge::{Evidence, Role};
use crate::rule::{Rule, Verdict};
use crate::simulation::{Simulation, Ticks};
use crate::story::Clue;

/// An engine may take one tick each to handle the vote, to look at its timers, and to send.
const MAX_TICKS: usize = 3;
/// A timer that runs in every role may happen to expire right after an election.
const ELECTIONS: u64 = 10;

const WAITS_FOR_TIMER: &str = "The new leader waits for its heartbeat timer. It must send \
    AppendEntries to every follower as soon as it has won, because their election timers keep \
    running until they hear from it.";

impl Simulation<'_> {
    /// Watches the first election of several new clusters, and starts over.
    pub(super) fn check_first_heartbeats(&mut self) -> Verdict {
        // Writes do not tell when a vote reaches the candidate.
        if self.cluster.setup.evidence == Evidence::Writes {
            return Ok(());
        }
        for next_seed in (1..ELECTIONS).chain([0]) {
            self.check_first_heartbeat(1)?;
            self.start_over(next_seed)?;
        }
        Ok(())
    }

    /// Other checks explain an election that `node` does not win, or a winner that never sends.
    fn check_first_heartbeat(&mut self, node: NodeId) -> Verdict {
        self.campaign(node)?;
        self.ticks = Ticks::All;
        let (term, limit) = (self.view(node).term, self.timeout());
        if !self.run_until(limit, |it| it.cluster.judge.has_won(node, term))? {
            return Ok(());
        }
        let won = self.now;
        let mut sent = self.cluster.sent.iter();
        let vote = sent.rposition(|it| it.to == node && it.is_delivered && super::is_vote(it));
        if !self.run_until(limit, |it| it.view(node).role != Role::Candidate)?
            || (self.view(node).role, self.view(node).term) != (Role::Leader, term)
        {
            return Ok(());
        }
        // The count begins at the last message, because an engine may have ignored earlier votes.
        let steps = self.cluster.records.iter().rev().map(|it| &it.step);
        let own = steps.filter(|it| it.node == node);
        let ticks = own.take_while(|it| matches!(it.action, Action::Tick));
        let (ticks, waited) = (ticks.count(), self.now - won);
        if ticks <= MAX_TICKS || self.answers_slowly(node, ticks)? {
            return Ok(());
        }
        let seen = format!(
            "n{node} has a majority of the votes in term {term}, but sends its first heartbeat \
             only {waited} ms later"
        );
        let fault = "wins the election, and sends nothing";
        let clue = vote.map_or_default(|place| Clue::receiver_of(&self.cluster.sent[place], fault));
        let violation = Rule::FirstHeartbeat.broken(seen).mistake(WAITS_FOR_TIMER);
        self.fail((violation, clue))
    }

    /// Whether a follower takes more than a tick to answer the last message of `leader`. It gets a
    /// copy before each of `ticks` ticks, because it may work through a queue only now and then.
    fn answers_slowly(&mut self, leader: NodeId, ticks: usize) -> Verdict<bool> {
        if !self.cluster.judge.nodes.iter().any(|it| it.1.answers_late) {
            return Ok(false);
        }
        let mut sent = self.cluster.sent.iter();
        let Some(place) = sent.rposition(|it| it.origin.from == leader) else {
            return Ok(true);
        };
        let follower = self.cluster.sent[place].to;
        for _ in 0..ticks {
            let first = self.cluster.sent.len();
            self.deliver(place)?;
            self.run(TICK)?;
            let mut answers = self.cluster.sent[first..].iter();
            if !answers.any(|it| it.origin.from == follower) {
                return Ok(true);
            }
        }
        Ok(false)
    }
}
