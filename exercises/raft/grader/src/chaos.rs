//! A random run in which all timers run freely, so that the engine decides who campaigns.
//!
//! Each seed draws its own mix of faults, because a bug that needs a rare combination hides when
//! every fault is always present. Faults are aimed at the moments that matter: a leader that has
//! only just been elected, and a node that has only just voted.

use std::collections::BTreeMap;

use course_api::{ClientId, Millis, NodeId, Term};

use crate::Stage;
use crate::cluster::Action;
use crate::judge::{Request, Role};
use crate::message::Message;
use crate::random::{Random, mix};
use crate::rule::Verdict;
use crate::simulation::{KEYS, Network, Simulation};

/// The faults last for this many election timeouts, in rounds of a tenth of one.
const DURATION: u64 = 10;
const ROUNDS_PER_TIMEOUT: u64 = 10;
const MAX_REQUESTS: usize = 60;
/// The number of clients in stage 6. Before it, each command has a client of its own.
const CLIENTS: usize = 4;

/// The number of nodes in the run of a seed. Even sizes expose a wrong majority.
pub(crate) fn size(seed: u64) -> u64 {
    Random::new(mix(seed, 1)).pick(&[2, 3, 3, 3, 3, 3, 4, 5, 5, 5])
}

/// The chances of events in each round, in percent, and what the run has done so far.
struct Chaos {
    partition: u64,
    crash: u64,
    compaction: u64,
    request: u64,
    old_message: u64,
    /// The chance that a new leader is cut off soon, and that a voter restarts at once.
    ambush: u64,
    requests: Vec<Request>,
    /// The ids of the clients of stage 6.
    clients: Vec<ClientId>,
    latest_leadership: Term,
}

pub(crate) fn run(simulation: &mut Simulation<'_>) -> Verdict {
    let (stage, timeout) = (simulation.stage(), simulation.timeout());
    let random = &mut simulation.random;
    let mut from = |first: Stage, chances: &[u64]| {
        if stage >= first {
            random.pick(chances)
        } else {
            0
        }
    };
    let mut chaos = Chaos {
        partition: from(Stage::Elections, &[2, 5, 10, 20]),
        crash: from(Stage::Persistence, &[0, 3, 8, 20]),
        compaction: from(Stage::Snapshots, &[0, 5, 15, 40]),
        request: from(Stage::Replication, &[5, 15, 30, 60]),
        old_message: from(Stage::Elections, &[0, 10, 40]),
        ambush: from(Stage::Elections, &[0, 30, 70]),
        requests: Vec::new(),
        clients: Vec::new(),
        latest_leadership: 0,
    };
    simulation.network = Network {
        max_delay: random.pick(&[2, 5, timeout / 10, timeout / 4]),
        loss: random.pick(&[0, 0, 5, 20]),
        stragglers: random.pick(&[0, 2, 10]),
        duplication: random.pick(&[0, 3, 15]),
        duplicates_left: 30,
    };
    for _ in 0..DURATION * ROUNDS_PER_TIMEOUT {
        chaos.round(simulation)?;
        chaos.wait(simulation, timeout / ROUNDS_PER_TIMEOUT)?;
    }
    let mut group = simulation.all();
    if group.len() > 2 && simulation.random.percent(25) {
        let absent = simulation.random.pick(&group);
        group.retain(|node| *node != absent);
    }
    simulation.finish(&group)
}

impl Chaos {
    fn round(&mut self, simulation: &mut Simulation<'_>) -> Verdict {
        let all = simulation.all();
        let node = simulation.random.pick(&all);
        if simulation.random.percent(self.partition) {
            disturb_network(simulation, node);
        }
        if simulation.random.percent(self.crash) {
            match simulation.random.within(0..=9) {
                0 => all
                    .iter()
                    .try_for_each(|node| simulation.act(*node, Action::Crash))?,
                1..=4 => simulation.act(node, Action::Crash)?,
                _ => simulation.crash_after[node] = Some(simulation.random.pick(&[0, 1, 1, 2, 3])),
            }
        }
        for node in all {
            if !simulation.cluster.is_up(node) && simulation.random.percent(30) {
                simulation.act(node, Action::Start)?;
            }
        }
        if simulation.random.percent(self.compaction) {
            simulation.act(node, Action::Compact)?;
        }
        if simulation.random.percent(self.old_message) {
            deliver_old(simulation, node)?;
        }
        if simulation.random.percent(self.request) {
            for _ in 0..simulation.random.pick(&[1, 1, 1, 3]) {
                let target = target(simulation);
                self.send_request(simulation, target)?;
            }
        }
        Ok(())
    }

