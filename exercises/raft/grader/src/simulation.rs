//! Produces the steps of a run: virtual time, ticks, and a network that a scenario or a seed
//! controls.

use std::cmp::Reverse;
use std::collections::{BTreeSet, BinaryHeap};

use course_api::{ClientId, Millis, NodeId, Operation, TICK};

use crate::Stage;
use crate::cluster::{Action, Cluster, Envelope, Setup, Step};
use crate::judge::{Position, Request, Role, View};
use crate::message::Message;
use crate::nodes::{PerNode, names};
use crate::random::Random;
use crate::rule::Verdict;
use crate::story::Story;

/// The keys that clients use.
pub(crate) const KEYS: [&str; 2] = ["x", "y"];

/// How the network treats the messages on links that are not cut. Chances are in percent.
#[derive(Clone, Copy, Debug)]
pub(crate) struct Network {
    pub(crate) max_delay: Millis,
    pub(crate) loss: u64,
    /// The chance that a message is delayed by up to three election timeouts.
    pub(crate) stragglers: u64,
    pub(crate) duplication: u64,
    /// How many more messages may be duplicated. An engine may answer each copy with a new
    /// request, so unlimited duplication would itself cause a flood.
    pub(crate) duplicates_left: u64,
}

impl Network {
    pub(crate) const HEALTHY: Network = Network {
        max_delay: 5,
        loss: 0,
        stragglers: 0,
        duplication: 0,
        duplicates_left: 0,
    };
}

/// Which nodes get ticks.
#[derive(Clone, Copy, Debug, PartialEq, Eq)]
pub(crate) enum Ticks {
    All,
    /// This node, leaders, and nodes that are busy with a request. The others cannot time out, so
    /// a scenario decides who campaigns without knowing the engine's timeouts.
    Favour(Option<NodeId>),
    Only(NodeId),
}

/// A part of a run in which a connected majority must make progress.
#[derive(Clone, Debug)]
pub(crate) struct Recovery {
    /// How many steps came before it.
    pub(crate) after_steps: usize,
    pub(crate) group: Vec<NodeId>,
    /// Whether the nodes must also compact their logs.
    pub(crate) compacts: bool,
    /// Whether a leader may reach its followers before their timers run, so that it stays.
    pub(crate) keeps_leader: bool,
    /// Whether copies of a deposed leader's requests keep arriving during the election.
    pub(crate) repeats_old_requests: bool,
    pub(crate) time: Millis,
    /// The next ids of a step and of a request.
    pub(crate) next_ids: (u64, u64),
}

pub(crate) struct Simulation<'a> {
    pub(crate) cluster: Cluster<'a>,
    pub(crate) now: Millis,
    pub(crate) random: Random,
    pub(crate) network: Network,
    pub(crate) ticks: Ticks,
    /// Links that lose every message, as `(from, to)`.
    pub(crate) cut: BTreeSet<(NodeId, NodeId)>,
    /// Messages for which this returns true are lost.
    pub(crate) drop_if: fn(&Envelope) -> bool,
    /// Whether the network stands in for the election restriction, which stage 2 does not have.
    pub(crate) restricts_elections: bool,
    /// A node gets no ticks before this time.
    pub(crate) paused_until: PerNode<Millis>,
    /// A node crashes in its next call other than an idle tick, after this many outputs.
    pub(crate) crash_after: PerNode<Option<usize>>,
    /// The latest recovery.
    pub(crate) recovery: Option<Recovery>,
    /// The next ids of a step and of a request.
    pub(crate) next_ids: (u64, u64),
    /// Whether waits for progress give up early. Such a failure is only a suspicion.
    pub(crate) is_hurried: bool,
    busy_until: PerNode<Millis>,
    /// When a node that puts off its answers last got a message or a request.
    deferred_at: Option<Millis>,
    /// The arrival time of each message in flight, and its place in the cluster's list.
    in_flight: BinaryHeap<Reverse<(Millis, usize)>>,
    next_tick: Millis,
}

impl<'a> Simulation<'a> {
    pub(crate) fn new(cluster: Cluster<'a>) -> Self {
        let setup = cluster.setup;
        Simulation {
            cluster,
            now: 0,
            random: Random::new(setup.seed),
            network: Network::HEALTHY,
            ticks: Ticks::All,
            cut: BTreeSet::new(),
            drop_if: |_| false,
            restricts_elections: setup.stage == Stage::Replication,
            paused_until: PerNode::new(setup.size),
            crash_after: PerNode::new(setup.size),
            recovery: None,
            next_ids: (0, 0),
            is_hurried: false,
            deferred_at: None,
            busy_until: PerNode::new(setup.size),
            in_flight: BinaryHeap::new(),
            next_tick: TICK,
        }
    }

