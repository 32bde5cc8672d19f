//! The core of a node: the engine, the disk and the state machine. It uses neither the network nor
//! a clock.
//!
//! The node works in the same order as the synchronous loops of the earlier chapters: persist,
//! send, apply, advance. All four steps are in a single function, [`Node::turn`].

use raft_kernel::{
    ConfState, Config, Entry, Error, Index, InflightLimit, Message, MessageBody, Payload, Proposed,
    RawNode, Role, Snapshot, SnapshotOutcome, Status, Storage,
};
use raft_kernel::{NodeId, Term};

use crate::disk::{Disk, DiskError};
use crate::identity::Identity;
use crate::machine::{Peer, StateMachine};
use crate::outcome::{Doubt, Outcome, Refusal};
use crate::waiting::{Answer, Waiting};
use crate::wire::frame::{Place, Proposal};

/// The maximum size of the entries in a message, in bytes. A message with a single entry may be
/// larger. On the wire, an entry can be twice as large as the engine assumes. Even then, a message
/// is far below the size limit of a frame.
const MESSAGE_BYTES: u64 = 64 << 10;

/// The maximum number of in-flight appends per follower. At [`MESSAGE_BYTES`] per append, up to 4
/// MiB can be in flight.
const INFLIGHT_MESSAGES: usize = 64;

/// The maximum size of uncommitted commands on a leader.
const UNCOMMITTED_BYTES: u64 = 8 << 20;

/// The maximum size of a command or a configuration change. The limit ensures that every entry fits
/// into a frame.
pub const MAX_PROPOSAL_BYTES: usize = 64 << 10;

/// The maximum number of pending proposals. Each one needs a few hundred bytes.
pub const MAX_WAITING: usize = 1 << 16;

/// The reason given when the leader refuses a configuration change and appends an empty entry in
/// its place.
const REFUSED: &str = "the leader refused it";

/// When to compact the log.
#[derive(Clone, Copy, Debug, PartialEq, Eq)]
pub struct LogLimits {
    /// A new snapshot is created when the log contains `snapshot_every + keep` applied entries.
    pub snapshot_every: u64,
    /// The number of applied entries that remain in the log after compaction, for followers that
    /// are slightly behind.
    pub keep: u64,
}

impl Default for LogLimits {
    /// The default limits correspond to a few megabytes of small commands.
    fn default() -> Self {
        LogLimits {
            snapshot_every: 20_000,
            keep: 5_000,
        }
    }
}

/// A node with its disk and its state machine.
pub struct Node<D: Disk, M> {
    raft: RawNode<D::Storage>,
    disk: D,
    machine: M,
    conf_state: ConfState,
    applied: Index,
    waiting: Waiting,
    limits: LogLimits,
}

impl<D: Disk, M: StateMachine> Node<D, M> {
    /// Starts a node from the data on `disk`, which may be empty.
    pub fn start(id: NodeId, disk: D, limits: LogLimits) -> Result<Self, DiskError> {
        let storage = disk.storage();
        let snapshot = storage.snapshot()?;
        let machine = if snapshot.is_empty() {
            M::default()
        } else {
            M::restore(&snapshot.data)?
        };
        let config = Config {
            // A random seed keeps the nodes from starting elections at the same time. Runs of this
            // program do not have to be reproducible.
            seed: rand::random(),
            // This program forwards proposals itself, because it must report their outcomes.
            forward_proposals: false,
            max_message_bytes: MESSAGE_BYTES,
            max_uncommitted_bytes: UNCOMMITTED_BYTES,
            inflight: InflightLimit {
                messages: INFLIGHT_MESSAGES,
                bytes: 0,
            },
            ..Config::new(id)
        };
        let tell = |event| tracing::debug!(target: "raft", "{event}");
        Ok(Node {
            raft: RawNode::with_events(&config, storage, tell)?,
            disk,
            machine,
            applied: snapshot.index,
            conf_state: snapshot.conf_state,
            waiting: Waiting::default(),
            limits,
        })
    }

    /// Creates a cluster with this node as the only member.
    pub fn bootstrap(&mut self, own: &Peer) -> Result<(), Error> {
        self.raft.bootstrap([(self.id(), own.context())])
    }

    /// Starts an election immediately if there is no other voter.
    pub fn lead_if_alone(&mut self) -> Result<(), Error> {
        match self.conf_state.voters.as_slice() {
            [only] if *only == self.id() => self.raft.campaign(),
            _ => Ok(()),
        }
    }

