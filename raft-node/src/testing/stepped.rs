//! A cluster that does only what a test tells it, one step at a time.
//!
//! It runs the code of real nodes on simulated disks, without threads and clocks. So a test can
//! stop a node between any two steps, and the same calls produce the same run on every machine.

use std::collections::{BTreeMap, BTreeSet, VecDeque};
use std::fmt;
use std::path::Path;

use raft_kernel::{
    Change, ConfChange, Entry, Index, Message, NodeId, Role, SnapshotOutcome, Status, Storage as _,
};

use super::server::{Running, Server, Stopped, Task, transfer};
use crate::codec;
use crate::core::{ELECTION_TICKS, Error, Reason, referred, snapshot_in};
use crate::machine::Machine;
use crate::replica::Envelope;
use crate::testing::{Fate, SimulatedDirectory};

/// How long a command waits for its outcome, in ticks.
const TIMEOUT: u64 = 100;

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
pub struct SteppedCluster<M: Machine> {
    nodes: BTreeMap<NodeId, Server<M>>,
    under_way: VecDeque<(u64, Message)>,
    /// The nodes whose syncs end only when the test says so.
    held_disks: BTreeSet<NodeId>,
    step: u64,
    requests: u64,
    answers: BTreeMap<u64, Result<M::Output, Error>>,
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

type Done = Result<(), NodeFailed>;

impl<M: Machine> SteppedCluster<M> {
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
        };
        for id in 1..=size {
            let directory = directory.map(|directory| directory.join(id.to_string()));
            if let Some(directory) = &directory {
                std::fs::create_dir_all(directory).map_err(|error| failed(id, &error))?;
            }
            cluster.nodes.insert(id, Server::new(id, directory));
            cluster.restart(id)?;
            cluster.settle()?;
            if id == 1 {
                cluster.with(1, |running| {
                    let conf_state = running.conf_state();
                    Ok(running.core.lead_if_alone(&conf_state)?)
                })?;
            } else {
                let context = cluster.nodes[&id].member().context();
                let change = ConfChange::single(Change::AddVoter(id)).with_context(context);
                cluster.with(1, |running| Ok(running.core.change(change)?))?;
            }
            cluster.settle()?;
        }
        // The newest follower does not know yet that the last configuration change is committed.
        // The next heartbeat tells it.
        cluster.tick(1)?;
        cluster.settle()?;
        cluster.step = 0;
        Ok(cluster)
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
        self.step += 1;
        let mut proposals = Vec::new();
        let first = self.requests + 1;
        for command in commands {
            self.requests += 1;
            let mut bytes = Vec::new();
            if codec::encode_into(command, &mut bytes).is_ok() {
                proposals.push((self.requests, bytes));
            } else {
                let error = Error::NotDone(Reason::TooLarge(codec::MAX_VALUE));
                self.answers.insert(self.requests, Err(error));
            }
        }
        self.with(node, |running| {
            for (request, bytes) in proposals {
                running.core.propose(bytes.into(), request, TIMEOUT);
            }
            Ok(())
        })?;
        Ok((first..=self.requests).collect())
    }

    /// The answer to a request, if it has one yet.
    pub fn answer(&self, request: u64) -> Option<&Result<M::Output, Error>> {
        self.answers.get(&request)
    }

    /// Advances a node's clock by one tick, a tenth of the minimum election timeout.
    pub fn tick(&mut self, node: NodeId) -> Done {
        self.step += 1;
        self.with(node, |running| Ok(running.core.tick()?))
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
            let sender = self.nodes.get(&from).and_then(|node| node.running.as_ref());
            let moved =
                sender
                    .zip(referred(snapshot))
                    .filter(|_| was_received)
                    .map(|(sender, info)| {
                        transfer(&sender.snapshots, &self.nodes[&to].disk, &info, u64::MAX)
                    });
            was_received = matches!(moved, Some(Ok(true)));
            let outcome = if was_received {
                SnapshotOutcome::Arrived
            } else {
                SnapshotOutcome::Failed
            };
            self.report(from, |running| running.core.report_snapshot(to, outcome))?;
        }
        if was_received {
            let message = message.clone();
            self.with(to, |running| {
                // `step` ignores an invalid message. The reason that it returns is not needed here.
                running.core.step(message)?;
                Ok(())
            })?;
        } else {
            self.report(from, |running| running.core.report_unreachable(to))?;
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
        self.with(node, |running| {
            while !running.to_apply.is_empty() {
                running.apply_next()?;
            }
            running.maintain()?;
            Ok(())
        })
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
        let applying = &self.running(node)?.applying;
        let restored = applying.round_trip().map_err(|why| failed(node, &why))?;
        if !applying.keeps_state() {
            self.with(node, |running| {
                running.to_apply.push_back(Task::Snapshot);
                Ok(())
            })?;
            self.apply(node)?;
        }
        Ok(restored)
    }

    /// Whether a node has entries that are committed but not applied yet.
    pub fn has_to_apply(&self, node: NodeId) -> bool {
        self.running(node)
            .is_ok_and(|running| !running.to_apply.is_empty())
    }

    /// Delivers messages and applies entries until nothing is left to do.
    pub fn settle(&mut self) -> Done {
        loop {
            let next = self.ids().into_iter().find(|id| self.has_to_apply(*id));
            if let Some(id) = next {
                self.apply(id)?;
            } else if self.deliver()?.is_none() {
                return Ok(());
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
            let leads = |id: &&NodeId| {
                let running = self.running(**id);
                running.is_ok_and(|running| running.core.role() == Role::Leader)
            };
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
        self.with(node, |running| {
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
        self.step += 1;
        self.running(node)?;
        if let Some(server) = self.nodes.get_mut(&node) {
            server.running = None;
            server.disk = server.disk.after_crash(Fate::Kept);
        }
        Ok(())
    }

    /// Simulates a power failure of a node. `keeps` decides whether each unsynced change to a
    /// sector, a file length or a file name survives: `true` keeps the change.
    pub fn lose_power(&mut self, node: NodeId, keeps: &mut dyn FnMut() -> bool) -> Done {
        self.step += 1;
        self.running(node)?;
        if let Some(server) = self.nodes.get_mut(&node) {
            server.running = None;
            server.disk = server.disk.after_crash(Fate::Chosen(keeps));
        }
        Ok(())
    }

    /// The disk of a node. A test can change the files of a node that is down.
    pub fn disk(&self, node: NodeId) -> Option<&SimulatedDirectory> {
        self.nodes.get(&node).map(|server| &server.disk)
    }

    /// Starts a node that was killed or lost power.
    pub fn restart(&mut self, node: NodeId) -> Done {
        self.step += 1;
        let Some(server) = self.nodes.get_mut(&node) else {
            return Err(failed(node, "it does not exist"));
        };
        if server.running.is_some() {
            return Err(failed(node, "it is already running"));
        }
        let seed = node + 1000 * server.life;
        server.start(seed).map_err(|why| stopped(node, why))?;
        self.with(node, |_| Ok(()))
    }

    /// The ids of the nodes that are running.
    pub fn ids(&self) -> Vec<NodeId> {
        let ids = self.nodes.keys().copied();
        ids.filter(|id| self.is_running(*id)).collect()
    }

    /// The state machine of a node.
    pub fn machine(&self, node: NodeId) -> Result<&M, NodeFailed> {
        Ok(self.running(node)?.applying.machine())
    }

    /// The engine's status on a node.
    pub fn status(&self, node: NodeId) -> Result<Status, NodeFailed> {
        Ok(self.running(node)?.core.status())
    }

    /// The indexes of the first and the last entry in the log of a node.
    pub fn log_range(&self, node: NodeId) -> Result<(Index, Index), NodeFailed> {
        let view = self.running(node)?.core.view();
        let first = view.first_index().map_err(|why| failed(node, &why))?;
        let last = view.last_index().map_err(|why| failed(node, &why))?;
        Ok((first, last))
    }

    /// The command in a log entry, or `None` if the entry opens a client session or cannot be
    /// decoded.
    pub fn command_in(payload: &[u8]) -> Option<M::Command> {
        match Envelope::decode(&payload.to_vec().into())? {
            Envelope::Command { command, .. } | Envelope::Plain { command } => {
                codec::decode(&command).ok()
            }
            Envelope::Open { .. } | Envelope::Version { .. } => None,
        }
    }

    fn is_running(&self, node: NodeId) -> bool {
        self.running(node).is_ok()
    }

    fn running(&self, node: NodeId) -> Result<&Running<M>, NodeFailed> {
        let server = self.nodes.get(&node);
        let running = server.and_then(|server| server.running.as_ref());
        running.ok_or_else(|| failed(node, "it is not running"))
    }

    /// Passes an event to a node, and then does all the resulting work except applying entries.
    fn with(
        &mut self,
        node: NodeId,
        event: impl FnOnce(&mut Running<M>) -> Result<(), Stopped>,
    ) -> Done {
        let server = self.nodes.get_mut(&node);
        let running = server.and_then(|server| server.running.as_mut());
        let running = running.ok_or_else(|| failed(node, "it is not running"))?;
        let mut messages = Vec::new();
        let is_held = self.held_disks.contains(&node);
        event(running)
            .and_then(|()| work(running, is_held, &mut messages, &mut self.answers))
            .map_err(|why| stopped(node, why))?;
        let step = self.step;
        self.under_way
            .extend(messages.into_iter().map(|message| (step, message)));
        Ok(())
    }

    /// Reports to a sender whether its message arrived, if the sender is still running.
    fn report(&mut self, node: NodeId, event: impl FnOnce(&mut Running<M>)) -> Done {
        if !self.is_running(node) {
            return Ok(());
        }
        self.with(node, |running| {
            event(running);
            Ok(())
        })
    }
}

fn work<M: Machine>(
    running: &mut Running<M>,
    disk_is_held: bool,
    messages: &mut Vec<Message>,
    answers: &mut BTreeMap<u64, Result<M::Output, Error>>,
) -> Result<(), Stopped> {
    loop {
        while let Some(work) = running.core.work()? {
            messages.extend(work.messages);
            running.to_store.extend(work.store);
            running.commit = work.commit;
            running.sync_commit |= work.sync_commit;
            running.to_apply.extend(work.apply.map(Task::Apply));
            running
                .to_apply
                .extend(work.reads.into_iter().map(Task::Read));
            answers.extend(work.answers);
        }
        running.take_snapshot_work();
        if !running.begin_storing() || disk_is_held {
            return Ok(());
        }
        messages.extend(running.end_storing()?);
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