    pub(crate) fn start_all(&mut self) -> Verdict {
        self.all()
            .into_iter()
            .try_for_each(|node| self.act(node, Action::Start))
    }

    /// Forgets the run so far, and starts a new cluster with `seed`.
    pub(crate) fn start_over(&mut self, seed: u64) -> Verdict {
        let mut cluster = Cluster::new(Setup {
            seed,
            ..self.cluster.setup
        });
        cluster.story = self.cluster.story.as_ref().map(|_| Story::default());
        *self = Simulation::new(cluster);
        self.start_all()
    }

    pub(crate) fn all(&self) -> Vec<NodeId> {
        (1..=self.cluster.setup.size).collect()
    }

    pub(crate) fn view(&self, node: NodeId) -> &View {
        &self.cluster.judge.nodes[node]
    }

    pub(crate) fn stage(&self) -> Stage {
        self.cluster.setup.stage
    }

    /// The engine's longest election timeout: the unit in which runs are planned.
    pub(crate) fn timeout(&self) -> Millis {
        self.cluster.setup.timeout
    }

    /// The leader with the highest term among `nodes`.
    pub(crate) fn leader_among(&self, nodes: &[NodeId]) -> Option<NodeId> {
        let leaders = nodes
            .iter()
            .copied()
            .filter(|node| self.view(*node).role == Role::Leader);
        leaders.max_by_key(|node| self.view(*node).term)
    }

    /// Makes one step now, and puts the messages that it sends on the network.
    pub(crate) fn act(&mut self, node: NodeId, action: Action) -> Verdict {
        let is_input = !matches!(action, Action::Tick | Action::Crash | Action::Start);
        // An engine that answers late does its work in `tick`.
        let can_crash = if self.view(node).answers_late {
            matches!(action, Action::Tick)
        } else {
            is_input
        };
        let crash_after = self.crash_after[node].take_if(|_| can_crash);
        let first = self.cluster.sent.len();
        self.next_ids.0 += 1;
        self.cluster.step(Step {
            id: self.next_ids.0,
            time: self.now,
            node,
            action,
            crash_after,
        })?;
        if is_input && (self.deferred_at.is_some() || self.cluster.owes_answer) {
            self.deferred_at = Some(self.now);
        }
        for place in first..self.cluster.sent.len() {
            self.transmit(place);
            if self.network.duplicates_left > 0 && self.random.percent(self.network.duplication) {
                self.network.duplicates_left -= 1;
                self.transmit(place);
            }
        }
        Ok(())
    }

    fn transmit(&mut self, place: usize) {
        if self.is_blocked(place) || self.random.percent(self.network.loss) {
            return;
        }
        let longest = if self.random.percent(self.network.stragglers) {
            3 * self.timeout()
        } else {
            self.network.max_delay
        };
        self.in_flight
            .push(Reverse((self.now + self.random.within(1..=longest), place)));
    }

    fn is_blocked(&self, place: usize) -> bool {
        let envelope = &self.cluster.sent[place];
        self.cut.contains(&(envelope.origin.from, envelope.to)) || (self.drop_if)(envelope)
    }

    /// Hands the message at `place` to its receiver now, even across a cut link.
    pub(crate) fn deliver(&mut self, place: usize) -> Verdict {
        let Envelope {
            origin,
            to,
            ref message,
            ..
        } = self.cluster.sent[place];
        if let Message::RequestVote(request) = &**message
            && self.restricts_elections
        {
            let claimed = Position::new(request.last_log_index, request.last_log_term);
            if claimed.max(self.view(origin.from).log) < self.view(to).log {
                return Ok(());
            }
        }
        let is_current =
            message.role() == Some(Role::Leader) && message.term() >= self.view(to).term;
        self.act(to, Action::Deliver(origin))?;
        if is_current || self.cluster.owes_answer {
            self.busy_until[to] = self.now + 3 * TICK;
        }
        Ok(())
    }

    /// Loses all messages in flight, and continues at `time`.
    pub(crate) fn restart_network(&mut self, time: Millis) {
        self.in_flight.clear();
        (self.now, self.next_tick) = (time, (time / TICK + 1) * TICK);
    }

    /// Loses all messages in flight, and lets `time` pass without ticks.
    pub(crate) fn skip(&mut self, time: Millis) {
        self.restart_network(self.now + time);
    }

    /// Whether no message is in flight, and no node is about to answer one.
    pub(crate) fn is_quiet(&self) -> bool {
        self.in_flight.is_empty()
            && self
                .deferred_at
                .is_none_or(|time| time / TICK < self.now / TICK)
    }