    /// If this node is the leader, transfers leadership to another voter: the one with the longest
    /// log among those that have responded recently. The transfer may fail, so callers repeat this
    /// call until another node is the leader.
    pub fn hand_over(&mut self) -> Result<(), Error> {
        let status = self.raft.status();
        if status.transferee.is_some() {
            return Ok(());
        }
        let others = status.progress.iter();
        let others = others.filter(|(id, peer)| **id != status.id && !peer.is_learner);
        // A transfer to a member that is down would fail, and would block the leader for a while.
        let alive = others.filter(|(_, peer)| peer.recently_active);
        let furthest = alive.max_by_key(|(_, peer)| peer.match_index);
        match furthest {
            Some((id, _)) => self.raft.transfer_leader(*id),
            None => Ok(()),
        }
    }

    /// Stores the identity of this node.
    pub fn remember(&mut self, identity: Identity) -> Result<(), DiskError> {
        self.disk.write_identity(identity)
    }

    /// Advances the clock by one tick. `now` is the number of ticks so far.
    pub fn tick(&mut self, now: u64) -> Result<(), Error> {
        self.expire(now);
        self.raft.tick()
    }

    /// Gives up on proposals that have timed out.
    pub fn expire(&mut self, now: u64) {
        self.waiting.expire(now);
    }

    /// Processes a message from another node.
    ///
    /// # Errors
    /// Returns the errors of the engine. An error that is not [fatal](Error::is_fatal) leaves the
    /// node unchanged.
    pub fn step(&mut self, message: Message) -> Result<(), Error> {
        let refuse = |why| Error::InvalidMessage {
            why,
            from: message.from,
            message: message.body.name(),
        };
        match &message.body {
            // The engine cannot check the state in a snapshot, so check it here. Without this
            // check, the node would store a damaged snapshot, and could never start again.
            MessageBody::InstallSnapshot { snapshot } if M::restore(&snapshot.data).is_err() => {
                Err(refuse("its snapshot cannot be read"))
            }
            // Nodes do not use this message. They forward proposals in a `Frame::Propose`, which is
            // checked against the limits and gets a response.
            MessageBody::Propose { .. } => Err(refuse("proposals must be sent in a Propose frame")),
            _ => self.raft.step(message),
        }
    }

    /// Appends a proposal to the leader's log, and returns its position.
    pub fn propose(&mut self, proposal: Proposal) -> Result<Place, Refusal> {
        if proposal.len() > MAX_PROPOSAL_BYTES {
            return Err(Refusal::TooLarge);
        }
        let proposed = match proposal {
            Proposal::Command(command) => self.raft.propose(command),
            Proposal::Change(change) => self.raft.propose_conf_change(change),
        };
        match proposed {
            Ok(Proposed::Appended { term, index }) => Ok(Place { term, index }),
            Ok(Proposed::Forwarded { to }) => Err(Refusal::NotTheLeader(to)),
            Err(error) => Err(Refusal::from(&error)),
        }
    }

    /// Sends a liveness check from the leader to all members. The responses echo the sequence
    /// number of the check.
    pub fn ask_who_is_alive(&mut self) {
        // The engine sends a liveness check for each read, so request a read and ignore its result.
        // The engine may refuse because too many reads are pending. That is harmless, because the
        // checks for those reads serve the same purpose.
        let _ = self.raft.read_index(bytes::Bytes::new());
    }

    /// Sends the result of the proposal at `place` to `answer` once this node has applied an entry
    /// at `place.index`. If that has not happened by tick `deadline`, the result is "unknown".
    pub fn wait_for(&mut self, place: Place, answer: Answer, deadline: u64) {
        if place.index > self.applied {
            self.waiting.insert(place, answer, deadline);
            return;
        }
        // The entry was applied before the leader's response arrived.
        let Place { term, index } = place;
        let found = self.raft.storage().entries(index..index + 1, u64::MAX);
        let outcome = match found.as_ref().map(|entries| entries.first()) {
            Ok(Some(entry)) if entry.term != term => Outcome::NotCommitted(Refusal::Overwritten),
            Ok(Some(entry)) if entry.payload == Payload::Empty => Outcome::WithoutEffect {
                index,
                why: REFUSED.to_owned(),
            },
            Ok(Some(_)) => Outcome::Applied {
                index,
                term,
                sum: self.machine.sum(),
            },
            Ok(None) | Err(_) => Outcome::Unknown(Doubt::Snapshot),
        };
        let _ = answer.send(outcome);
    }

    /// Returns the number of pending proposals.
    pub fn waiting(&self) -> usize {
        self.waiting.len()
    }

    /// Returns `true` if [`turn`](Node::turn) has work to do.
    pub fn has_ready(&self) -> bool {
        self.raft.has_ready()
    }

