//! A cluster that does only what a test tells it, one step at a time.
//!
//! It runs the code of real nodes on simulated disks, without threads and clocks. So a test can
//! stop a node between any two steps, and the same calls produce the same run on every machine.

#[macro_use]
mod host;
mod states;
mod upgrades;

use std::collections::{BTreeMap, BTreeSet, VecDeque};
use std::fmt;
use std::path::Path;
use std::time::{Duration, SystemTime};

use raft_kernel::{
    Change, ConfChange, Entry, Index, Message, NodeId, Role, SnapshotOutcome, Status, Storage as _,
};

use super::server::{Server, Stopped, Task, transfer};
use crate::codec;
use crate::context::from_micros;
use crate::core::{ELECTION_TICKS, Error, Reason, referred, snapshot_in};
use crate::machine::{Machine, encoding};
use crate::replica::Envelope;
use crate::testing::{Fate, SimulatedDirectory};
use host::{Answers, Host, Surroundings};
use states::States;

/// How long a command waits for its outcome, in ticks.
const TIMEOUT: u64 = 100;

/// What all clocks show at first: the start of the year 2000, in seconds since the Unix epoch.
const START: u64 = 946_684_800;

/// A cluster in which nothing happens by itself.
///
/// Each call that advances the cluster is one step, except that [`settle`](SteppedCluster::settle)
/// and [`elect`](SteppedCluster::elect) may take several. When a node receives an input, it writes
/// to storage and sends its messages in the same step. Applying committed entries is a separate
/// step, [`apply`](SteppedCluster::apply), because a real node may apply them later, on another
/// thread.
///
/// ```
/// # use serde::{Deserialize, Serialize};
/// # #[derive(Default, Serialize, Deserialize)]
/// # struct Counter(i64);
/// # impl raft_node::StateMachine for Counter {
/// #     type Command = i64;
/// #     type Output = i64;
/// #     fn apply(&mut self, add: i64) -> i64 { self.0 += add; self.0 }
/// # }
/// use raft_node::testing::SteppedCluster;
///
/// let mut cluster = SteppedCluster::<Counter>::new(3)?;
/// let request = cluster.propose(2, &5)?;
/// cluster.settle()?;
/// assert_eq!(cluster.answer(request), Some(&Ok(5)));
/// # Ok::<(), raft_node::testing::NodeFailed>(())
/// ```
///
/// The states of a [`StateMachine`](crate::StateMachine) are compared after every entry while they
/// are small, and less often as they grow. The step that finds a [divergence](crate::divergence)
/// fails, and names the entries since the last comparison.
///
/// **Set [`IS_ORDERED`](crate::StateMachine::IS_ORDERED) if your state has no `HashSet`.** Without
/// it, lists that differ only in their order count as equal, so the classic mistake
/// `queue = map.keys().collect()` on a `HashMap` shows only once something is taken from the queue.
///
/// To test a rolling upgrade, name a second program, `New`. All nodes start with `M`, and
/// [`upgrade`](SteppedCluster::upgrade) switches one of them.
pub struct SteppedCluster<M: Machine, New: Machine = M> {
    nodes: BTreeMap<NodeId, Host<M, New>>,
    clocks: BTreeMap<NodeId, SystemTime>,
    under_way: VecDeque<(u64, Message)>,
    /// The nodes whose syncs end only when the test says so.
    held_disks: BTreeSet<NodeId>,
    step: u64,
    requests: u64,
    answers: Answers<M>,
    /// The answers of nodes that run the second program.
    new_answers: Answers<New>,
    /// Present while states are compared.
    states: Option<States>,
}

/// A message that was delivered or lost.
#[derive(Clone, Debug)]
pub struct Delivery {
    /// The message.
    pub message: Message,
    /// The step in which it was sent.
    pub sent: u64,
    /// Whether the destination received the message. If the destination is down, the message is
    /// lost.
    pub was_received: bool,
}

/// A node could not carry out a step.
#[derive(Clone, Debug, PartialEq, Eq)]
pub struct NodeFailed {
    /// The node.
    pub node: NodeId,
    /// The reason.
    pub why: String,
}

impl fmt::Display for NodeFailed {
    fn fmt(&self, f: &mut fmt::Formatter<'_>) -> fmt::Result {
        write!(f, "node {}: {}", self.node, self.why)
    }
}

impl std::error::Error for NodeFailed {}

type Refused = Vec<(u64, Error)>;

type Done = Result<(), NodeFailed>;

impl<M: Machine, New: Machine> SteppedCluster<M, New> {
    /// Starts nodes 1 to `size`, all of them voters. Node 1 leads.
    pub fn new(size: u64) -> Result<Self, NodeFailed> {
        Self::start(size, None)
    }

