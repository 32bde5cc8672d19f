//! The moves that change the leader.

use course_api::{NodeId, TICK};

use super::Adversary;
use crate::Stage;
use crate::cluster::{Action, Envelope};
use crate::judge::Role;
use crate::rule::Verdict;
use crate::simulation::Ticks;

impl Adversary<'_, '_> {
    /// Whether the logs allow `node` to win.
    fn can_win(&self, node: NodeId) -> bool {
        let (nodes, own) = (&self.sim.cluster.judge.nodes, self.sim.view(node).log);
        nodes.iter().filter(|(_, it)| it.log <= own).count() >= self.majority()
    }

    /// A node that can win, if possible another than `old`.
    pub(super) fn successor(&mut self, old: Option<NodeId>) -> NodeId {
        let mut nodes = self.present();
        nodes.sort_by_key(|node| (!self.can_win(*node), Some(*node) == old));
        nodes[0]
    }

    pub(super) fn replace(&mut self, old: NodeId) -> Verdict {
        let node = self.successor(Some(old));
        self.elect(node)
    }

    pub(super) fn change_leader(&mut self) -> Verdict {
        let node = if self.chance(35) {
            self.present()[0]
        } else {
            self.successor(self.leader())
        };
        if self.chance(40) {
            // As a leader, the node will show what these messages have done to it.
            let term = self.sim.view(node).term;
            self.deliver_novel(2, |it| it.to == node && it.message.term() == term)?;
        }
        self.elect(node)?;
        self.surround_randomly(node);
        if self.chance_from(Stage::Replication, 50) {
            self.burst(node)?;
        }
        if self.chance(30) {
            self.release(node)?;
        }
        self.advance()
    }

    /// Lets the node with the least up-to-date log ask everybody for a vote.
    pub(super) fn challenge(&mut self) -> Verdict {
        let mut nodes = self.present();
        nodes.sort_by_key(|node| self.sim.view(*node).log);
        if self.chance_from(Stage::Snapshots, 60) {
            self.sim.compact(&nodes)?;
        }
        if self.chance_from(Stage::Persistence, 30) {
            self.sim.restart(&nodes)?;
        }
        if self.leads(nodes[0]) {
            self.depose(nodes[0])?;
        }
        self.sim.time_out(nodes[0])?;
        self.collect_votes(nodes[0], &nodes[1..])
    }

    /// Lets leaders follow each other before any has finished replicating, as in the paper's
    /// figures 7 and 8.
    pub(super) fn alternate_leaders(&mut self) -> Verdict {
        let mut previous = None;
        for _ in 0..self.sim.random.within(2..=4) {
            let leader = self.leader_or_any();
            let size = self.sim.random.pick(&[1, self.majority() - 1]);
            self.surround(leader, size);
            self.burst(leader)?;
            if self.chance(30) {
                self.release(leader)?;
            }
            match previous.replace(leader).filter(|it| self.can_win(*it)) {
                Some(node) => {
                    self.elect(node)?;
                    self.advance()?;
                }
                None => self.replace(leader)?,
            }
            if self.chance(40) {
                let successor = self.leader_or_any();
                self.sim.connect(&[&[leader, successor]]);
                if self.chance(50) {
                    self.write(successor)?;
                }
                // The repair may stop half way, when entries have been replaced by some of a lower term.
                let before = self.sim.view(leader).log;
                self.sim
                    .run_until(self.sim.timeout() / 2, |it| it.view(leader).log != before)?;
            }
        }
        Ok(())
    }

    /// Tells a leader of a later term, without changing its log.
    fn depose(&mut self, node: NodeId) -> Verdict {
        if self.chance_from(Stage::Persistence, 25) {
            return self.sim.restart(&[node]);
        }
        let term = self.sim.view(node).term;
        let is_news = |it: &Envelope| {
            it.to == node && it.message.role() == Some(Role::Candidate) && it.message.term() > term
        };
        if !self.sim.cluster.sent.iter().any(is_news)
            && let Some(rival) = self.present().into_iter().find(|it| !self.leads(*it))
        {
            self.sim.time_out(rival)?;
        }
        let place = self.sim.cluster.sent.iter().rposition(is_news);
        place.map_or(Ok(()), |place| self.sim.deliver(place))
    }

