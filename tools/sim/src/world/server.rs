//! A simulated server: the engine's node, together with a disk, a state machine and the loop that
//! drives the node.
//!
//! A synchronous node does nothing else during a write. Inputs, including ticks, wait in its inbox.
//! An asynchronous node continues to run.

use std::collections::VecDeque;
use std::sync::{Arc, Mutex, PoisonError};

use raft_kernel::{
    AppendAck, AppendMessages, AppendWork, ApplyWork, Bytes, CommitMessages, ConfChange, ConfState,
    Config, Error, Event, InflightLimit, Message, NodeId, RawNode, ReadMode, Ready, StorageWrites,
    Term, WriteTimeout,
};

use super::disk::Disk;
use super::founders::WithFounders;
use super::machine::Machine;
use super::watch::Timer;
use crate::plan::{Moment, NodeSettings, Settings};
use crate::random::mix;

/// An input to a node.
#[derive(Debug)]
pub(super) enum Input {
    Tick,
    Message {
        message: Message,
        sent: Moment,
    },
    Write {
        client: u8,
        /// The client's number for the request.
        number: u32,
        command: Bytes,
    },
    Read {
        client: u8,
        context: Bytes,
    },
    Change(ConfChange),
    Transfer(NodeId),
    Campaign,
    ForgetLeader,
    Unreachable(NodeId),
    Reported {
        about: NodeId,
        arrived: bool,
    },
}

/// The leader from which a node last heard.
#[derive(Clone, Copy, Debug)]
pub(super) struct HeardLeader {
    pub(super) id: NodeId,
    pub(super) term: Term,
    /// The number of ticks since the node last heard from this leader.
    pub(super) ticks: u32,
}

pub(super) struct Server {
    pub(super) id: NodeId,
    pub(super) settings: NodeSettings,
    pub(super) disk: Disk,
    /// In a lesson: the members before the first entry.
    pub(super) founders: ConfState,
    /// In a lesson: the number of ticks by which election timeouts vary.
    pub(super) spread: Option<u32>,
    /// `None` while the node is down.
    pub(super) node: Option<RawNode<WithFounders>>,
    /// The number of times that the node has been started.
    pub(super) start: u32,
    pub(super) machine: Machine,
    /// The inputs that a synchronous node has not processed yet.
    pub(super) inbox: VecDeque<Input>,
    /// The `Ready` that a synchronous node is writing.
    pub(super) writing: Option<Ready>,
    /// The pending writes of an asynchronous node. The first one is in progress.
    pub(super) appends: VecDeque<AppendWork>,
    /// The acknowledgements of completed writes that the node has not received yet.
    pub(super) acks: VecDeque<AppendAck>,
    pub(super) applies: VecDeque<ApplyWork>,
    /// The event in the plan that makes the node crash during its next write.
    pub(super) crashes_in_write: Option<usize>,
    /// Whether the current write is overdue because the disk hangs.
    pub(super) waits_for_disk: bool,
    /// The leader from which this node last heard, if lease-based reads are on. `None` after a
    /// leadership transfer.
    pub(super) heard_leader: Option<HeardLeader>,
    /// Whether the next iteration of the loop is already scheduled.
    pub(super) turn_is_due: bool,
    events: Arc<Mutex<Vec<Event>>>,
    spare: Vec<Event>,
}

impl Server {
    pub(super) fn new(id: NodeId, settings: NodeSettings, disk: Disk) -> Self {
        Server {
            id,
            settings,
            disk,
            founders: ConfState::default(),
            spread: None,
            node: None,
            start: 0,
            machine: Machine::default(),
            inbox: VecDeque::new(),
            writing: None,
            appends: VecDeque::new(),
            acks: VecDeque::new(),
            applies: VecDeque::new(),
            crashes_in_write: None,
            waits_for_disk: false,
            heard_leader: None,
            turn_is_due: false,
            events: Arc::default(),
            spare: Vec::new(),
        }
    }

    /// Returns `true` if the node cannot process an input now.
    pub(super) fn is_busy(&self) -> bool {
        self.writing.is_some()
    }

    /// Returns `true` if the node is running and has no work.
    pub(super) fn rests(&self) -> bool {
        self.node.is_some()
            && self.writing.is_none()
            && self.appends.is_empty()
            && self.acks.is_empty()
            && self.applies.is_empty()
    }

    /// Returns `true` if the node is running and has been started exactly `start` times.
    pub(super) fn runs(&self, start: u32) -> bool {
        self.node.is_some() && self.start == start
    }

