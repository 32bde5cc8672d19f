//! The environment of the nodes: time, the network, clients and faults.

mod connections;
mod faults;
mod membership;
mod network;

use std::cmp::Reverse;
use std::collections::{BTreeMap, BTreeSet, BinaryHeap};

use raft_kernel::{Message, NodeId, SnapshotOutcome};

use super::history::{Broken, History, Tally};
use super::ledger::Ledger;
use super::random::Random;
use crate::codec;
use crate::core::Stamp;
use crate::replica::Envelope;
use crate::testing::server::{Running, Server, Stopped, Task};

/// Milliseconds of virtual time.
type Time = u64;

/// The length of a node's tick.
const TICK: Time = 100;

/// The length of the phase with faults, and of the recovery phase that follows it.
const TROUBLE: Time = 20_000;
const RECOVERY: Time = 60_000;

/// How long a client waits for an answer, in ticks.
const TIMEOUT: u64 = 30;

/// The maximum number of nodes in a run, including removed ones.
const MAX_NODES: u64 = 9;

/// A scheduled event. Where a node id is followed by a number, that number is the node's `life`:
/// how many times the node has been started. Events from before its latest start are ignored.
#[derive(Clone, Copy, Debug, PartialEq, Eq, PartialOrd, Ord)]
enum Event {
    Tick(NodeId, u64),
    /// The message with this number in [`World::under_way`] arrives.
    Arrives(u64),
    Stored(NodeId, u64),
    Applied(NodeId, u64),
    Maintained(NodeId, u64),
    /// A leader learns whether its snapshot has arrived.
    Reported {
        to: NodeId,
        about: NodeId,
        has_arrived: bool,
    },
    /// A node tries to reopen a connection, after a delay of `pause`.
    Connect {
        from: NodeId,
        to: NodeId,
        pause: Time,
    },
    Client,
    Fault,
    Member,
    Restart(NodeId),
    Healed,
}

pub(super) struct World {
    seed: u64,
    trace: bool,
    random: Random,
    now: Time,
    /// A counter that increases when an event is scheduled, and again when the event occurs. So
    /// each event has a unique step number.
    step: u64,
    queue: BinaryHeap<Reverse<(Time, u64, Event)>>,
    servers: BTreeMap<NodeId, Server<Ledger>>,
    under_way: BTreeMap<u64, (Message, Option<Stamp>)>,
    history: History,
    tally: Tally,
    /// Nodes that are partitioned from the others.
    cut_off: BTreeSet<NodeId>,
    /// The connections that are closed, as pairs of sender and recipient. As on a real node, their
    /// messages wait for the next connection attempt, and are lost only if it fails.
    closed: BTreeMap<(NodeId, NodeId), Vec<Message>>,
    /// The connections that are refused although the recipient runs.
    refusing: BTreeSet<(NodeId, NodeId)>,
    /// Nodes that are down, and whose machines refuse connections.
    killed: BTreeSet<NodeId>,
    /// Nodes whose old join request was delivered again after they had been removed. They must not
    /// become members again.
    removed: BTreeSet<NodeId>,
    /// The number of messages that are lost, per thousand.
    loss: u64,
    /// The maximum duration of a write, or `None` while the disks hang.
    disk: Option<Time>,
    is_healing: bool,
    /// The session and sequence number of each committed command, up to the entry `counted`.
    committed: BTreeSet<(u64, u64)>,
    counted: u64,
}

type Verdict = Result<(), String>;

impl World {
    pub(super) fn new(seed: u64, trace: bool) -> Self {
        Ledger::remove_files();
        let mut world = World {
            seed,
            trace,
            random: Random::new(seed),
            now: 0,
            step: 0,
            queue: BinaryHeap::new(),
            servers: BTreeMap::new(),
            under_way: BTreeMap::new(),
            history: History::default(),
            tally: Tally::default(),
            cut_off: BTreeSet::new(),
            closed: BTreeMap::new(),
            refusing: BTreeSet::new(),
            killed: BTreeSet::new(),
            removed: BTreeSet::new(),
            loss: 0,
            disk: Some(10),
            is_healing: false,
            committed: BTreeSet::new(),
            counted: 0,
        };
        for id in 1..=3 {
            world.servers.insert(id, Server::new(id, None));
        }
        for (after, event) in [
            (0, Event::Client),
            (3000, Event::Fault),
            (500, Event::Member),
        ] {
            world.after(after, event);
        }
        world
    }