    /// Starts a cluster like [`new`](SteppedCluster::new), but for a state machine that keeps its
    /// own state. Node 1 uses `directory/1`, and so on. These files are real, so a crash of a
    /// simulated node does not affect them.
    pub fn with_files(size: u64, directory: &Path) -> Result<Self, NodeFailed> {
        Self::start(size, Some(directory))
    }

    fn start(size: u64, directory: Option<&Path>) -> Result<Self, NodeFailed> {
        let mut cluster = SteppedCluster {
            nodes: BTreeMap::new(),
            under_way: VecDeque::new(),
            held_disks: BTreeSet::new(),
            step: 0,
            requests: 0,
            answers: BTreeMap::new(),
            new_answers: BTreeMap::new(),
            clocks: BTreeMap::new(),
            states: None,
        };
        for id in 1..=size {
            let directory = directory.map(|directory| directory.join(id.to_string()));
            if let Some(directory) = &directory {
                std::fs::create_dir_all(directory).map_err(|error| failed(id, &error))?;
            }
            let server = Server::new(id, directory);
            let context = server.member().context();
            cluster.nodes.insert(id, Host::Old(server));
            cluster.set_clock(id, SystemTime::UNIX_EPOCH + Duration::from_secs(START));
            cluster.restart(id)?;
            cluster.settle()?;
            if id == 1 {
                with!(cluster, 1, |running| {
                    let conf_state = running.conf_state();
                    Ok(running.core.lead_if_alone(&conf_state)?)
                })?;
            } else {
                let change = ConfChange::single(Change::AddVoter(id)).with_context(context);
                with!(cluster, 1, |running| Ok(running.core.change(change)?))?;
            }
            cluster.settle()?;
        }
        // The newest follower does not know yet that the last configuration change is committed.
        // The next heartbeat tells it.
        cluster.tick(1)?;
        cluster.settle()?;
        cluster.step = 0;
        cluster.states = Some(States::after(cluster.last_applied()));
        Ok(cluster)
    }

    /// Stops comparing the nodes' states, for example to demonstrate a divergence.
    pub fn ignore_divergence(&mut self) {
        self.states = None;
    }

    /// The number of the last step.
    pub fn step(&self) -> u64 {
        self.step
    }

    /// Sends a client command to a node. Returns the request number.
    pub fn propose(&mut self, node: NodeId, command: &M::Command) -> Result<u64, NodeFailed> {
        self.propose_together(node, std::slice::from_ref(command))?;
        Ok(self.requests)
    }

    /// Sends commands from several clients to a node at once. Returns the request numbers.
    pub fn propose_together(
        &mut self,
        node: NodeId,
        commands: &[M::Command],
    ) -> Result<Vec<u64>, NodeFailed> {
        self.machine(node)?;
        let encode = encoding::encode_command::<M, { codec::MAX_VALUE }>;
        let (requests, refused) = self.send_commands(node, commands.iter().map(encode))?;
        self.answers.extend(
            refused
                .into_iter()
                .map(|(request, why)| (request, Err(why))),
        );
        Ok(requests)
    }

    /// Proposes encoded commands. Returns all request numbers, and the requests that have failed.
    fn send_commands(
        &mut self,
        node: NodeId,
        commands: impl Iterator<Item = Result<Vec<u8>, Reason>>,
    ) -> Result<(Vec<u64>, Refused), NodeFailed> {
        self.step += 1;
        let (mut proposals, mut refused, first) = (Vec::new(), Vec::new(), self.requests + 1);
        for command in commands {
            self.requests += 1;
            match command {
                Ok(bytes) => proposals.push((self.requests, bytes)),
                Err(why) => refused.push((self.requests, Error::NotDone(why))),
            }
        }
        with!(self, node, |running| {
            for (request, bytes) in proposals {
                running.core.propose(bytes.into(), request, TIMEOUT);
            }
            Ok(())
        })?;
        Ok(((first..=self.requests).collect(), refused))
    }

    /// The answer to a request, if it has one yet.
    pub fn answer(&self, request: u64) -> Option<&Result<M::Output, Error>> {
        self.answers.get(&request)
    }

    /// Sets the [time](crate::Context::time) that a node gives to commands while it leads. All clocks
    /// start at the beginning of the year 2000, and ticks do not move them.
    pub fn set_clock(&mut self, node: NodeId, time: SystemTime) {
        self.clocks.insert(node, time);
    }

    /// Moves the [clocks](SteppedCluster::set_clock) of all nodes forward.
    pub fn advance_clocks(&mut self, by: Duration) {
        for clock in self.clocks.values_mut() {
            *clock = clock.checked_add(by).unwrap_or(from_micros(u64::MAX));
        }
    }

    /// Ticks all running nodes this many times, and [settles](SteppedCluster::settle) after each
    /// tick. Fifty ticks are usually enough for an election, and for a restarted node to catch up.
    pub fn run(&mut self, ticks: u32) -> Done {
        for _ in 0..ticks {
            for id in self.ids() {
                self.tick(id)?;
                self.settle()?;
            }
        }
        Ok(())
    }