    /// Returns the current write.
    pub(super) fn under_way(&self) -> Option<&AppendWork> {
        let synchronous = self.writing.as_ref().map(|ready| &ready.append);
        synchronous.or_else(|| self.appends.front())
    }

    pub(super) fn forget_work(&mut self) {
        self.node = None;
        self.inbox.clear();
        self.writing = None;
        self.appends.clear();
        self.acks.clear();
        self.applies.clear();
        self.crashes_in_write = None;
        self.waits_for_disk = false;
        self.heard_leader = None;
        self.turn_is_due = false;
    }

    /// Starts the node from its disk.
    pub(super) fn boot(&mut self, shared: &Settings, keeps_machine: bool) -> Result<(), Error> {
        let snapshot = self.disk.snapshot();
        if !keeps_machine || self.machine.applied < snapshot.index {
            self.machine = Machine::restored(&snapshot);
        }
        if self.machine.applied == 0 {
            self.machine.conf_state = self.founders.clone();
        }
        self.start += 1;
        let mut config = self.config(shared);
        config.applied = if keeps_machine {
            self.machine.applied
        } else {
            0
        };
        self.lock().clear();
        let events = Arc::clone(&self.events);
        let sink = move |event| {
            let mut events = events.lock().unwrap_or_else(PoisonError::into_inner);
            events.push(event);
        };
        let storage = WithFounders {
            log: self.disk.written.clone(),
            founders: self.founders.clone(),
        };
        let mut node = RawNode::with_events(&config, storage, sink)?;
        if shared.bootstraps && self.id <= shared.voters {
            // Call `bootstrap` after every start, because a crash may have torn the first write.
            match node.bootstrap((1..=shared.voters).map(|id| (id, ""))) {
                Ok(()) | Err(Error::AlreadyBootstrapped) => {}
                Err(error) => return Err(error),
            }
        }
        self.node = Some(node);
        Ok(())
    }

    fn lock(&self) -> std::sync::MutexGuard<'_, Vec<Event>> {
        self.events.lock().unwrap_or_else(PoisonError::into_inner)
    }

    /// Returns the engine events since the last call. Pass the list to [`Server::return_events`]
    /// afterwards, so that its memory can be reused.
    pub(super) fn take_events(&mut self) -> Vec<Event> {
        let spare = std::mem::take(&mut self.spare);
        let mut events = self.events.lock().unwrap_or_else(PoisonError::into_inner);
        std::mem::replace(&mut *events, spare)
    }

    pub(super) fn return_events(&mut self, mut events: Vec<Event>) {
        events.clear();
        self.spare = events;
    }

    /// Returns the election timer of the node after its latest start.
    pub(super) fn timer(&self, shared: &Settings) -> Timer {
        let seed = self.config(shared).seed;
        let spread = self.spread.unwrap_or(shared.election_ticks);
        Timer::new(shared.election_ticks, spread, seed, self.id)
    }

    fn config(&self, shared: &Settings) -> Config {
        let own = &self.settings;
        Config {
            // Use a different seed after every start, as the engine recommends for nodes that serve
            // reads.
            seed: mix(own.seed ^ u64::from(self.start)),
            election_ticks: shared.election_ticks,
            write_timeout: match shared.write_timeout {
                0 => WriteTimeout::Never,
                ticks => WriteTimeout::Ticks(ticks),
            },
            heartbeat_ticks: own.heartbeat_ticks,
            storage_writes: if own.asynchronous {
                StorageWrites::Asynchronous
            } else {
                StorageWrites::Synchronous
            },
            append_messages: if own.message_per_proposal {
                AppendMessages::PerProposal
            } else {
                AppendMessages::PerReady
            },
            commit_messages: if own.piggybacked_commits {
                CommitMessages::Piggybacked
            } else {
                CommitMessages::Immediate
            },
            max_message_bytes: own.max_message_bytes,
            max_applying_bytes: own.max_applying_bytes,
            max_uncommitted_bytes: own.max_uncommitted_bytes,
            inflight: InflightLimit {
                messages: usize::try_from(own.inflight_messages).unwrap_or(usize::MAX),
                bytes: own.inflight_bytes,
            },
            check_quorum: shared.check_quorum,
            pre_vote: shared.pre_vote,
            reads: if shared.lease {
                ReadMode::Lease
            } else {
                ReadMode::Safe
            },
            max_pending_reads: usize::try_from(own.max_pending_reads).unwrap_or(usize::MAX),
            forward_proposals: own.forward_proposals,
            step_down_on_removal: shared.step_down_on_removal,
            ..Config::new(self.id)
        }
    }
}