    pub(super) fn play(mut self) -> Result<Tally, Broken> {
        let verdict = self.run();
        self.tally.steps = self.step;
        verdict.map(|()| self.tally).map_err(|what| Broken {
            seed: self.seed,
            at: self.now,
            what,
        })
    }

    fn run(&mut self) -> Verdict {
        for id in self.ids() {
            self.start(id)?;
        }
        self.pass(TROUBLE)?;
        self.heal();
        for id in self.ids() {
            if self.servers[&id].running.is_none() {
                self.start(id)?;
            }
        }
        // Wait until all pending requests have been answered or have timed out.
        self.pass(TROUBLE + RECOVERY / 2)?;
        self.check_failover()?;
        let last = self.last_command()?;
        self.pass(TROUBLE + RECOVERY)?;
        self.check_recovery(last)?;
        self.history.judge()
    }

    fn ids(&self) -> Vec<NodeId> {
        self.servers.keys().copied().collect()
    }

    fn log(&self, what: impl FnOnce() -> String) {
        if self.trace {
            println!("{:>6} ms  {}", self.now, what());
        }
    }

    fn after(&mut self, time: Time, event: Event) {
        // Events at the same time occur in the order in which they were scheduled.
        self.step += 1;
        self.queue
            .push(Reverse((self.now + time, self.step, event)));
    }

    fn pass(&mut self, until: Time) -> Verdict {
        while let Some(Reverse((time, ..))) = self.queue.peek()
            && *time <= until
            && let Some(Reverse((time, _, event))) = self.queue.pop()
        {
            self.now = time;
            self.step += 1;
            self.handle(event)?;
        }
        self.now = until;
        Ok(())
    }

    fn handle(&mut self, event: Event) -> Verdict {
        match event {
            Event::Tick(id, life) => {
                if self.lives(id, life) {
                    self.after(TICK, Event::Tick(id, life));
                }
                self.with(id, life, |running| Ok(running.core.tick()?))
            }
            Event::Arrives(number) => match self.under_way.remove(&number) {
                Some((message, stamp)) => self.arrive(message, stamp),
                None => Ok(()),
            },
            Event::Stored(id, life) => {
                let mut messages = Vec::new();
                self.with(id, life, |running| {
                    messages = running.end_storing()?;
                    Ok(())
                })?;
                self.send(messages);
                Ok(())
            }
            Event::Applied(id, life) => {
                let mut reads = Vec::new();
                // Each read sees the commands that are applied at this point.
                let mut seen = 0;
                let mut has_saved = false;
                self.with(id, life, |running| {
                    running.is_applying = false;
                    // Whenever a state machine saves its state, `apply_next` adds an item to
                    // `running.unneeded`. So if that list grows, the state was saved.
                    let unneeded = running.unneeded.len();
                    reads = running.apply_next()?;
                    has_saved = running.unneeded.len() > unneeded;
                    seen = running.applying.machine().commands().len() as u64;
                    Ok(())
                })?;
                self.tally.saves += u64::from(has_saved);
                for read in reads {
                    self.tally.reads += 1;
                    self.history.end(read, &Ok(seen), self.step);
                }
                self.compare(id)
            }
            Event::Maintained(id, life) => {
                let mut has_written = false;
                self.with(id, life, |running| {
                    has_written = running.maintain()?;
                    Ok(())
                })?;
                self.tally.snapshots += u64::from(has_written);
                Ok(())
            }
            Event::Reported {
                to,
                about,
                has_arrived,
            } => {
                let outcome = if has_arrived {
                    SnapshotOutcome::Arrived
                } else {
                    SnapshotOutcome::Failed
                };
                let life = self.servers[&to].life;
                self.with(to, life, |running| {
                    running.core.report_snapshot(about, outcome);
                    Ok(())
                })
            }
            Event::Connect { from, to, pause } => self.connect(from, to, pause),
            Event::Client => self.send_request(),
            Event::Fault => {
                self.inject_fault();
                Ok(())
            }
            Event::Member => self.change_members(),
            Event::Restart(id) => self.start(id),
            Event::Healed => {
                self.end_faults();
                Ok(())
            }
        }
    }

