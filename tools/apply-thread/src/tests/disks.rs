//! A disk that a test can block, and a follower for which the test plays the leader.

use std::sync::{Arc, Condvar, Mutex, MutexGuard, PoisonError};
use std::time::{Duration, Instant};

use crossbeam_channel::Receiver;
use raft_kernel::{Entries, Entry, Index, MemoryStorage, Message, MessageBody, Payload, Term};
use test_nodes::Result;
use test_nodes::cluster::Post;
use test_nodes::disk_writes::{Asynchronous, Disk, Hands, SlowDisk, Write};
use test_nodes::snapshots::{StateMachine, Sum};

use crate::clock::Clock;
use crate::member::{Member, TIMEOUT};
use crate::network::Network;
use crate::threads;

/// Blocks a disk's durable writes while closed.
#[derive(Clone, Default)]
pub(crate) struct Gate(Arc<(Mutex<State>, Condvar)>);

#[derive(Default)]
struct State {
    closed: bool,
    /// Whether a write is blocked.
    waiting: bool,
}

impl Gate {
    fn state(&self) -> MutexGuard<'_, State> {
        self.0.0.lock().unwrap_or_else(PoisonError::into_inner)
    }

    /// Blocks writes until the returned guard is dropped. Declare the guard after the node, so that
    /// the gate opens before the node is dropped and a failing test does not hang.
    #[must_use]
    pub(crate) fn close(&self) -> Closed {
        self.state().closed = true;
        Closed(self.clone())
    }

    /// Waits until a write is blocked.
    pub(crate) fn wait_for_write(&self) {
        let waited = self
            .0
            .1
            .wait_timeout_while(self.state(), TIMEOUT, |state| !state.waiting);
        let (_state, timeout) = waited.unwrap_or_else(PoisonError::into_inner);
        assert!(!timeout.timed_out(), "the disk got no write in time");
    }

    fn pass(&self) {
        let mut state = self.state();
        state.waiting = true;
        self.0.1.notify_all();
        let passed = self.0.1.wait_while(state, |state| state.closed);
        passed.unwrap_or_else(PoisonError::into_inner).waiting = false;
    }
}

/// A guard that keeps a gate closed until dropped.
pub(crate) struct Closed(Gate);

impl Drop for Closed {
    fn drop(&mut self) {
        self.0.state().closed = false;
        self.0.0.1.notify_all();
    }
}

/// A disk whose durable writes wait for a [`Gate`].
struct GatedDisk {
    disk: SlowDisk,
    gate: Gate,
}

impl Disk for GatedDisk {
    fn write(&mut self, writes: &[Write<'_>]) -> Result<()> {
        if writes.iter().any(Write::must_sync) {
            self.gate.pass();
        }
        self.disk.write(writes)
    }

    fn storage(&self) -> &MemoryStorage {
        self.disk.storage()
    }
}

/// A two-node cluster in which the test acts as the leader, node 1. The follower, node 2, runs on
/// threads and has a [`Gate`] on its disk.
pub(crate) struct TestLeader {
    pub(crate) follower: Member<Asynchronous<Sum>>,
    pub(crate) gate: Gate,
    network: Network,
    inbox: Receiver<Message>,
    _clock: Clock,
}

/// The index of the last bootstrap entry.
pub(crate) const FOUNDED: Index = 2;
const TERM: Term = 2;

impl TestLeader {
    /// Starts the follower. It has the bootstrap entries and knows the leader's term.
    pub(crate) fn new() -> Self {
        // This clock does not tick during a test.
        let clock = Clock::start(Duration::from_secs(3600));
        let (network, gate) = (Network::default(), Gate::default());
        let storage = MemoryStorage::new();
        let disk = GatedDisk {
            disk: SlowDisk {
                storage: storage.clone(),
                delay: Duration::ZERO,
            },
            gate: gate.clone(),
        };
        let hands = Hands::new(disk, u64::MAX).expect("a new disk");
        let node = Asynchronous::found(2, &[1, 2], 1, storage).expect("a founder");
        let (post, answers) = (network.clone(), network.clone());
        let run = move |node, lines| threads::run(node, &lines, hands, post, answers);
        let mut leader = TestLeader {
            inbox: network.open(1),
            follower: Member::start(node, &network, &clock, run),
            gate,
            network,
            _clock: clock,
        };
        leader.heartbeat();
        leader.receive(|body| matches!(body, MessageBody::HeartbeatResponse { .. }));
        // Make sure that the new term is written.
        leader.append(FOUNDED, 0, &[]);
        assert_eq!(leader.acknowledgement(), FOUNDED);
        leader
    }

    fn send(&mut self, body: MessageBody) {
        let message = Message {
            from: 1,
            to: 2,
            term: TERM,
            body,
        };
        self.network.send(message).expect("node 2 has room");
    }

    fn heartbeat(&mut self) {
        self.send(MessageBody::Heartbeat {
            commit: 0,
            read: None,
        });
    }

    /// Sends these numbers as the entries after `prev`.
    pub(crate) fn append(&mut self, prev: Index, commit: Index, numbers: &[u64]) {
        self.send(append_entries(prev, commit, numbers));
    }

    /// Returns the next message that matches `wanted`, discarding any before it.
    fn receive(&self, wanted: impl Fn(&MessageBody) -> bool) -> MessageBody {
        let deadline = Instant::now() + TIMEOUT;
        loop {
            let message = self
                .inbox
                .recv_deadline(deadline)
                .expect("node 2 sends a message");
            if wanted(&message.body) {
                return message.body;
            }
        }
    }

    /// Receives the next acknowledgement, and returns its index.
    pub(crate) fn acknowledgement(&self) -> Index {
        let is_response =
            |body: &MessageBody| matches!(body, MessageBody::AppendEntriesResponse(_));
        match self.receive(is_response) {
            MessageBody::AppendEntriesResponse(raft_kernel::AppendOutcome::Accepted {
                match_index,
            }) => match_index,
            other => panic!("the follower rejected the entries: {other:?}"),
        }
    }
}

fn append_entries(prev: Index, commit: Index, numbers: &[u64]) -> MessageBody {
    let entries = (prev + 1..).zip(numbers).map(|(index, number)| Entry {
        term: TERM,
        index,
        payload: Payload::Command(Sum::encode(number).into()),
    });
    MessageBody::AppendEntries {
        prev_index: prev,
        prev_term: if prev <= FOUNDED { 1 } else { TERM },
        commit,
        entries: entries.collect::<Entries>(),
    }
}