    /// Advances a node's timers by one tick, a tenth of the minimum election timeout.
    pub fn tick(&mut self, node: NodeId) -> Done {
        self.step += 1;
        with!(self, node, |running| Ok(running.core.tick()?))
    }

    /// Delivers the oldest message in flight, if any.
    pub fn deliver(&mut self) -> Result<Option<Delivery>, NodeFailed> {
        let Some((sent, message)) = self.under_way.pop_front() else {
            return Ok(None);
        };
        self.step += 1;
        let (from, to) = (message.from, message.to);
        let mut was_received = self.is_running(to);
        if let Some(snapshot) = snapshot_in(&message) {
            let sender = inspect!(self, from, |running| running.snapshots.clone()).ok();
            let route = sender.zip(self.disk(to)).filter(|_| was_received);
            let moved = route
                .zip(referred(snapshot))
                .map(|((sender, disk), info)| transfer(&sender, disk, &info, u64::MAX));
            was_received = matches!(moved, Some(Ok(true)));
            let outcome = if was_received {
                SnapshotOutcome::Arrived
            } else {
                SnapshotOutcome::Failed
            };
            if self.is_running(from) {
                with!(self, from, |running| {
                    running.core.report_snapshot(to, outcome);
                    Ok(())
                })?;
            }
        }
        if was_received {
            let message = message.clone();
            with!(self, to, |running| {
                // `step` ignores an invalid message. The reason that it returns is not needed here.
                running.core.step(message)?;
                Ok(())
            })?;
        } else if self.is_running(from) {
            with!(self, from, |running| {
                running.core.report_unreachable(to);
                Ok(())
            })?;
        }
        Ok(Some(Delivery {
            message,
            sent,
            was_received,
        }))
    }

    /// Makes a node apply the entries that it knows are committed. The node then answers its
    /// clients.
    pub fn apply(&mut self, node: NodeId) -> Done {
        self.step += 1;
        let mut trail = self.lend_trail();
        let applied = with!(self, node, |running| {
            running.applying.sampler.trail = trail.take();
            let mut applied = Ok(());
            while applied.is_ok() && !running.to_apply.is_empty() {
                applied = running.apply_next().map(drop);
            }
            trail = running.applying.sampler.trail.take();
            applied?;
            running.maintain().map(drop)
        });
        let compared = self.compare(node, trail);
        applied.and(compared)
    }

    /// Makes a node apply its committed entries and take a snapshot, and returns the state machine
    /// that is restored from that snapshot. Compare it with [`machine`](SteppedCluster::machine) to
    /// test that your state survives a snapshot. Unless the machine keeps its own state, the node
    /// also stores the snapshot, and uses it at its next [`restart`](SteppedCluster::restart).
    ///
    /// # Errors
    /// Fails if the state cannot be written, or cannot be read back.
    pub fn snapshot(&mut self, node: NodeId) -> Result<M, NodeFailed> {
        self.apply(node)?;
        let applying = &self.old(node)?.applying;
        let restored = applying.round_trip().map_err(|why| failed(node, &why))?;
        self.take_snapshot(node)?;
        Ok(restored)
    }

    /// Makes a node store a snapshot with all its committed entries, whichever program it runs. Does
    /// nothing if the machine keeps its own state.
    pub fn take_snapshot(&mut self, node: NodeId) -> Done {
        if inspect!(self, node, |running| running.applying.keeps_state())? {
            return Ok(());
        }
        with!(self, node, |running| {
            running.to_apply.push_back(Task::Snapshot);
            Ok(())
        })?;
        self.apply(node)
    }

    /// Whether a node has entries that are committed but not applied yet.
    pub fn has_to_apply(&self, node: NodeId) -> bool {
        inspect!(self, node, |running| !running.to_apply.is_empty()) == Ok(true)
    }

    /// Delivers messages and applies entries until nothing is left to do.
    pub fn settle(&mut self) -> Done {
        loop {
            let next = self.ids().into_iter().find(|id| self.has_to_apply(*id));
            if let Some(id) = next {
                self.apply(id)?;
            } else if self.deliver()?.is_none() {
                return self.compare_at_rest();
            }
        }
    }

    /// Drops all messages in flight.
    pub fn lose(&mut self) {
        self.step += 1;
        self.under_way.clear();
    }