    /// Runs one iteration of the loop. Returns `true` if the members or their addresses may have
    /// changed.
    ///
    /// # Errors
    /// Every error is fatal: the node could not persist or apply something.
    pub fn turn(&mut self, mut send: impl FnMut(Message)) -> Result<bool, DiskError> {
        let mut ready = self.raft.ready()?;

        // Persist. Messages that depend on this write are sent only after it returns.
        self.disk.write(&ready.append)?;

        // Send.
        for message in ready.take_messages() {
            send(message);
        }

        // Apply: the snapshot first, because the entries come after it in the log.
        let mut peers_changed = false;
        if let Some(snapshot) = &ready.append.snapshot {
            self.restore(snapshot)?;
            peers_changed = true;
        }
        for entry in &ready.apply.entries {
            peers_changed |= self.apply(entry)?;
        }

        self.raft.advance(ready)?;
        self.shorten_log()?;
        Ok(peers_changed)
    }

    fn restore(&mut self, snapshot: &Snapshot) -> Result<(), DiskError> {
        self.machine = M::restore(&snapshot.data)?;
        self.conf_state = snapshot.conf_state.clone();
        self.applied = snapshot.index;
        self.waiting.passed_by_snapshot(snapshot.index);
        Ok(())
    }

    /// Applies an entry and sends the result to the client. Returns `true` if it was a
    /// configuration change.
    fn apply(&mut self, entry: &Entry) -> Result<bool, Error> {
        let (index, term) = (entry.index, entry.term);
        let result = match &entry.payload {
            Payload::Command(command) => {
                let applied = self.machine.apply(command);
                applied.map_err(|why| why.to_string())
            }
            Payload::ConfChange(change) => match self.raft.apply_conf_change(change) {
                Ok(conf_state) => {
                    self.machine.apply_change(change, &conf_state);
                    self.conf_state = conf_state;
                    Ok(())
                }
                // All nodes ignore an invalid change.
                Err(Error::ConfChange(why)) => Err(why.to_string()),
                Err(error) => return Err(error),
            },
            // A new leader's no-op entry, or a refused configuration change.
            Payload::Empty => Err(REFUSED.to_owned()),
        };
        let outcome = match result {
            Ok(()) => Outcome::Applied {
                index,
                term,
                sum: self.machine.sum(),
            },
            Err(why) => Outcome::WithoutEffect { index, why },
        };
        self.applied = index;
        self.waiting.applied(entry, &outcome);
        Ok(entry.conf_change().is_some())
    }

    /// If the log contains enough applied entries, creates a snapshot and compacts the log.
    fn shorten_log(&mut self) -> Result<(), DiskError> {
        let applied = self.applied;
        let first = self.raft.storage().first_index()?;
        let limit = self.limits.snapshot_every.saturating_add(self.limits.keep);
        let limit = limit.max(1);
        if applied.saturating_sub(first.saturating_sub(1)) < limit {
            return Ok(());
        }
        let forget = applied.saturating_sub(self.limits.keep);
        let data = self.machine.snapshot();
        tracing::debug!(index = applied, bytes = data.len(), "made a snapshot");
        self.disk
            .compact(applied, self.conf_state.clone(), data, forget)
    }

    /// Reports that the latest messages to `peer` may be lost.
    pub fn report_unreachable(&mut self, peer: NodeId) {
        self.raft.report_unreachable(peer);
    }

    /// Reports whether a snapshot has arrived at `peer`.
    pub fn report_snapshot(&mut self, peer: NodeId, outcome: SnapshotOutcome) {
        self.raft.report_snapshot(peer, outcome);
    }

    /// Returns the status of the engine.
    pub fn status(&self) -> Status {
        self.raft.status()
    }

    /// Returns the id of this node.
    pub fn id(&self) -> NodeId {
        self.raft.id()
    }

    /// Returns the role of this node.
    pub fn role(&self) -> Role {
        self.raft.role()
    }

    /// Returns the leader, if the node knows it.
    pub fn leader(&self) -> Option<NodeId> {
        self.raft.leader()
    }

    /// Returns the configuration that the node has applied.
    pub fn conf_state(&self) -> &ConfState {
        &self.conf_state
    }

    /// Returns `true` if this node is a voter or a learner in the configuration that it has
    /// applied.
    pub fn is_member(&self) -> bool {
        self.conf_state.contains(self.id())
    }

    /// Returns the state machine.
    pub fn machine(&self) -> &M {
        &self.machine
    }

    /// Returns the first and the last index of the log.
    pub fn log_range(&self) -> Result<(Index, Index), DiskError> {
        let storage = self.raft.storage();
        Ok((storage.first_index()?, storage.last_index()?))
    }

    /// Returns the current term.
    pub fn term(&self) -> Term {
        self.raft.status().hard_state.term
    }
}
