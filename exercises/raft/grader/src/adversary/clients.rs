//! The moves of clients: writes, bursts, retries, and reads at the worst moments.

use course_api::{ClientId, Millis, NodeId};

use super::Adversary;
use crate::Stage;
use crate::judge::Request;
use crate::message::Message;
use crate::rule::Verdict;
use crate::simulation::{KEYS, Ticks};

impl Adversary<'_, '_> {
    /// Usually a client that has had its answer. Before stage 6, each client sends one command.
    fn idle_client(&mut self) -> Option<ClientId> {
        if self.requests.is_empty() || !self.chance_from(Stage::Clients, 80) {
            return None;
        }
        let known: Vec<_> = self.requests.iter().map(|it| it.client).collect();
        let client = self.sim.random.pick(&known);
        let mut open = self.sim.cluster.judge.clients.open();
        open.all(|it| it.client != client).then_some(client)
    }

    fn send(&mut self, node: NodeId, request: Request) -> Verdict<Request> {
        self.sim.send(node, &request)?;
        self.requests.push(request.clone());
        Ok(request)
    }

    pub(super) fn write(&mut self, node: NodeId) -> Verdict<Request> {
        let client = self.idle_client();
        let request = match self.sim.random.within(0..=9) {
            0 => self.sim.append(client, KEYS[1]),
            1..=3 => self.sim.put(client, KEYS[0]),
            _ => self.sim.append(client, KEYS[0]),
        };
        self.send(node, request)
    }

    fn read(&mut self, node: NodeId) -> Verdict {
        let client = self.idle_client();
        let request = self.sim.get(client, KEYS[0]);
        self.send(node, request).map(drop)
    }

    /// Sends a write, and returns at the moment it is answered, when only `node` knows that it is
    /// committed.
    pub(super) fn commit(&mut self, node: NodeId) -> Verdict {
        if self.sim.stage() == Stage::Elections || !self.leads(node) {
            return Ok(());
        }
        let write = self.write(node)?;
        self.sim
            .run_until(self.sim.timeout() / 2, |it| {
                !it.cluster.judge.clients.is_open(&write)
            })
            .map(drop)
    }

    /// Sends several writes. Bursts grow with the engine's messages, until they fit into none.
    pub(super) fn burst(&mut self, node: NodeId) -> Verdict {
        let most = self.max_burst.min(4 * self.sim.largest_batch() + 4);
        for sent in 1..=self.sim.random.pick(&[1, most / 2, most]) {
            self.write(node)?;
            if sent % 4 == 0 {
                self.sim.drain()?;
            }
        }
        self.sim.drain()
    }

    /// Usually a node that believes that it leads, whether or not it still does.
    fn target(&mut self) -> NodeId {
        let mut nodes = self.present();
        if self.chance(85) {
            nodes.sort_by_key(|node| !self.leads(*node));
        }
        nodes[0]
    }

    pub(super) fn write_somewhere(&mut self) -> Verdict {
        let node = self.target();
        for _ in 0..self.sim.random.pick(&[1, 1, 2, 3]) {
            self.write(node)?;
            if self.chance_from(Stage::Clients, 30) {
                self.read(node)?;
            }
        }
        self.advance()
    }

    /// Repeats requests. A copy of an answered one can still be on its way.
    pub(super) fn retry_somewhere(&mut self) -> Verdict {
        let node = self.target();
        for window in [2, 8, usize::MAX] {
            let recent: Vec<_> = self.requests.iter().rev().take(window).collect();
            if !recent.is_empty() {
                let request = self.sim.random.pick(&recent);
                self.sim.send(node, request)?;
            }
        }
        if let Some(client) = self.idle_client().filter(|_| self.chance(60)) {
            // No copy of an earlier command may make the session forget a later one.
            let read = self.sim.get(Some(client), KEYS[0]);
            let write = self.sim.append(Some(client), KEYS[0]);
            self.surround(node, usize::MAX);
            for request in [&read, &write, &read, &write] {
                self.sim.send(node, request)?;
                self.exchange()?;
            }
        }
        self.advance()
    }

    /// Replaces a leader that has just heard from its followers, and reads from both leaders
    /// before, during and after the change.
    pub(super) fn read_across_election(&mut self) -> Verdict {
        let old = self.leader_or_any();
        if self.chance(35) {
            // The confirmations of one term must count for nothing in the next.
            self.surround(old, usize::MAX);
            (0..3).try_for_each(|_| self.read(old))?;
            self.sim.drain()?;
            if self.chance(50) {
                self.sim.restart(&[old])?;
            }
            self.elect(old)?;
        }
        self.surround(old, usize::MAX);
        self.commit(old)?;
        let first = self.requests.len();
        if self.chance(60) {
            if self.chance(70) {
                self.cut_responses(old);
            }
            for _ in 0..self.sim.random.pick(&[1, 1, 2]) {
                self.read(old)?;
                self.exchange()?;
            }
            if self.chance(50) {
                // The leader stalls, so it neither notices that it is alone nor starts a new round.
                self.sim.paused_until[old] = Millis::MAX;
                self.sim.drain()?;
            }
            self.deliver_novel(4, |it| {
                it.origin.from == old && matches!(*it.message, Message::ConfirmLeader(_))
            })?;
        }
        let earlier = self.requests[first..].to_vec();
        let new = self.successor(Some(old));
        if self.chance(35) {
            self.elect_unnoticed(new, old)?;
        } else {
            self.elect(new)?;
        }
        if self.chance(40) {
            // The new leader can confirm that it leads, but cannot commit.
            self.sim.drop_if = |it| matches!(*it.message, Message::AppendEntriesResponse(_));
            self.read(new)?;
            self.exchange()?;
            self.sim.drop_if = |_| false;
        }
        self.commit(new)?;
        // The old leader keeps the followers that know of no other.
        let mut loyal = self.sim.all();
        loyal.retain(|node| self.sim.view(*node).term <= self.sim.view(old).term);
        self.sim.connect(&[&loyal]);
        self.read(old)?;
        for request in &earlier {
            self.sim.send(old, request)?;
        }
        let other = self.present()[0];
        for node in [old, other] {
            if self.chance(40) {
                self.read(node)?;
            }
        }
        self.sim.drain()?;
        self.release(old)?;
        self.sim.paused_until[old] = 0;
        if self.chance(50) {
            self.read(old)?;
        }
        if self.chance(30) {
            self.surround(old, usize::MAX);
        }
        self.advance()
    }

    /// Has `new` elected by nodes that follow `old` up to the moment of their vote.
    fn elect_unnoticed(&mut self, new: NodeId, old: NodeId) -> Verdict {
        let mut others = self.sim.all();
        others.retain(|node| *node != new);
        self.sim.connect(&[&others]);
        self.sim.ticks = Ticks::Favour(Some(new));
        self.sim.await_campaign(new)?;
        // A read through the log must not put the voters ahead of the candidate.
        self.sim.drop_if =
            |it| matches!(&*it.message, Message::AppendEntries(it) if !it.entries.is_empty());
        if self.chance(50) {
            self.read(old)?;
        }
        self.exchange()?;
        self.sim.drop_if = |_| false;
        let voters = self.voters(new);
        if self.chance(40) {
            self.sim.restart(&voters)?;
        }
        self.collect_votes(new, &voters)
    }
}