    /// Ticks all nodes until one becomes the leader, and returns the leader's id.
    ///
    /// # Errors
    /// Fails if there is no leader after 100 election timeouts, because a majority is down.
    pub fn elect(&mut self) -> Result<NodeId, NodeFailed> {
        let ids = self.ids();
        for _ in 0..100 * ELECTION_TICKS {
            let leads =
                |id: &&NodeId| inspect!(self, **id, |it| it.core.role()) == Ok(Role::Leader);
            if let Some(leader) = ids.iter().find(leads) {
                return Ok(*leader);
            }
            for id in &ids {
                self.tick(*id)?;
                self.settle()?;
            }
        }
        let first = ids.first().copied().unwrap_or_default();
        Err(failed(
            first,
            "no leader was elected: a majority must be running",
        ))
    }

    /// Holds a node's disk: from now on, each sync on this node lasts until
    /// [`end_sync`](SteppedCluster::end_sync) ends it. Everything that arrives in the meantime
    /// waits for the next sync.
    pub fn hold_disk(&mut self, node: NodeId) {
        self.held_disks.insert(node);
    }

    /// Completes the current sync on a node whose disk is held, and starts another if writes are
    /// waiting. Returns the entries that became durable, or an empty list if no sync was in
    /// progress.
    pub fn end_sync(&mut self, node: NodeId) -> Result<Vec<Entry>, NodeFailed> {
        self.step += 1;
        let mut messages = Vec::new();
        let mut durable = Vec::new();
        with!(self, node, |running| {
            if running.disk_is_busy {
                let works = running.storing_now.0.iter();
                durable = works.flat_map(|work| &work.entries).cloned().collect();
                messages = running.end_storing()?;
            }
            Ok(())
        })?;
        let step = self.step;
        let messages = messages.into_iter().map(|message| (step, message));
        self.under_way.extend(messages);
        Ok(durable)
    }

    /// Kills a node, as `kill -9` does: everything that the node has written is kept, and its
    /// clients get no answer.
    pub fn kill(&mut self, node: NodeId) -> Done {
        self.crash(node, Fate::Kept)
    }

    /// Simulates a power failure of a node. `keeps` decides whether each unsynced change to a
    /// sector, a file length or a file name survives: `true` keeps the change.
    pub fn lose_power(&mut self, node: NodeId, keeps: &mut dyn FnMut() -> bool) -> Done {
        self.crash(node, Fate::Chosen(keeps))
    }

    fn crash(&mut self, node: NodeId, fate: Fate) -> Done {
        self.step += 1;
        inspect!(self, node, |_running| ())?;
        either!(self.host(node)?, |server| {
            server.running = None;
            server.disk = server.disk.after_crash(fate);
        });
        Ok(())
    }

    /// The disk of a node. A test can change the files of a node that is down.
    pub fn disk(&self, node: NodeId) -> Option<&SimulatedDirectory> {
        Some(either!(self.nodes.get(&node)?, |server| &server.disk))
    }

    /// Starts a node that was killed or lost power.
    pub fn restart(&mut self, node: NodeId) -> Done {
        self.step += 1;
        if self.is_running(node) {
            return Err(failed(node, "it is already running"));
        }
        let started = either!(self.host(node)?, |server| server
            .start(node + 1000 * server.life));
        started.map_err(|why| stopped(node, why))?;
        with!(self, node, |_running| Ok(()))
    }

    /// The ids of the nodes that are running.
    pub fn ids(&self) -> Vec<NodeId> {
        let ids = self.nodes.keys().copied();
        ids.filter(|id| self.is_running(*id)).collect()
    }

    /// The state machine of a node.
    pub fn machine(&self, node: NodeId) -> Result<&M, NodeFailed> {
        Ok(self.old(node)?.applying.machine())
    }

    /// The engine's status on a node.
    pub fn status(&self, node: NodeId) -> Result<Status, NodeFailed> {
        inspect!(self, node, |running| running.core.status())
    }

    /// The indexes of the first and the last entry in the log of a node.
    pub fn log_range(&self, node: NodeId) -> Result<(Index, Index), NodeFailed> {
        let view = inspect!(self, node, |running| running.core.view())?;
        let first = view.first_index().map_err(|why| failed(node, &why))?;
        let last = view.last_index().map_err(|why| failed(node, &why))?;
        Ok((first, last))
    }

    /// The command in a log entry, or `None` if the entry opens a client session or cannot be
    /// decoded.
    pub fn command_in(payload: &[u8]) -> Option<M::Command> {
        Envelope::decode(&payload.to_vec().into())?
            .command_for::<M>()?
            .ok()
    }

    fn is_running(&self, node: NodeId) -> bool {
        inspect!(self, node, |_running| ()).is_ok()
    }
}

fn failed(node: NodeId, why: &(impl ToString + ?Sized)) -> NodeFailed {
    NodeFailed {
        node,
        why: why.to_string(),
    }
}

fn stopped(node: NodeId, why: Stopped) -> NodeFailed {
    match why {
        Stopped::Disk(error) => failed(node, &error),
        Stopped::Engine(error) => failed(node, &error),
    }
}

#[cfg(test)]
mod tests;
