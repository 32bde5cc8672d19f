//! A node: the engine, its storage and its state machine.

use std::collections::BTreeMap;
use std::net::SocketAddr;

use raft_kernel::{
    Change, ConfChange, ConfState, Config, Entry, Error, Index, MemoryStorage, Message,
    MessageBody, NodeId, Payload, Proposed, RawNode, Snapshot, SnapshotOutcome, Storage, Term,
};
use tokio::sync::oneshot;

use super::Result;
use super::peers::Peers;
use super::protocol::{Frame, Request, Response};
use super::report::{complain, say};
use super::state::State;

/// The number of applied entries between two snapshots.
const SNAPSHOT_EVERY: u64 = 10;

/// Where each node listens.
pub type Addresses = BTreeMap<NodeId, SocketAddr>;

/// The way back to a client. Dropping it leaves the client with an unknown outcome.
pub type Reply = oneshot::Sender<Response>;

/// One member of the cluster.
pub struct Node {
    raft: RawNode<MemoryStorage>,
    storage: MemoryStorage,
    state: State,
    /// The configuration as of the last applied entry.
    conf_state: ConfState,
    peers: Peers,
    addresses: Addresses,
    /// The clients that wait for an entry, with the term in which it was appended.
    waiting: BTreeMap<Index, (Term, Reply)>,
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
            waiting: BTreeMap::new(),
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
            Err(error) => complain(format!("ignored a message: {error}")),
            Ok(()) => {}
        }
        Ok(())
    }

    /// Answers a client immediately, or proposes an entry and answers when that is applied.
    pub fn handle(&mut self, request: Request, reply: Reply) -> Result<()> {
        let other_leader = self.raft.leader().filter(|id| *id != self.raft.id());
        if let Some(leader) = other_leader.and_then(|id| self.address_of(id))
            && !matches!(request, Request::Status)
        {
            respond(reply, Response::Redirect(leader));
            return Ok(());
        }
        match request {
            Request::Status => respond(reply, Response::Done(self.status())),
            Request::Add(number) => {
                let proposed = self.raft.propose(number.to_le_bytes().to_vec());
                self.wait_for(proposed, reply)?;
            }
        }
        Ok(())
    }

    /// Proposes to make another node a voter.
    pub fn add_voter(&mut self, id: NodeId) -> Result<Proposed> {
        let change = ConfChange::single(Change::AddVoter(id));
        Ok(self.raft.propose_conf_change(change)?)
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
            let response = Response::Done(format!("the sum is {}", self.state.sum));
            self.answer(entry, response);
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
        let frame = Frame::Raft(message);
        let address = self.address_of(to);
        if !address.is_some_and(|address| self.peers.send(address, frame)) {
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
        let (id, index) = (self.raft.id(), snapshot.index);
        say(format!("node {id}: received a snapshot at entry {index}"));
        self.state = State::restore(&snapshot.data)?;
        self.conf_state = snapshot.conf_state.clone();
        // A snapshot does not say which commands went into it, so these outcomes are unknown.
        self.waiting.retain(|index, _| *index > snapshot.index);
        Ok(self.storage.apply_snapshot(snapshot.clone())?)
    }

    /// Takes a snapshot, and discards the entries that it covers.
    /// `applied` must be the index of the last entry that was applied.
    pub fn compact(&mut self, applied: Index) -> Result<()> {
        let (conf_state, data) = (self.conf_state.clone(), self.state.snapshot());
        self.storage.create_snapshot(applied, conf_state, data)?;
        let id = self.raft.id();
        say(format!("node {id}: took a snapshot at entry {applied}"));
        Ok(self.storage.compact(applied)?)
    }

    fn wait_for(&mut self, proposed: Result<Proposed, Error>, reply: Reply) -> Result<()> {
        match proposed {
            Ok(Proposed::Appended { term, index }) => {
                self.waiting.insert(index, (term, reply));
            }
            Ok(Proposed::Forwarded { .. }) => return Err("forwarding is turned off".into()),
            Err(error) if error.is_fatal() => return Err(error.into()),
            Err(error) => respond(reply, Response::Retry(error.to_string())),
        }
        Ok(())
    }

    fn answer(&mut self, entry: &Entry, response: Response) {
        match self.waiting.remove(&entry.index) {
            Some((term, reply)) if term == entry.term => respond(reply, response),
            Some((_, reply)) => respond(reply, Response::Retry("the entry was replaced".into())),
            None => {}
        }
    }
}

fn respond(reply: Reply, response: Response) {
    // This fails if the client has stopped waiting.
    let _ = reply.send(response);
}
