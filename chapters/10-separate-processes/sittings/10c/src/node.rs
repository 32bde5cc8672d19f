//! A node: the engine, its storage and its state machine.

use std::collections::BTreeMap;
use std::net::SocketAddr;

use raft_kernel::{
    ConfState, Config, Entry, Error, Index, MemoryStorage, Message, MessageBody, NodeId, Payload,
    Proposed, RawNode, Snapshot, SnapshotOutcome, Storage, Term,
};
use tokio::sync::oneshot;

use super::membership::{self, Decision};
use super::peers::Peers;
use super::protocol::{Frame, Member, Request, Response};
use super::report::{complain, say};
use super::state::State;
use super::{Result, wire};

/// The number of applied entries between two snapshots.
const SNAPSHOT_EVERY: u64 = 10;

/// The way back to a client. Dropping it leaves the client with an unknown outcome.
pub type Reply = oneshot::Sender<Response>;

/// One member of the cluster.
pub struct Node {
    member: Member,
    raft: RawNode<MemoryStorage>,
    storage: MemoryStorage,
    state: State,
    /// The configuration as of the last applied entry.
    conf_state: ConfState,
    peers: Peers,
    /// The addresses that arrived with messages.
    senders: BTreeMap<NodeId, SocketAddr>,
    /// The clients that wait for an entry, with the term in which it was appended.
    waiting: BTreeMap<Index, (Term, Reply)>,
}

impl Node {
    /// Creates a node with an empty log.
    pub fn new(member: Member) -> Result<Self> {
        Node::start(member, MemoryStorage::new())
    }

    fn start(member: Member, storage: MemoryStorage) -> Result<Self> {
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
            ..Config::new(member.id)
        };
        Ok(Node {
            member,
            raft: RawNode::new(&config, storage.clone())?,
            storage,
            state,
            conf_state: snapshot.conf_state,
            peers: Peers::default(),
            senders: BTreeMap::new(),
            waiting: BTreeMap::new(),
        })
    }

    /// Creates a cluster whose only member is this node.
    pub fn bootstrap(&mut self) -> Result<()> {
        let context = wire::encode(&self.member)?;
        Ok(self.raft.bootstrap([(self.member.id, context)])?)
    }

    /// Advances the engine's clock.
    pub fn tick(&mut self) -> Result<()> {
        Ok(self.raft.tick()?)
    }

    /// Passes a message from another node to the engine.
    pub fn step(&mut self, sender: SocketAddr, message: Message) -> Result<()> {
        self.senders.insert(message.from, sender);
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
            Request::Join(member) => {
                let decision = membership::admit(&member, &self.state)?;
                self.carry_out(decision, reply)?;
            }
        }
        Ok(())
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
            let response = self.apply(entry)?;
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
        let frame = Frame::Raft(self.member.address, message);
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
        let from_log = self.state.admitted.get(&id).map(|member| member.address);
        from_log.or(self.senders.get(&id).copied())
    }

    /// Applies a committed entry, and returns the response for its proposer.
    fn apply(&mut self, entry: &Entry) -> Result<Response> {
        Ok(match &entry.payload {
            Payload::Command(command) => {
                self.state.add(command)?;
                Response::Done(format!("the sum is {}", self.state.sum))
            }
            Payload::ConfChange(change) => match self.raft.apply_conf_change(change) {
                Ok(conf_state) => {
                    self.state.record(change)?;
                    self.conf_state = conf_state;
                    Response::Done(format!("the voters are {:?}", self.conf_state.voters))
                }
                // Every node rejects an impossible change in the same way.
                Err(Error::ConfChange(why)) => Response::Refused(why.to_string()),
                Err(error) => return Err(error.into()),
            },
            // The leader appends an empty entry in place of a change that it cannot accept yet.
            Payload::Empty => Response::Retry("another change is in progress".into()),
        })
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
        let (conf_state, data) = (self.conf_state.clone(), self.state.snapshot()?);
        self.storage.create_snapshot(applied, conf_state, data)?;
        let id = self.raft.id();
        say(format!("node {id}: took a snapshot at entry {applied}"));
        Ok(self.storage.compact(applied)?)
    }

    fn carry_out(&mut self, decision: Decision, reply: Reply) -> Result<()> {
        match decision {
            Decision::Answer(response) => respond(reply, response),
            Decision::Propose(change) => {
                let proposed = self.raft.propose_conf_change(change);
                self.wait_for(proposed, reply)?;
            }
        }
        Ok(())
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
