//! Messages between the nodes, which can be lost, delayed and duplicated.

use raft_kernel::{Message, NodeId};

use super::{Event, Ledger, Running, Verdict, World};
use crate::core::{Stamp, referred, snapshot_in};
use crate::testing::server::transfer;

impl World {
    pub(super) fn send(&mut self, messages: Vec<Message>) {
        for message in messages {
            let sender = self.running(message.from);
            let stamp = sender.map(|it| it.core.stamp_for(&message));
            let copies = 1 + u64::from(self.loss > 0 && self.random.chance(20));
            for _ in 0..copies {
                let number = self.step;
                let latency = 1 + self.random.below(if self.loss > 0 { 60 } else { 5 });
                self.after(latency, Event::Arrives(number));
                self.under_way.insert(number, (message.clone(), stamp));
            }
        }
    }

    pub(super) fn arrive(&mut self, message: Message, stamp: Option<Stamp>) -> Verdict {
        let (from, to) = (message.from, message.to);
        if let Some(queued) = self.closed.get_mut(&(from, to))
            && snapshot_in(&message).is_none()
        {
            queued.push(message);
            return Ok(());
        }
        let is_cut = self.cut_off.contains(&from) != self.cut_off.contains(&to);
        let is_closed = self.closed.contains_key(&(from, to));
        let is_lost = is_cut || is_closed || self.random.chance(self.loss);
        let life = self.servers.get(&to).map_or(0, |server| server.life);
        if is_lost || !self.lives(to, life) {
            self.tally.lost += 1;
            if snapshot_in(&message).is_some() {
                self.report(from, to, false);
            }
            return Ok(());
        }
        if let Some(snapshot) = snapshot_in(&message) {
            let Some(info) = referred(snapshot) else {
                return Err(format!("node {from} sent a snapshot without a file"));
            };
            let limit = if self.loss > 0 && self.random.chance(400) {
                600
            } else {
                u64::MAX
            };
            let sender = self
                .servers
                .get(&from)
                .and_then(|server| server.running.as_ref());
            let moved = sender
                .map(|sender| transfer(&sender.snapshots, &self.servers[&to].disk, &info, limit));
            let has_arrived = matches!(moved, Some(Ok(true)));
            self.log(|| match &moved {
                Some(Err(why)) => format!("snapshot {} from {from} to {to}: {why}", info.index),
                _ => format!("snapshot {} from {from} to {to}: {has_arrived}", info.index),
            });
            self.report(from, to, has_arrived);
            if !has_arrived {
                return Ok(());
            }
            self.tally.transfers += 1;
        }
        if let Some(stamp) = stamp {
            self.expect_no_fork(from, to, &stamp)?;
            self.expect_same_opening(from, to, &stamp)?;
            let receiver = self.running(to);
            if receiver.is_some_and(|it| it.core.is_undeserved(&message, &stamp)) {
                return Ok(());
            }
        }
        let receiver = self.running(to);
        let ahead = receiver.and_then(|it| it.core.peer_ahead_of_candidate(&message));
        self.tally.withheld += u64::from(ahead.is_some());
        self.with(to, life, |running| {
            // `step` ignores an invalid message. The reason that it returns is not needed here.
            running.core.step(message)?;
            Ok(())
        })
    }

    /// Compares two logs, as real nodes do when they connect. Unlike a real node, `from` never
    /// forgets what `to` has committed, which can only make elections harder.
    pub(super) fn compare_logs(&mut self, from: NodeId, to: NodeId) -> Verdict {
        let Some(question) = self
            .running(from)
            .map(|it| it.core.stamp_with_opening(None))
        else {
            return Ok(());
        };
        self.expect_no_fork(from, to, &question)?;
        self.expect_same_opening(from, to, &question)?;
        let Some(peer) = self.running(to) else {
            return Ok(());
        };
        let reply = peer.core.stamp_in_reply(&question);
        self.expect_no_fork(to, from, &reply)?;
        if let Some(asker) = self.running(from) {
            asker.core.note_commit(to, &reply);
        }
        Ok(())
    }

    /// No simulated node forgets its log, so any contradiction is a false alarm.
    fn expect_no_fork(&mut self, from: NodeId, to: NodeId, stamp: &Stamp) -> Verdict {
        match self.running(to).and_then(|it| it.core.contradiction(stamp)) {
            Some(index) => Err(format!(
                "node {to} finds that the log of node {from} contradicts its own at entry {index}"
            )),
            None => Ok(()),
        }
    }

    fn expect_same_opening(&mut self, from: NodeId, to: NodeId, stamp: &Stamp) -> Verdict {
        match self.running(to).and_then(|it| it.core.other_opening(stamp)) {
            Some(index) => Err(format!(
                "node {to} finds that node {from} has opened a term otherwise, at entry {index}"
            )),
            None => Ok(()),
        }
    }

    fn running(&mut self, id: NodeId) -> Option<&mut Running<Ledger>> {
        self.servers.get_mut(&id)?.running.as_mut()
    }

    pub(super) fn report(&mut self, to: NodeId, about: NodeId, has_arrived: bool) {
        let event = Event::Reported {
            to,
            about,
            has_arrived,
        };
        self.after(5, event);
    }
}