    /// Tries to have `node` elected, and returns at that moment.
    pub(super) fn elect(&mut self, node: NodeId) -> Verdict {
        if self.leads(node) {
            self.depose(node)?;
        }
        // The first attempt may only tell the candidate the current term.
        for _ in 0..3 {
            self.sim.time_out(node)?;
            let voters = self.voters(node);
            self.collect_votes(node, &voters)?;
            if self.leads(node) || !self.can_win(node) {
                break;
            }
            self.sim.expire_timers(node, &voters)?;
        }
        Ok(())
    }

    /// Just enough voters for `node`. An old leader is left out if possible, so that it carries on.
    pub(super) fn voters(&mut self, node: NodeId) -> Vec<NodeId> {
        let mut voters = self.present();
        voters.retain(|it| *it != node);
        let own = self.sim.view(node).log;
        voters.sort_by_key(|it| (self.sim.view(*it).log > own, self.leads(*it)));
        voters.truncate(self.majority() - 1);
        voters
    }

    /// Connects a candidate with `voters`, and delivers its latest requests.
    pub(super) fn collect_votes(&mut self, node: NodeId, voters: &[NodeId]) -> Verdict {
        self.sim.connect(&[&[&[node], voters].concat()]);
        for voter in voters {
            self.ask(node, *voter)?;
        }
        self.sim.ticks = Ticks::Favour(Some(node));
        let term = self.sim.view(node).term;
        self.sim
            .run_until(4 * TICK, |it| it.view(node).role == Role::Leader)?;
        if self.sim.cluster.judge.has_won(node, term) {
            // An engine may announce its victory only with the next regular heartbeat.
            self.sim.run_until(self.sim.timeout() / 2, |it| {
                it.view(node).role == Role::Leader
            })?;
        }
        self.sim.ticks = Ticks::Favour(None);
        Ok(())
    }

    /// Delivers the latest request for a vote or a pre-vote from `candidate` to `voter`.
    pub(super) fn ask(&mut self, candidate: NodeId, voter: NodeId) -> Verdict {
        let place = self.sim.cluster.sent.iter().rposition(|it| {
            (it.origin.from, it.to) == (candidate, voter)
                && matches!(
                    it.message.role(),
                    Some(Role::PreCandidate | Role::Candidate)
                )
        });
        place.map_or(Ok(()), |place| self.sim.deliver(place))
    }

    /// Lets several nodes campaign at once. The voters hear from each, with faults in between.
    pub(super) fn contest(&mut self) -> Verdict {
        let mut candidates = self.present();
        candidates.retain(|node| !self.leads(*node));
        candidates.truncate(self.sim.random.pick(&[2, 2, 3]));
        for node in &candidates {
            self.sim.time_out(*node)?;
        }
        for &node in &candidates {
            let mut voters = self.present();
            voters.retain(|it| *it != node && self.sim.random.percent(70));
            self.collect_votes(node, &voters)?;
            if self.chance(50) {
                self.sim.drain()?;
            }
            for voter in self.present() {
                if self.chance_from(Stage::Snapshots, 20) {
                    self.sim.act(voter, Action::Compact)?;
                }
                if self.chance_from(Stage::Persistence, 25) {
                    self.sim.restart(&[voter])?;
                }
            }
            self.deliver_novel(3, |it| it.to == node && it.is_response())?;
        }
        if self.chance(50) {
            // Whatever the winner has sent them since, the voters must remember their votes.
            self.catch_up()?;
            for voter in self.present() {
                candidates
                    .iter()
                    .try_for_each(|node| self.ask(*node, voter))?;
            }
        }
        Ok(())
    }
}
