//! A node with everything that its caller provides: storage, a state machine, and the loop.

use std::collections::VecDeque;
use std::sync::{Arc, Mutex};

use raft_kernel::{
    AppendAck, AppendWork, ApplyWork, ConfState, Config, Error, Event, HardState, Index,
    MemoryStorage, Message, MessageBody, NodeId, RawNode, ReadState, Ready, Role, Snapshot,
    Storage, StorageWrites,
};

use super::machine::Machine;
use super::observer::Observer;
use super::shadow::Shadow;

/// The persistent and the volatile state of a server, and its pending work.
pub(crate) struct Server {
    pub(crate) config: Config,
    /// The state that has been written. A crash does not change it, except for a hard state that
    /// was not synced; see [`Server::crash_losing_unsynced`].
    pub(crate) storage: MemoryStorage,
    /// The hard state at the last synced write. A later write that only changed the commit index
    /// can be lost.
    synced: HardState,
    /// How many times the storage has been synced.
    pub(crate) syncs: u32,
    /// `None` while the server is down.
    pub(crate) node: Option<RawNode<MemoryStorage>>,
    pub(crate) machine: Machine,
    pub(crate) shadow: Shadow,
    /// How many times the server has started. Some checks treat a restarted node as a different
    /// node.
    pub(crate) starts: u32,
    pub(crate) appends: VecDeque<AppendWork>,
    /// Writes that are complete but not acknowledged yet.
    pub(crate) written: VecDeque<AppendAck>,
    pub(crate) applies: VecDeque<ApplyWork>,
    /// The reads that the node has answered.
    pub(crate) reads: Vec<ReadState>,
    /// Whether `Network::work` leaves all writes pending, as if the disk were slow.
    pub(crate) holds_appends: bool,
    /// Whether `Network::work` leaves committed entries unapplied.
    pub(crate) holds_applies: bool,
    /// Ticks since the node last heard from a leader or granted a vote.
    ticks_without_leader: u32,
    events: Arc<Mutex<Vec<Event>>>,
}

/// What happens to the state machine when its server restarts.
#[derive(Clone, Copy, Debug, PartialEq, Eq)]
pub(crate) enum MachineFate {
    /// Its state is still there, because it was persisted separately.
    Survived,
    /// It starts from the latest snapshot.
    Lost,
}

impl Server {
    pub(crate) fn new(config: Config, storage: MemoryStorage) -> Self {
        let mut server = Server {
            config,
            synced: storage.hard_state(),
            syncs: 0,
            storage,
            node: None,
            machine: Machine::default(),
            shadow: Shadow::default(),
            starts: 0,
            appends: VecDeque::new(),
            written: VecDeque::new(),
            applies: VecDeque::new(),
            reads: Vec::new(),
            holds_appends: false,
            holds_applies: false,
            ticks_without_leader: 0,
            events: Arc::default(),
        };
        server.start(MachineFate::Lost);
        server
    }

    pub(crate) fn id(&self) -> NodeId {
        self.config.id
    }

    pub(crate) fn is_async(&self) -> bool {
        self.config.storage_writes == StorageWrites::Asynchronous
    }

    /// Stops the server abruptly, discarding its pending work.
    pub(crate) fn crash(&mut self) {
        self.node = None;
        self.appends.clear();
        self.written.clear();
        self.applies.clear();
    }

    /// Stops the server, and also loses writes that were not synced.
    pub(crate) fn crash_losing_unsynced(&mut self) {
        self.crash();
        self.storage.set_hard_state(self.synced);
    }

    pub(crate) fn start(&mut self, machine: MachineFate) {
        self.crash();
        self.config.applied = match machine {
            MachineFate::Survived => self.machine.applied,
            MachineFate::Lost => {
                self.machine = Machine::restored(&self.snapshot());
                0
            }
        };
        let events = Arc::clone(&self.events);
        let sink = move |event| events.lock().expect("no sink panics").push(event);
        let node = RawNode::with_events(&self.config, self.storage.clone(), sink);
        self.node =
            Some(node.unwrap_or_else(|error| panic!("n{} does not start: {error}", self.id())));
        self.shadow = Shadow::of(&self.storage);
        self.starts += 1;
    }

    pub(crate) fn snapshot(&self) -> Snapshot {
        self.storage
            .snapshot()
            .expect("memory storage does not fail")
    }

    /// Returns the running node.
    pub(crate) fn node(&mut self) -> &mut RawNode<MemoryStorage> {
        self.node.as_mut().expect("a running server")
    }

    /// Returns the node's events since the last call.
    pub(crate) fn take_events(&mut self) -> Vec<Event> {
        std::mem::take(&mut self.events.lock().expect("no sink panics"))
    }

    pub(crate) fn tick(&mut self) {
        self.ticks_without_leader += 1;
        self.node().tick().expect("a tick");
    }

