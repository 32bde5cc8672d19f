//! The moves that hold messages back, and deliver them late or twice.

use course_api::NodeId;

use super::Adversary;
use crate::Stage;
use crate::cluster::{Action, Envelope};
use crate::message::Message;
use crate::rule::Verdict;

/// An old message is chosen from a sample of this size.
const SAMPLE: usize = 40;

impl Adversary<'_, '_> {
    fn places(&self, is_chosen: impl Fn(&Envelope) -> bool) -> Vec<usize> {
        let sent = &self.sim.cluster.sent;
        (0..sent.len()).filter(|it| is_chosen(&sent[*it])).collect()
    }

    /// Delivers a message, and often its immediate answer too, even across a cut link.
    fn deliver(&mut self, place: usize) -> Verdict {
        let sent = &self.sim.cluster.sent;
        let (from, next) = (sent[place].origin.from, sent.len());
        self.sim.deliver(place)?;
        let answer = self.sim.cluster.sent.get(next);
        if answer.is_some_and(|it| it.to == from) && self.chance(50) {
            self.sim.deliver(next)?;
        }
        Ok(())
    }

    /// Delivers up to `count` of the chosen messages of the whole run, lost or not.
    pub(super) fn deliver_novel(
        &mut self,
        count: usize,
        is_chosen: impl Fn(&Envelope) -> bool,
    ) -> Verdict {
        let mut places = self.places(is_chosen);
        self.sim.random.shuffle(&mut places);
        places.truncate(SAMPLE);
        for _ in 0..count {
            if let Some(place) = self.novelty.choose(self.sim, &places) {
                places.retain(|it| *it != place);
                self.deliver(place)?;
            }
        }
        Ok(())
    }

    pub(super) fn deliver_old(&mut self) -> Verdict {
        let leader = self.leader_or_any();
        let term = self.sim.view(leader).term;
        match self.sim.random.within(0..=3) {
            0 => self.deliver_novel(6, |_| true),
            1 => self.deliver_novel(6, |it| it.to == leader),
            2 => self.deliver_novel(6, |it| it.origin.from == leader),
            _ => self.deliver_novel(6, |it| it.message.term() == term),
        }?;
        if self.chance(30) {
            self.catch_up()?;
        }
        Ok(())
    }

    /// Delivers the latest messages that `node` has missed, except those that would depose it.
    pub(super) fn release(&mut self, node: NodeId) -> Verdict {
        let term = self.sim.view(node).term;
        let is_old = |it: &Envelope| it.to == node && it.message.term() <= term;
        let missed = self.places(|it| is_old(it) && !it.is_delivered);
        let confirmations = self
            .places(|it| is_old(it) && matches!(*it.message, Message::ConfirmLeaderResponse(_)));
        let latest = |places: Vec<usize>, count| places.into_iter().rev().take(count);
        for place in latest(confirmations, 12).chain(latest(missed, 4)) {
            self.sim.deliver(place)?;
        }
        self.deliver_novel(4, |it| is_old(it) && it.is_response())
    }

    /// Runs the connected cluster up to an unusual message, and aims a fault at that message.
    pub(super) fn intercept(&mut self) -> Verdict {
        let leader = self.leader_or_any();
        self.surround(leader, usize::MAX);
        let first = self.sim.cluster.sent.len();
        if self.chance_from(Stage::Replication, 60) {
            self.write(leader)?;
        }
        let Some(place) = self.await_unusual(first)? else {
            return Ok(());
        };
        let envelope = &self.sim.cluster.sent[place];
        let (from, to) = (envelope.origin.from, envelope.to);
        if self.chance_from(Stage::Persistence, 25) {
            if self.chance(60) {
                self.arm_crash(to);
                self.sim.deliver(place)?;
                return self.sim.act(to, Action::Start);
            }
            return self.sim.restart(&[from]);
        }
        if from == leader && self.chance(12) {
            return self.sim.repeat(place);
        }
        let follower = if from == leader { to } else { from };
        match self.sim.random.within(0..=9) {
            0 => {
                self.sim.skip(0);
                self.catch_up()
            }
            1 => self.elect(follower),
            _ => self.hold(place, leader, follower),
        }
    }