    fn lives(&self, id: NodeId, life: u64) -> bool {
        let server = self.servers.get(&id);
        server.is_some_and(|server| server.life == life && server.running.is_some())
    }

    /// Applies an event to a node, and then does the resulting work.
    fn with(
        &mut self,
        id: NodeId,
        life: u64,
        what: impl FnOnce(&mut Running<Ledger>) -> Result<(), Stopped>,
    ) -> Verdict {
        if !self.lives(id, life) {
            return Ok(());
        }
        let Some(running) = self
            .servers
            .get_mut(&id)
            .and_then(|server| server.running.as_mut())
        else {
            return Ok(());
        };
        let done = what(running);
        let done = done.and_then(|()| self.work(id));
        match done {
            Ok(()) => Ok(()),
            // The simulation made the disk fail, as part of a crash.
            Err(Stopped::Disk(error)) if error.to_string().contains("the simulated disk fails") => {
                Ok(())
            }
            Err(Stopped::Disk(error)) => Err(format!("node {id} stopped: {error}")),
            Err(Stopped::Engine(error)) => Err(format!("node {id} stopped: {error}")),
        }
    }

    /// Does all of the node's pending work.
    fn work(&mut self, id: NodeId) -> Result<(), Stopped> {
        let (now, step) = (self.now, self.step);
        let mut messages = Vec::new();
        let mut plans = Vec::new();
        let Some(server) = self.servers.get_mut(&id) else {
            return Ok(());
        };
        let life = server.life;
        let Some(running) = server.running.as_mut() else {
            return Ok(());
        };
        while let Some(work) = running.core.work()? {
            messages.extend(work.messages);
            running.to_store.extend(work.store);
            running.commit = work.commit;
            running.sync_commit |= work.sync_commit;
            for entry in work.apply.iter().flat_map(|apply| &apply.work.entries) {
                if entry.index <= self.counted {
                    continue;
                }
                self.counted = entry.index;
                let envelope = entry.command().and_then(Envelope::decode);
                if let Some(Envelope::Command {
                    session, sequence, ..
                }) = envelope
                {
                    let is_new = self.committed.insert((session, sequence));
                    self.tally.repeated += u64::from(!is_new);
                }
            }
            running.to_apply.extend(work.apply.map(Task::Apply));
            running
                .to_apply
                .extend(work.reads.into_iter().map(Task::Read));
            for (operation, result) in work.answers {
                match &result {
                    Ok(_) => self.tally.acknowledged += 1,
                    Err(crate::Error::Unknown(_)) => self.tally.unknown += 1,
                    Err(crate::Error::NotDone(_)) => {}
                }
                if self.trace {
                    println!("{now:>6} ms  command {operation}: {result:?}");
                }
                self.history.end(operation, &result, step);
            }
            for (operation, error) in work.failed_reads {
                self.history.end(operation, &Err(error), step);
            }
        }
        // A real node saves its terms with a delay, so a crash can lose some.
        if let Some(terms) = running.core.changed_terms()
            && !step.is_multiple_of(4)
        {
            server.terms = terms;
        }
        running.take_snapshot_work();
        if let Some(longest) = self.disk
            && running.begin_storing()
        {
            plans.push((1 + self.random.below(longest), Event::Stored(id, life)));
        }
        if !running.to_apply.is_empty() && !running.is_applying {
            running.is_applying = true;
            plans.push((self.random.below(3), Event::Applied(id, life)));
        }
        if running.needs_maintenance() {
            plans.push((self.random.below(200), Event::Maintained(id, life)));
        }
        for (after, event) in plans {
            self.after(after, event);
        }
        self.send(messages);
        Ok(())
    }