    /// Passes a message to the running node. Checks that the node ignores a candidate only if it is
    /// the leader or has recently heard from one: otherwise, a dead leader could block the election
    /// of its successor.
    pub(crate) fn step(&mut self, message: Message) -> Result<(), Error> {
        let is_from_leader = matches!(
            message.body,
            MessageBody::AppendEntries { .. }
                | MessageBody::Heartbeat { .. }
                | MessageBody::InstallSnapshot { .. }
        );
        if is_from_leader && message.term >= self.node().term() {
            self.ticks_without_leader = 0;
        }
        let is_leader = self.node().role() == Role::Leader;
        let earlier = self.events.lock().expect("no sink panics").len();
        let result = self.node().step(message);
        let events = self.events.lock().expect("no sink panics")[earlier..].to_vec();
        for event in events {
            match event {
                // A duplicated vote request restarts the timer, as a duplicated heartbeat does.
                Event::Voted {
                    pre_vote: false,
                    granted: true,
                    ..
                } => self.ticks_without_leader = 0,
                Event::IgnoredCandidate { candidate } => assert!(
                    is_leader || self.ticks_without_leader < self.config.election_ticks,
                    "n{} ignores n{candidate}, although it has not heard from a leader for {} ticks",
                    self.id(),
                    self.ticks_without_leader
                ),
                _ => {}
            }
        }
        result
    }

    /// Processes a `Ready`, if there is one, and returns the messages to send.
    pub(crate) fn turn(&mut self, observer: &mut Observer) -> Option<Vec<Message>> {
        let node = self.node.as_mut()?;
        if !node.has_ready() {
            return None;
        }
        let ready = node.ready().expect("a Ready");
        self.shadow.follow(&ready);
        self.reads.extend(ready.read_states.iter().cloned());
        observer.saw_ready(self, &ready);
        if self.is_async() {
            Some(self.queue(ready))
        } else {
            Some(self.finish(ready, observer))
        }
    }

    fn finish(&mut self, mut ready: Ready, observer: &mut Observer) -> Vec<Message> {
        self.write(&ready.append);
        let messages = ready.take_messages().collect();
        self.apply(&ready.apply, observer);
        self.node().advance(ready).expect("a processed `Ready`");
        messages
    }

    fn queue(&mut self, ready: Ready) -> Vec<Message> {
        if !ready.append.is_empty() {
            self.appends.push_back(ready.append);
        }
        if !ready.apply.is_empty() {
            self.applies.push_back(ready.apply);
        }
        ready.messages
    }

    fn write(&mut self, work: &AppendWork) {
        if let Some(snapshot) = work.snapshot.as_deref() {
            self.machine = Machine::restored(snapshot);
            let stored = self.storage.apply_snapshot(snapshot.clone());
            stored.expect("a newer snapshot");
        }
        let stored = self.storage.append(&work.entries);
        stored.expect("entries that follow the log");
        if let Some(hard_state) = work.hard_state {
            self.storage.set_hard_state(hard_state);
        }
        if work.must_sync {
            self.sync();
        }
    }

    /// Makes all writes so far durable.
    pub(crate) fn sync(&mut self) {
        self.synced = self.storage.hard_state();
        self.syncs += 1;
    }

    fn apply(&mut self, work: &ApplyWork, observer: &mut Observer) {
        for entry in &work.entries {
            if entry.index <= self.machine.applied {
                // A snapshot that was written in the meantime includes the entry.
                continue;
            }
            assert!(
                observer.is_off || entry.index == self.machine.applied + 1,
                "entries are applied one after the other, but {} follows {}",
                entry.index,
                self.machine.applied
            );
            self.machine.apply(entry);
            let id = self.id();
            let Some(change) = entry.conf_change() else {
                observer.saw_applied(id, entry);
                continue;
            };
            match self.node().apply_conf_change(change) {
                Ok(state) => self.machine.conf_state = state,
                // All nodes ignore an invalid change.
                Err(Error::ConfChange(_)) => {}
                Err(error) => panic!("n{id} cannot apply a change: {error}"),
            }
            observer.saw_applied(id, entry);
            observer.saw_configuration(self);
        }
    }

    /// Completes the oldest write without acknowledging it, and returns the messages that depended
    /// on it.
    pub(crate) fn write_oldest(&mut self) -> Option<Vec<Message>> {
        let work = self.appends.pop_front()?;
        self.write(&work);
        let messages = work.messages().cloned().collect();
        self.written.push_back(work.done());
        Some(messages)
    }

    /// Acknowledges the oldest completed write.
    pub(crate) fn acknowledge_oldest(&mut self) -> Option<()> {
        let ack = self.written.pop_front()?;
        self.node().appended(ack).expect("a completed write");
        Some(())
    }

    /// Applies and acknowledges the oldest entries that were handed out.
    pub(crate) fn apply_oldest(&mut self, observer: &mut Observer) -> Option<()> {
        let work = self.applies.pop_front()?;
        self.apply(&work, observer);
        self.node().applied(work.done()).expect("applied entries");
        Some(())
    }

    /// Creates a snapshot of the state machine, and compacts the log, keeping the last `keep`
    /// entries that the snapshot covers. Does nothing if no entry was applied since the last
    /// snapshot.
    pub(crate) fn compact(&mut self, keep: u64) {
        let index = self.machine.applied;
        let data = self.machine.snapshot_data();
        let conf_state: ConfState = self.machine.conf_state.clone();
        if self
            .storage
            .create_snapshot(index, conf_state, data)
            .is_ok()
        {
            self.forget_up_to(index.saturating_sub(keep));
        }
    }

    fn forget_up_to(&mut self, index: Index) {
        if index
            >= self
                .storage
                .first_index()
                .expect("memory storage does not fail")
        {
            self.storage
                .compact(index)
                .expect("entries in the snapshot");
        }
    }
}
