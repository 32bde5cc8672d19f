//! A node: the engine, its storage and its state machine.

use std::collections::BTreeMap;
use std::net::SocketAddr;

use raft_kernel::{
    ConfState, Config, Entry, Error, Index, MemoryStorage, Message, MessageBody, NodeId, Payload,
    Proposed, RawNode, Snapshot, SnapshotOutcome, Storage, Term,
};
use tokio::sync::oneshot;

use super::disk::Disk;
use super::membership::{self, Decision};
use super::peers::Peers;
use super::protocol::{ClusterId, Frame, Member, Request, Response};
use super::reads::Reads;
use super::report::{complain, say};
use super::state::State;
use super::{Result, system, wire};

/// The number of applied entries between two snapshots.
const SNAPSHOT_EVERY: u64 = 10;

/// The way back to a client. Dropping it leaves the client with an unknown outcome.
pub type Reply = oneshot::Sender<Response>;

/// One member of the cluster.
pub struct Node {
    member: Member,
    raft: RawNode<MemoryStorage>,
    storage: MemoryStorage,
    disk: Disk,
    state: State,
    /// The configuration as of the last applied entry.
    conf_state: ConfState,
    peers: Peers,
    /// The addresses that arrived with messages.
    senders: BTreeMap<NodeId, SocketAddr>,
    /// The clients that wait for an entry, with the term in which it was appended.
    waiting: BTreeMap<Index, (Term, Reply)>,
    reads: Reads,
}

impl Node {
    /// Starts a node from what its disk holds, which may be an empty log.
    pub fn new(disk: Disk) -> Result<Self> {
        let (member, storage) = (disk.member, disk.storage.clone());
        let snapshot = storage.snapshot()?;
        let mut state = State::default();
        let (id, index, commit) = (member.id, snapshot.index, storage.hard_state().commit);
        if !snapshot.is_empty() {
            state = State::restore(&snapshot.data)?;
            say(format!("node {id}: restored the snapshot at entry {index}"));
        }
        if commit > index {
            say(format!("node {id}: replaying the log to entry {commit}"));
        }
        let config = Config {
            seed: system::random(),
            forward_proposals: false,
            // Far below the limit of a frame.
            max_message_bytes: 64 << 10,
            ..Config::new(member.id)
        };
        Ok(Node {
            member,
            raft: RawNode::new(&config, storage.clone())?,
            storage,
            disk,
            state,
            conf_state: snapshot.conf_state,
            peers: Peers::default(),
            senders: BTreeMap::new(),
            waiting: BTreeMap::new(),
            reads: Reads::default(),
        })
    }

    /// Creates a cluster whose only member is this node.
    pub fn bootstrap(&mut self) -> Result<()> {
        let context = wire::encode(&self.member)?;
        Ok(self.raft.bootstrap([(self.member.id, context)])?)
    }

    /// Returns the id of this node's cluster, once the node has applied the first entry.
    pub fn cluster(&self) -> Option<ClusterId> {
        let founder = self.state.admitted.get(&1)?;
        Some(founder.incarnation)
    }

    /// Returns whether this node knows that `cluster` is not its own.
    pub fn is_foreign(&self, cluster: ClusterId) -> bool {
        self.cluster().is_some_and(|own| own != cluster)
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
            Err(error) if cfg!(test) => eprintln!("ignored a message: {error}"),
            Err(error) => complain(format!("ignored a message: {error}")),
            Ok(()) => {}
        }
        Ok(())
    }

    /// Answers a client immediately, or proposes an entry and answers when that is applied.
    pub fn handle(&mut self, request: Request, reply: Reply) -> Result<()> {
        let other_leader = self.raft.leader().filter(|id| *id != self.raft.id());
        if let Some(leader) = other_leader.and_then(|id| self.address_of(id))
            && !matches!(request, Request::Status | Request::Read)
        {
            respond(reply, Response::Redirect(leader));
            return Ok(());
        }
        match request {
            Request::Status => respond(reply, Response::Done(self.status())),
            Request::Read => self.start_read(reply)?,
            Request::Open | Request::Add(_) => {
                let proposed = self.raft.propose(wire::encode(&request)?);
                self.wait_for(proposed, reply)?;
            }
            Request::Join(member) => {
                let decision = membership::admit(&member, &self.state, &self.raft.status())?;
                self.carry_out(decision, reply)?;
            }
            Request::Remove(id) => {
                let decision = membership::remove(id, &self.state, &self.raft.status())?;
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
        let saved = self.disk.save(&ready);
        saved.map_err(|error| format!("cannot write the node's file: {error}"))?;
        #[cfg(test)]
        crate::sim::audit::check(&self.disk, &ready)?;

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

        // Answer reads. Only `advance` tells the engine how far the log is applied.
        for state in &ready.read_states {
            self.reads.confirm(state);
        }
        if ready.soft_state.is_some() {
            for reply in self.reads.take_unconfirmed() {
                respond(reply, Response::Retry("the leader has changed".into()));
            }
        }
        self.raft.advance(ready)?;
        for reply in self.reads.take_due(self.raft.status().applied) {
            self.answer_read(reply);
        }
        Ok(())
    }

    fn send(&mut self, message: Message) {
        let to = message.to;
        let is_snapshot = matches!(message.body, MessageBody::InstallSnapshot { .. });
        let mut outcome = SnapshotOutcome::Arrived;
        self.peers.cluster = self.cluster();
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
            Payload::Command(command) => self.state.apply(command)?,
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
            Decision::Transfer(successor) => {
                self.raft.transfer_leader(successor)?;
                respond(reply, Response::Retry("the leader is stepping down".into()));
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

    fn start_read(&mut self, reply: Reply) -> Result<()> {
        let context = u64::to_le_bytes(system::random()).to_vec();
        match self.raft.read_index(context.clone()) {
            Ok(()) => self.reads.insert(context, reply),
            Err(error) if error.is_fatal() => return Err(error.into()),
            Err(error) => respond(reply, Response::Retry(error.to_string())),
        }
        Ok(())
    }

    fn answer_read(&self, reply: Reply) {
        let sum = self.state.sum;
        respond(reply, Response::Done(format!("the sum is {sum}")));
    }
}

fn respond(reply: Reply, response: Response) {
    // This fails if the client has stopped waiting.
    let _ = reply.send(response);
}