    fn start(&mut self, id: NodeId) -> Verdict {
        let (seed, kind) = (self.random.draw(), self.seed % 4);
        let Some(server) = self.servers.get_mut(&id) else {
            return Ok(());
        };
        if server.running.is_some() {
            return Ok(());
        }
        // In some runs, the state machines keep their own state: on all nodes, on alternate nodes,
        // or on each node once it has restarted.
        let keeps_state =
            kind == 1 || kind == 2 && id.is_multiple_of(2) || kind == 3 && server.life > 0;
        server.directory = keeps_state.then(|| id.to_string().into());
        match server.start(seed) {
            Ok(()) => {}
            Err(Stopped::Disk(error)) => return Err(format!("node {id} cannot start: {error}")),
            Err(Stopped::Engine(error)) => return Err(format!("node {id} cannot start: {error}")),
        }
        let life = server.life;
        self.killed.remove(&id);
        self.log(|| format!("node {id} starts"));
        for other in self.ids().into_iter().filter(|other| *other != id) {
            self.compare_logs(id, other)?;
            self.compare_logs(other, id)?;
        }
        let first = self.random.below(TICK);
        self.after(first, Event::Tick(id, life));
        self.with(id, life, |running| {
            let conf_state = running.conf_state();
            Ok(running.core.lead_if_alone(&conf_state)?)
        })
    }

    /// A client sends a request to a random node.
    fn send_request(&mut self) -> Verdict {
        if !self.is_healing {
            let pause = self.random.below(60);
            self.after(pause, Event::Client);
        }
        let ids = self.ids();
        let Some(id) = self.random.pick(&ids).copied() else {
            return Ok(());
        };
        let is_read = self.random.chance(300);
        self.invoke(id, is_read).map(|_| ())
    }

    fn invoke(&mut self, id: NodeId, is_read: bool) -> Result<u64, String> {
        let life = self.servers[&id].life;
        if !self.lives(id, life) {
            return Ok(u64::MAX);
        }
        let operation = self.history.begin(is_read, self.step);
        let mut command = Vec::new();
        codec::encode_into(&operation, &mut command).map_err(|_| "cannot encode the command")?;
        self.with(id, life, |running| {
            if is_read {
                running.core.read(operation, TIMEOUT);
            } else {
                running.core.propose(command.into(), operation, TIMEOUT);
            }
            Ok(())
        })?;
        Ok(operation)
    }

    /// Checks that a node has applied the same commands as the others.
    fn compare(&mut self, id: NodeId) -> Verdict {
        let running = self
            .servers
            .get_mut(&id)
            .and_then(|server| server.running.as_mut());
        let Some(running) = running else {
            return Ok(());
        };
        let commands = running.applying.machine().commands();
        self.history.applied(id, commands, running.compared)?;
        running.compared = commands.len();
        Ok(())
    }

    /// Proposes a command after all faults were repaired. This command must succeed.
    fn last_command(&mut self) -> Result<(NodeId, u64), String> {
        let (leader, _) = self
            .leader()
            .ok_or("there is no leader after all faults were repaired")?;
        Ok((leader, self.invoke(leader, false)?))
    }

    fn check_recovery(&self, (asked, last): (NodeId, u64)) -> Verdict {
        if !self.history.is_acknowledged(last) {
            return Err(format!(
                "node {asked} has not answered command {last} after all faults were repaired"
            ));
        }
        let (_, conf_state) = self.leader().ok_or("there is no leader at the end")?;
        if let Some(id) = self.removed.iter().find(|id| conf_state.contains(**id)) {
            return Err(format!("node {id} was removed, and is a member again"));
        }
        for id in conf_state.voters {
            let running = self
                .servers
                .get(&id)
                .and_then(|server| server.running.as_ref());
            let applied = running.map_or(0, |running| running.applying.machine().commands().len());
            if applied != self.history.len() {
                return Err(format!(
                    "node {id} has applied {applied} commands at the end, but others {}",
                    self.history.len()
                ));
            }
        }
        Ok(())
    }
}