    /// Lets time pass, and sets ambushes.
    fn wait(&mut self, simulation: &mut Simulation<'_>, time: Millis) -> Verdict {
        let (end, all) = (simulation.now + time, simulation.all());
        loop {
            let (latest, sent) = (self.latest_leadership, simulation.cluster.sent.len());
            let new_leader = |it: &Simulation<'_>| {
                it.leader_among(&all)
                    .filter(|node| it.view(*node).term > latest)
            };
            let voter = |it: &Simulation<'_>| {
                let last = it.cluster.sent[sent..].last()?;
                matches!(&*last.message, Message::RequestVoteResponse(it) if it.vote_granted)
                    .then_some(last.origin.from)
            };
            if !simulation.run_until(end.saturating_sub(simulation.now), |it| {
                new_leader(it).or(voter(it)).is_some()
            })? {
                return Ok(());
            }
            let is_ambushed = simulation.random.percent(self.ambush);
            if let Some(leader) = new_leader(simulation) {
                self.latest_leadership = simulation.view(leader).term;
                if is_ambushed {
                    self.ambush(simulation, leader)?;
                }
            } else if let Some(voter) = voter(simulation).filter(|_| is_ambushed && self.crash > 0)
            {
                simulation.act(voter, Action::Crash)?;
                simulation.act(voter, Action::Start)?;
            }
        }
    }

    /// Gives a new leader a moment, and then leaves it with at most one follower.
    fn ambush(&mut self, simulation: &mut Simulation<'_>, leader: NodeId) -> Verdict {
        let moment = simulation.random.pick(&[0, 0, 1, 3, 6]) * simulation.network.max_delay;
        simulation.run(moment)?;
        let all = simulation.all();
        let companion = simulation.random.pick(&all);
        let (few, rest): (Vec<_>, Vec<_>) = all
            .iter()
            .partition(|node| **node == leader || **node == companion && all.len() > 3);
        simulation.connect(&[&few, &rest]);
        if self.request > 0 && simulation.random.percent(70) {
            self.send_request(simulation, leader)?;
        }
        Ok(())
    }

    fn send_request(&mut self, simulation: &mut Simulation<'_>, node: NodeId) -> Verdict {
        let has_retries = simulation.stage() >= Stage::Clients;
        let mut client = None;
        if has_retries && self.clients.len() == CLIENTS {
            let chosen = simulation.random.pick(&self.clients);
            let own: Vec<_> = self
                .requests
                .iter()
                .filter(|it| it.client == chosen)
                .collect();
            let open = own
                .iter()
                .find(|it| simulation.cluster.judge.clients.is_open(it));
            // A copy of an answered request can still be on its way.
            let late_copy = simulation
                .random
                .percent(15)
                .then(|| simulation.random.pick(&own));
            if let Some(request) = late_copy.or(open.copied()) {
                return simulation.send(node, request);
            }
            client = Some(chosen);
        }
        if self.requests.len() == MAX_REQUESTS || !simulation.cluster.is_up(node) {
            return Ok(());
        }
        let key = simulation.random.pick(&[KEYS[0], KEYS[0], KEYS[1]]);
        let request = match simulation.random.within(0..=9) {
            0..=3 if has_retries => simulation.get(client, key),
            4 | 5 => simulation.put(client, key),
            _ => simulation.append(client, key),
        };
        if has_retries && client.is_none() {
            self.clients.push(request.client);
        }
        simulation.send(node, &request)?;
        self.requests.push(request);
        Ok(())
    }
}

/// Delivers an old message to `node`, for the first time or again.
fn deliver_old(simulation: &mut Simulation<'_>, node: NodeId) -> Verdict {
    let (sent, random) = (&simulation.cluster.sent, &mut simulation.random);
    let recent = sent.len().saturating_sub(random.pick(&[20, 100, 400]))..sent.len();
    // The kind is chosen first, so that heartbeats do not crowd out snapshots and votes.
    let mut kinds = BTreeMap::<_, Vec<_>>::new();
    for place in recent.filter(|place| sent[*place].to == node) {
        let has_entries =
            matches!(&*sent[place].message, Message::AppendEntries(it) if !it.entries.is_empty());
        kinds
            .entry((sent[place].message.name(), has_entries))
            .or_default()
            .push(place);
    }
    let kinds: Vec<_> = kinds.values().collect();
    if kinds.is_empty() {
        return Ok(());
    }
    let places = random.pick(&kinds);
    let place = random.pick(places);
    simulation.deliver(place)
}

/// Usually a node that believes that it leads, whether or not it still does.
fn target(simulation: &mut Simulation<'_>) -> NodeId {
    let all = simulation.all();
    let is_leader = |node: &NodeId| simulation.view(*node).role == Role::Leader;
    let leaders: Vec<_> = all.iter().copied().filter(is_leader).collect();
    let is_lost = leaders.is_empty() || simulation.random.percent(10);
    simulation
        .random
        .pick(if is_lost { &all } else { &leaders })
}

fn disturb_network(simulation: &mut Simulation<'_>, node: NodeId) {
    let all = simulation.all();
    let leader = simulation.leader_among(&all).unwrap_or(node);
    let without = |absent: NodeId| {
        all.iter()
            .copied()
            .filter(|it| *it != absent)
            .collect::<Vec<_>>()
    };
    match simulation.random.within(0..=9) {
        0..=2 => simulation.connect(&[&all]),
        3 | 4 => simulation.connect(&[&without(leader)]),
        5 => simulation.connect(&[&without(node)]),
        6 => {
            let (one, other): (Vec<_>, Vec<_>) =
                all.iter().partition(|_| simulation.random.percent(50));
            simulation.connect(&[&one, &other]);
        }
        // Two groups that overlap in one node.
        7 => simulation.connect(&[&without(leader), &[leader, node]]),
        8 => simulation
            .cut
            .extend(all.iter().map(|from| (*from, leader))),
        _ => {
            simulation.paused_until[leader] =
                simulation.now + simulation.random.within(1..=3 * simulation.timeout());
        }
    }
}