    /// Returns the place of a message from `first` on, at the moment it is sent.
    fn await_unusual(&mut self, first: usize) -> Verdict<Option<usize>> {
        let leader = self.leader_or_any();
        let mut nodes = self.present();
        nodes.retain(|node| *node != leader);
        // The follower that is furthest behind has the most eventful exchange.
        let follower = nodes.into_iter().min_by_key(|it| self.sim.view(*it).log);
        let end = self.sim.now + self.sim.timeout() / 2;
        for place in first.. {
            let left = end.saturating_sub(self.sim.now);
            if !self
                .sim
                .run_until(left, |it| it.cluster.sent.len() > place)?
            {
                break;
            }
            let envelope = &self.sim.cluster.sent[place];
            if [Some(envelope.to), Some(envelope.origin.from)].contains(&follower) {
                let chance = self.novelty.record(&envelope.message);
                if self.chance(chance) {
                    return Ok(Some(place));
                }
            }
        }
        Ok(None)
    }

    /// Lets a follower hear the leader without being heard, so that the leader underestimates it.
    pub(super) fn mute_follower(&mut self) -> Verdict {
        let leader = self.leader_or_any();
        let follower = self.successor(Some(leader));
        self.surround(leader, usize::MAX);
        self.sim.cut.insert((follower, leader));
        for _ in 0..2 {
            self.commit(leader)?;
            if self.chance(50) {
                self.exchange()?;
            }
            if self.chance_from(Stage::Snapshots, 50) {
                self.sim.act(follower, Action::Compact)?;
            }
        }
        if self.chance(60) {
            self.write(leader)?;
        }
        if self.chance_from(Stage::Snapshots, 50) {
            self.sim.act(leader, Action::Compact)?;
        }
        self.sim.drain()?;
        if self.chance_from(Stage::Persistence, 40) {
            self.sim.restart(&[follower])?;
        }
        self.exchange()?;
        self.catch_up()
    }

    /// Delivers requests of earlier terms to the followers of a re-elected leader. It cannot tell the
    /// refusals from those of its current requests, because they have the current term.
    pub(super) fn provoke_refusals(&mut self) -> Verdict {
        let leader = self.leader_or_any();
        // Even the nodes that are cut off have requests of this term waiting for them.
        self.exchange()?;
        self.elect(leader)?;
        self.commit(leader)?;
        let term = self.sim.view(leader).term;
        for follower in self.present() {
            self.ask(leader, follower)?;
            let old = self.sim.cluster.sent.iter().rposition(|it| {
                (it.origin.from, it.to) == (leader, follower)
                    && it.message.term() < term
                    && !it.is_response()
            });
            self.sim.cut.remove(&(follower, leader));
            old.map_or(Ok(()), |place| self.sim.deliver(place))?;
        }
        self.sim.drain()?;
        self.catch_up()
    }

    /// Delivers, in order, the entries of the same term that the receiver of a held message has missed.
    fn overtake(&mut self, held: usize) -> Verdict {
        let envelope = &self.sim.cluster.sent[held];
        let (to, term) = (envelope.to, envelope.message.term());
        let missed = self.places(|it| it.to == to && !it.is_delivered && matches!(&*it.message, Message::AppendEntries(it) if it.term == term && !it.entries.is_empty()));
        for place in missed.into_iter().filter(|it| *it != held).take(12) {
            self.sim.deliver(place)?;
        }
        self.sim.drain()
    }

    /// Holds back a message between `leader` and `follower` while the cluster moves on.
    fn hold(&mut self, place: usize, leader: NodeId, follower: NodeId) -> Verdict {
        self.sim.skip(0);
        let is_response = self.sim.cluster.sent[place].is_response();
        let stays_away = self.chance(if is_response { 85 } else { 40 });
        self.absent = (stays_away && self.sim.all().len() > 2).then_some(follower);
        if self.chance(35) {
            if self.chance(60) {
                self.replace(leader)?;
                let successor = self.leader_or_any();
                self.surround(successor, usize::MAX);
                self.commit(successor)?;
                self.sim.drain()?;
            }
            if self.chance(80) {
                self.elect(leader)?;
            }
        }
        let leader = self.leader_or_any();
        self.surround(leader, usize::MAX);
        if self.chance(75) {
            self.commit(leader)?;
            self.advance()?;
        }
        if !is_response && self.chance(50) {
            self.overtake(place)?;
        }
        if self.chance_from(Stage::Snapshots, 70) {
            self.compact()?;
        }
        if self.chance_from(Stage::Persistence, 40) {
            self.sim.restart(&[follower])?;
        }
        if self.chance_from(Stage::Replication, 40) {
            // One acknowledgement too many now commits an entry.
            self.surround(leader, self.majority() - 1);
            self.burst(leader)?;
        }
        self.absent = None;
        self.deliver(place)?;
        match self.sim.random.within(0..=4) {
            0 => self.elect(follower),
            1 => self.release(leader),
            _ => self.catch_up(),
        }
    }
}
