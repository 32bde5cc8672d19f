//! A node: the engine, its storage and its state machine.

use std::collections::BTreeMap;
use std::net::SocketAddr;

use raft_kernel::{
    Change, ConfChange, ConfState, Config, Entry, Index, MemoryStorage, Message, MessageBody,
    NodeId, Payload, Proposed, RawNode, Snapshot, SnapshotOutcome, Storage,
};

use super::Result;
use super::peers::Peers;
use super::state::State;

/// The number of applied entries between two snapshots.
const SNAPSHOT_EVERY: u64 = 10;

/// Where each node listens.
pub type Addresses = BTreeMap<NodeId, SocketAddr>;

/// One member of the cluster.
pub struct Node {
    raft: RawNode<MemoryStorage>,
    storage: MemoryStorage,
    state: State,
    /// The configuration as of the last applied entry.
    conf_state: ConfState,
    peers: Peers,
    addresses: Addresses,
}

impl Node {
    /// Creates a node with an empty log.
    pub fn new(id: NodeId, addresses: Addresses) -> Result<Self> {
        Node::start(id, MemoryStorage::new(), addresses)
    }

    fn start(id: NodeId, storage: MemoryStorage, addresses: Addresses) -> Result<Self> {
        let snapshot = storage.snapshot()?;
        let mut state = State::default();
        if !snapshot.is_empty() {
            state = State::restore(&snapshot.data)?;
        }
        let config = Config {
            seed: rand::random(),
            forward_proposals: false,
            // Far below the limit of a frame.
            max_message_bytes: 64 << 10,
            ..Config::new(id)
        };
        Ok(Node {
            raft: RawNode::new(&config, storage.clone())?,
            storage,
            state,
            conf_state: snapshot.conf_state,
            peers: Peers::default(),
            addresses,
        })
    }

    /// Creates a cluster. Call this on each of the voters.
    pub fn bootstrap(&mut self, voters: &[NodeId]) -> Result<()> {
        Ok(self.raft.bootstrap(voters.iter().map(|&id| (id, "")))?)
    }

    /// Advances the engine's clock.
    pub fn tick(&mut self) -> Result<()> {
        Ok(self.raft.tick()?)
    }

    /// Passes a message from another node to the engine.
    pub fn step(&mut self, message: Message) -> Result<()> {
        match self.raft.step(message) {
            Err(error) if error.is_fatal() => return Err(error.into()),
            Err(error) => eprintln!("ignored a message: {error}"),
            Ok(()) => {}
        }
        Ok(())
    }

    /// Proposes a command. It may or may not be applied later.
    pub fn propose(&mut self, command: &[u8]) -> Result<Proposed> {
        Ok(self.raft.propose(command.to_vec())?)
    }

    /// Proposes to make another node a voter.
    pub fn add_voter(&mut self, id: NodeId) -> Result<Proposed> {
        let change = ConfChange::single(Change::AddVoter(id));
        Ok(self.raft.propose_conf_change(change)?)
    }

    /// Returns the engine, for questions such as the node's role.
    pub fn raft(&self) -> &RawNode<MemoryStorage> {
        &self.raft
    }

    /// Returns the state as of the last applied entry.
    pub fn state(&self) -> &State {
        &self.state
    }

    /// Describes the node in one line.
    pub fn status(&self) -> String {
        let (id, role, state) = (self.raft.id(), self.raft.role(), &self.state);
        let (term, voters) = (self.storage.hard_state().term, &self.conf_state.voters);
        format!("node {id}: {role}, term {term}, {state}, voters {voters:?}")
    }

    /// Handles one `Ready` after another, until the engine has no more work.
    pub fn settle(&mut self) -> Result<()> {
        while self.raft.has_ready() {
            self.turn()?;
        }
        Ok(())
    }

    fn turn(&mut self) -> Result<()> {
        let mut ready = self.raft.ready()?;

        // Persist: the snapshot, then the entries after it, then the hard state.
        if let Some(snapshot) = &ready.append.snapshot {
            self.install(snapshot)?;
        }
        self.storage.append(&ready.append.entries)?;
        if let Some(hard_state) = ready.append.hard_state {
            self.storage.set_hard_state(hard_state);
        }

        // Send.
        for message in ready.take_messages() {
            self.send(message);
        }

        // Apply.
        for entry in &ready.apply.entries {
            self.apply(entry)?;
            if entry.index.is_multiple_of(SNAPSHOT_EVERY) {
                self.compact(entry.index)?;
            }
        }

        Ok(self.raft.advance(ready)?)
    }

    fn send(&mut self, message: Message) {
        let to = message.to;
        let is_snapshot = matches!(message.body, MessageBody::InstallSnapshot { .. });
        let mut outcome = SnapshotOutcome::Arrived;
        let address = self.address_of(to);
        if !address.is_some_and(|address| self.peers.send(address, message)) {
            self.raft.report_unreachable(to);
            outcome = SnapshotOutcome::Failed;
        }
        if is_snapshot {
            self.raft.report_snapshot(to, outcome);
        }
    }

    fn address_of(&self, id: NodeId) -> Option<SocketAddr> {
        self.addresses.get(&id).copied()
    }

    fn apply(&mut self, entry: &Entry) -> Result<()> {
        match &entry.payload {
            Payload::Command(command) => self.state.add(command)?,
            Payload::ConfChange(change) => self.conf_state = self.raft.apply_conf_change(change)?,
            Payload::Empty => {}
        }
        Ok(())
    }

    /// Replaces the log and the state machine with a snapshot from the leader.
    fn install(&mut self, snapshot: &Snapshot) -> Result<()> {
        self.state = State::restore(&snapshot.data)?;
        self.conf_state = snapshot.conf_state.clone();
        Ok(self.storage.apply_snapshot(snapshot.clone())?)
    }

    /// Takes a snapshot, and discards the entries that it covers.
    /// `applied` must be the index of the last entry that was applied.
    pub fn compact(&mut self, applied: Index) -> Result<()> {
        let (conf_state, data) = (self.conf_state.clone(), self.state.snapshot());
        self.storage.create_snapshot(applied, conf_state, data)?;
        Ok(self.storage.compact(applied)?)
    }
}
