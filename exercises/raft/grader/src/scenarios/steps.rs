//! The steps with which scenarios steer a cluster.

use course_api::{NodeId, TICK};

use crate::cluster::{Action, Envelope};
use crate::judge::{Request, Role};
use crate::rule::Verdict;
use crate::simulation::{Simulation, Ticks};

impl Simulation<'_> {
    /// Connects only `group`, and lets only `node` time out. Returns at the moment it is elected.
    pub(super) fn elect(&mut self, node: NodeId, group: &[NodeId]) -> Verdict {
        self.connect(&[group]);
        let before = group
            .iter()
            .map(|it| self.view(*it).term)
            .max()
            .unwrap_or(0);
        let has_won = |it: &Self| it.view(node).role == Role::Leader && it.view(node).term > before;
        for _ in 0..6 {
            // The heartbeats of another leader would keep the node from timing out.
            let has_rival = self.leader_among(group).is_some_and(|it| it != node);
            self.ticks = if has_rival {
                Ticks::Only(node)
            } else {
                Ticks::Favour(Some(node))
            };
            self.await_campaign(node)?;
            self.ticks = Ticks::Favour(Some(node));
            if self.run_until(self.timeout() / 3, has_won)? {
                break;
            }
            self.expire_timers(node, group)?;
            self.cut_between(&[group]);
        }
        self.ticks = Ticks::Favour(None);
        Ok(())
    }

    /// Makes `node` time out while nobody else does. Its requests reach nobody.
    pub(crate) fn time_out(&mut self, node: NodeId) -> Verdict {
        self.cut_between(&[]);
        self.skip(self.timeout());
        self.ticks = Ticks::Only(node);
        self.await_campaign(node)
    }

    /// Times out the `voters` that have not answered `candidate`. An engine may ignore candidates until
    /// its own timer has run out.
    pub(crate) fn expire_timers(&mut self, candidate: NodeId, voters: &[NodeId]) -> Verdict {
        for voter in voters {
            if self.view(*voter).term < self.view(candidate).term {
                self.time_out(*voter)?;
            }
        }
        Ok(())
    }

    /// Lets a node hear nothing but copies of the message at `place` for a whole election timeout.
    pub(crate) fn repeat(&mut self, place: usize) -> Verdict {
        self.connect(&[]);
        self.ticks = Ticks::Only(self.cluster.sent[place].to);
        for _ in 0..=self.timeout() / (2 * TICK) {
            self.deliver(place)?;
            self.run(2 * TICK)?;
        }
        self.ticks = Ticks::Favour(None);
        Ok(())
    }

    /// Elects `node`, and gives it time to reach its followers.
    pub(super) fn lead(&mut self, node: NodeId, group: &[NodeId]) -> Verdict {
        self.elect(node, group)?;
        self.settle()
    }

    pub(super) fn settle(&mut self) -> Verdict {
        self.run(self.timeout())
    }

    /// Lets only `node` time out, and returns at the moment it asks for votes.
    pub(super) fn campaign(&mut self, node: NodeId) -> Verdict {
        self.ticks = Ticks::Favour(Some(node));
        self.await_campaign(node)
    }

    /// Returns at the moment `node` asks for votes in a new term. After that, nobody times out.
    ///
    /// An engine with pre-vote is helped through it, so that it meets the same situations as others.
    pub(crate) fn await_campaign(&mut self, node: NodeId) -> Verdict {
        let ticks = self.ticks;
        let first = self.await_timeout(node)?;
        if !self.pass_pre_vote(node, first)? {
            // A node that has heard from a leader may refuse a pre-vote until it times out itself.
            let cut = std::mem::take(&mut self.cut);
            self.cut_between(&[]);
            for peer in self.all() {
                if self.view(peer).role == Role::Follower {
                    self.ticks = Ticks::Only(peer);
                    self.await_timeout(peer)?;
                }
            }
            (self.cut, self.ticks) = (cut, ticks);
            let first = self.await_timeout(node)?;
            self.pass_pre_vote(node, first)?;
        }
        self.ticks = Ticks::Favour(None);
        Ok(())
    }

    /// Waits until `node` asks for votes in a new term, or for pre-votes. Returns the place of the
    /// first message that can be among those requests.
    fn await_timeout(&mut self, node: NodeId) -> Verdict<usize> {
        let (before, began) = (self.view(node).term, self.now);
        self.run_until(3 * self.timeout(), |it| match it.view(node) {
            view if view.role == Role::PreCandidate => view.campaigned > Some(began),
            view => view.term > before && view.role != Role::Follower,
        })?;
        Ok(self.cluster.sent.partition_point(|it| it.time < self.now))
    }

    /// Delivers the custom messages of a pre-candidate from the place `first` on, and the answers,
    /// even across cut links. Returns false if that is not enough for it to become a candidate.
    fn pass_pre_vote(&mut self, node: NodeId, first: usize) -> Verdict<bool> {
        if self.view(node).role != Role::PreCandidate {
            return Ok(true);
        }
        let mut place = first;
        while self.view(node).role == Role::PreCandidate
            && let Some(envelope) = self.cluster.sent.get(place)
        {
            if envelope.message.is_custom()
                && envelope.message.role() != Some(Role::Leader)
                && [envelope.origin.from, envelope.to].contains(&node)
            {
                self.deliver(place)?;
            }
            place += 1;
        }
        Ok(self.view(node).role >= Role::Candidate)
    }

    /// Sends `count` writes of new clients to `node`, and gives them time to spread.
    pub(super) fn write(&mut self, node: NodeId, count: usize) -> Verdict {
        for _ in 0..count {
            let write = self.append(None, "x");
            self.send(node, &write)?;
        }
        self.settle()
    }

    /// Sends a request, and returns at the moment it is answered.
    pub(super) fn call(&mut self, node: NodeId, request: &Request) -> Verdict {
        self.send(node, request)?;
        self.run_until(2 * self.timeout(), |it| {
            !it.cluster.judge.clients.is_open(request)
        })
        .map(drop)
    }

    pub(super) fn read(&mut self, node: NodeId) -> Verdict {
        let read = self.get(None, "x");
        self.call(node, &read)
    }

    /// Delivers now the chosen messages of the whole run, whether they were lost or have arrived.
    /// At most the first 200 are delivered, so that their answers are not a flood.
    pub(super) fn replay(&mut self, is_chosen: impl Fn(&Envelope) -> bool) -> Verdict {
        let places =
            (0..self.cluster.sent.len()).filter(|place| is_chosen(&self.cluster.sent[*place]));
        for place in places.take(200).collect::<Vec<_>>() {
            self.deliver(place)?;
            self.run(1)?;
        }
        Ok(())
    }

    pub(crate) fn restart(&mut self, nodes: &[NodeId]) -> Verdict {
        nodes
            .iter()
            .try_for_each(|node| self.act(*node, Action::Crash))?;
        nodes
            .iter()
            .try_for_each(|node| self.act(*node, Action::Start))
    }

    pub(crate) fn compact(&mut self, nodes: &[NodeId]) -> Verdict {
        nodes
            .iter()
            .try_for_each(|node| self.act(*node, Action::Compact))
    }

    /// Sends `count` writes to `node`, a few at a time, so that they cause no flood.
    pub(super) fn fill(&mut self, node: NodeId, count: usize) -> Verdict {
        for sent in 1..=count {
            let write = self.put(None, "y");
            self.send(node, &write)?;
            if sent % 4 == 0 {
                self.drain()?;
            }
        }
        self.run(self.timeout() / 2)
    }

    /// Finds a number of entries that do not fit into one of the engine's messages, and starts over.
    /// If even 300 fit, the engine is taken to have no limit, and a short log is as good as any.
    pub(super) fn measure_long_log(&mut self) -> Verdict<usize> {
        for count in [20, 80, 300] {
            self.lead(1, &[1, 2])?;
            self.fill(1, count)?;
            self.connect(&[&[1, 2, 3]]);
            self.run_until(20 * self.timeout(), |it| {
                it.view(3).log.index > count as u64 / 2
            })?;
            let batch = self.largest_batch();
            self.start_over(0)?;
            if batch + 4 < count {
                return Ok(batch + batch / 4 + 4);
            }
        }
        Ok(20)
    }

    /// Lets only `node` send requests, for long enough that it must act on the responses.
    pub(super) fn hear_only_responses(&mut self, node: NodeId) -> Verdict {
        self.connect(&[&self.all()]);
        self.ticks = Ticks::Only(node);
        self.run(3 * self.timeout().max(300))?;
        self.ticks = Ticks::Favour(None);
        Ok(())
    }

    /// Leaves n1 with `stale` entries that nobody else has, and n2 as the leader of n3, with
    /// `fresh` committed entries in their place.
    pub(super) fn diverge(&mut self, stale: usize, fresh: usize) -> Verdict {
        self.lead(1, &[1, 2, 3])?;
        self.write(1, 1)?;
        self.connect(&[]);
        self.write(1, stale)?;
        self.lead(2, &[2, 3])?;
        self.write(2, fresh)
    }
}