    /// Runs until the messages in flight, and those that they cause, have arrived.
    pub(crate) fn drain(&mut self) -> Verdict {
        self.run_until(10 * TICK, Self::is_quiet).map(drop)
    }

    /// The most entries that one message has carried, as far as its receiver's disk shows for a
    /// custom one.
    pub(crate) fn largest_batch(&self) -> usize {
        let sizes = self.cluster.sent.iter().map(|it| match &*it.message {
            Message::AppendEntries(request) => request.entries.len(),
            _ => 0,
        });
        sizes.fold(self.cluster.judge.largest_append, usize::max)
    }

    /// Lets `time` pass.
    pub(crate) fn run(&mut self, time: Millis) -> Verdict {
        self.run_until(time, |_| false).map(drop)
    }

    /// Runs until `is_done`, but at most for `limit`. Returns whether it is done.
    pub(crate) fn run_until(
        &mut self,
        limit: Millis,
        mut is_done: impl FnMut(&Self) -> bool,
    ) -> Verdict<bool> {
        let end = self.now + limit;
        while !is_done(self) {
            let arrival = self.in_flight.peek().map_or(Millis::MAX, |next| next.0.0);
            self.now = arrival.min(self.next_tick).min(end);
            if self.now == self.next_tick {
                self.next_tick += TICK;
                self.tick()?;
            } else if self.now == arrival {
                if let Some(Reverse((_, place))) = self.in_flight.pop()
                    && !self.is_blocked(place)
                {
                    self.deliver(place)?;
                }
            } else {
                return Ok(false);
            }
        }
        Ok(true)
    }

    fn tick(&mut self) -> Verdict {
        for node in 1..=self.cluster.setup.size {
            let is_due = match self.ticks {
                Ticks::All => true,
                Ticks::Only(only) => node == only,
                Ticks::Favour(favourite) => {
                    favourite == Some(node)
                        || self.view(node).role == Role::Leader
                        || self.now <= self.busy_until[node]
                }
            };
            if is_due && self.now >= self.paused_until[node] {
                self.act(node, Action::Tick)?;
            }
        }
        Ok(())
    }

    /// Cuts all links but those within each of the groups.
    pub(crate) fn cut_between(&mut self, groups: &[&[NodeId]]) {
        let all = self.all();
        let links = all
            .iter()
            .flat_map(|from| all.iter().map(move |to| (*from, *to)));
        let is_inside = |(from, to): &(NodeId, NodeId)| {
            groups
                .iter()
                .any(|group| group.contains(from) && group.contains(to))
        };
        self.cut = links.filter(|link| !is_inside(link)).collect();
    }

    /// Does what [`Self::cut_between`] does, and says so in the story.
    pub(crate) fn connect(&mut self, groups: &[&[NodeId]]) {
        self.cut_between(groups);
        if let Some(story) = &mut self.cluster.story {
            let groups = groups.iter().filter(|group| group.len() > 1);
            let groups: Vec<_> = groups.map(|group| names(group.iter().copied())).collect();
            story.now = self.now;
            story.remark(&match &groups[..] {
                [] => "all links are cut".to_owned(),
                groups => format!("connected: {}", groups.join("; ")),
            });
        }
    }

    /// A request that appends a value that no other request has. Without a `client`, it comes
    /// from a new one.
    pub(crate) fn append(&mut self, client: Option<ClientId>, key: &str) -> Request {
        self.request(client, |value| Operation::Append {
            key: key.to_owned(),
            value,
        })
    }

    pub(crate) fn put(&mut self, client: Option<ClientId>, key: &str) -> Request {
        self.request(client, |value| Operation::Put {
            key: key.to_owned(),
            value,
        })
    }

    pub(crate) fn get(&mut self, client: Option<ClientId>, key: &str) -> Request {
        self.request(client, |_| Operation::Get {
            key: key.to_owned(),
        })
    }

    fn request(
        &mut self,
        client: Option<ClientId>,
        operation: impl FnOnce(String) -> Operation,
    ) -> Request {
        let number = self.next_ids.1;
        self.next_ids.1 += 1;
        let letter = ('a'..='z').nth((number % 26) as usize).unwrap_or_default();
        let value = match number / 26 {
            0 => letter.to_string(),
            round => format!("{letter}{round}"),
        };
        // A client is named after its first request, so new clients never collide with old ones.
        Request {
            id: number + 1,
            client: client.unwrap_or(number + 1),
            operation: operation(value),
        }
    }

    pub(crate) fn send(&mut self, node: NodeId, request: &Request) -> Verdict {
        self.act(node, Action::Request(request.clone()))
    }
}
