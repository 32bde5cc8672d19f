//! Nodes with deliberate defects. The simulation must detect each defect; otherwise, its checks
//! would prove nothing.
//!
//! [`ALL`] lists the defects. `examples/seeds-that-see.rs` counts how many seeds expose each
//! defect.

use std::fmt;
use std::marker::PhantomData;

use ch01_single_node_cluster::{Result, Turn};
use ch05_two_node_cluster::{Post, Promise, Proposal, Replica, Undelivered};
use ch06_two_node_snapshot::StateMachine;
use ch07_detour_change_state_machine::{Paced, Sum};
use raft_kernel::{
    AppendOutcome, Entry, HardState, Index, MemoryResult, MemoryStorage, Message, MessageBody,
    NodeId, Payload, Snapshot, Status, Storage, VoteOutcome,
};

use crate::Simulated;
use crate::runs::{Run, run};

/// A defect of a node. The default methods leave the behaviour unchanged.
pub trait Defect: Send + 'static {
    /// Returns what is left of the storage after a crash.
    fn left(storage: MemoryStorage) -> MemoryStorage {
        storage
    }

    /// Changes a message before it is sent, or drops it.
    fn sent(message: Message) -> Option<Message> {
        Some(message)
    }

    /// Changes the sum that the node reports.
    fn told(total: u64) -> u64 {
        total
    }

    /// Runs before every tick. An error stops the node.
    fn tick(_: &Status) -> Result<()> {
        Ok(())
    }

    /// Runs one turn of the node's loop.
    fn turn(node: &mut Paced<Sum>, post: &mut dyn Post) -> Result<Option<Turn>> {
        node.turn(post)
    }
}

/// Chapter 7's node with the defect `D`.
pub struct Broken<D> {
    node: Paced<Sum>,
    defect: PhantomData<D>,
}

/// A description of each defect, and the function that runs a cluster of nodes with that defect.
pub const ALL: [(&str, Run); 8] = [
    ("sends before it persists", run::<Broken<SendsFirst>>),
    ("forgets its vote in a crash", run::<Broken<ForgetsItsVote>>),
    (
        "forgets everything in a crash",
        run::<Broken<ForgetsEverything>>,
    ),
    (
        "loses its last entry in a crash",
        run::<Broken<LosesItsLastEntry>>,
    ),
    (
        "restarts without the sum in its snapshot",
        run::<Broken<ForgetsItsSum>>,
    ),
    ("grants every vote", run::<Broken<VotesForAll>>),
    (
        "acknowledges entries that it lacks",
        run::<Broken<AcceptsAll>>,
    ),
    ("flips a bit in each command", run::<Broken<FlipsABit>>),
];

// A defect in the order of the loop's steps.

/// The node sends messages before it has persisted the hard state that they depend on.
pub struct SendsFirst;

impl Defect for SendsFirst {
    fn turn(node: &mut Paced<Sum>, post: &mut dyn Post) -> Result<Option<Turn>> {
        let storage = node.storage().clone();
        let earlier = storage.hard_state();
        node.turn(&mut TooEarly {
            post,
            storage,
            earlier,
        })
    }
}

/// Restores the old hard state while it sends a message, as if the new one were not written yet.
struct TooEarly<'a> {
    post: &'a mut dyn Post,
    storage: MemoryStorage,
    earlier: HardState,
}

impl Post for TooEarly<'_> {
    fn send(&mut self, message: Message) -> std::result::Result<(), Undelivered> {
        let written = self.storage.hard_state();
        self.storage.set_hard_state(self.earlier);
        let sent = self.post.send(message);
        self.storage.set_hard_state(written);
        sent
    }
}

// Defects that lose stored data in a crash.

/// The node loses its vote in a crash, so it may vote twice in a term.
pub struct ForgetsItsVote;

impl Defect for ForgetsItsVote {
    fn left(storage: MemoryStorage) -> MemoryStorage {
        let kept = storage.hard_state();
        storage.set_hard_state(HardState { vote: None, ..kept });
        storage
    }
}

/// The node loses its whole storage in a crash.
pub struct ForgetsEverything;

impl Defect for ForgetsEverything {
    fn left(_: MemoryStorage) -> MemoryStorage {
        MemoryStorage::new()
    }
}

/// The node loses its last entry in a crash, as if the disk had confirmed a write before the data
/// was durable.
pub struct LosesItsLastEntry;

impl Defect for LosesItsLastEntry {
    fn left(storage: MemoryStorage) -> MemoryStorage {
        let shorter = || {
            let (first, last) = (storage.first_index()?, storage.last_index()?);
            copy(&storage, storage.snapshot()?, last.max(first) - 1)
        };
        shorter().unwrap_or(storage)
    }
}

/// A crash erases the sum in the node's snapshot, so the state machine restarts at 0.
pub struct ForgetsItsSum;

impl Defect for ForgetsItsSum {
    fn left(storage: MemoryStorage) -> MemoryStorage {
        let empty = || {
            let data = Sum::default().snapshot().into();
            let snapshot = storage.snapshot()?;
            let last = storage.last_index()?;
            copy(&storage, Snapshot { data, ..snapshot }, last)
        };
        empty().unwrap_or(storage)
    }
}

/// Copies the storage, but replaces its snapshot and leaves out the entries after `last`.
fn copy(storage: &MemoryStorage, snapshot: Snapshot, last: Index) -> MemoryResult<MemoryStorage> {
    let copy = MemoryStorage::from_snapshot(snapshot);
    copy.append(&storage.entries(storage.first_index()?..last + 1, u64::MAX)?)?;
    let hard_state = storage.hard_state();
    copy.set_hard_state(HardState {
        commit: hard_state.commit.min(last),
        ..hard_state
    });
    Ok(copy)
}

// Defects in messages.

/// The node grants every vote that a candidate requests.
pub struct VotesForAll;

impl Defect for VotesForAll {
    fn sent(mut message: Message) -> Option<Message> {
        if let MessageBody::RequestVoteResponse(outcome) = &mut message.body {
            *outcome = VoteOutcome::Granted;
        }
        Some(message)
    }
}

/// Instead of rejecting an `AppendEntries` message, the node acknowledges all entries up to
/// `prev_index`, although it lacks some of them.
pub struct AcceptsAll;

impl Defect for AcceptsAll {
    fn sent(mut message: Message) -> Option<Message> {
        if let MessageBody::AppendEntriesResponse(outcome) = &mut message.body
            && let AppendOutcome::Rejected { prev_index, .. } = *outcome
        {
            *outcome = AppendOutcome::Accepted {
                match_index: prev_index,
            };
        }
        Some(message)
    }
}

/// The node flips one bit in every command that it sends. Without checksums, a faulty network or
/// faulty memory could do the same.
pub struct FlipsABit;

impl Defect for FlipsABit {
    fn sent(mut message: Message) -> Option<Message> {
        if let MessageBody::AppendEntries { entries, .. } = &mut message.body {
            *entries = entries.iter().map(flipped).collect();
        }
        Some(message)
    }
}

fn flipped(entry: &Entry) -> Entry {
    let mut entry = entry.clone();
    if let Payload::Command(command) = &entry.payload {
        let mut bytes = command.to_vec();
        if let Some(first) = bytes.first_mut() {
            *first ^= 1;
        }
        entry.payload = Payload::Command(bytes.into());
    }
    entry
}

impl<D: Defect> Broken<D> {
    fn of(node: Paced<Sum>) -> Self {
        Broken {
            node,
            defect: PhantomData,
        }
    }
}

impl<D: Defect> Simulated for Broken<D> {
    fn found(id: NodeId, voters: &[NodeId], seed: u64, pace: u64) -> Result<Self> {
        Ok(Broken::of(Simulated::found(id, voters, seed, pace)?))
    }

    fn start(id: NodeId, seed: u64, pace: u64, storage: MemoryStorage) -> Result<Self> {
        Ok(Broken::of(Simulated::start(id, seed, pace, storage)?))
    }

    fn storage(&self) -> &MemoryStorage {
        self.node.storage()
    }

    fn total(&self) -> u64 {
        D::told(self.node.total())
    }

    fn stop(self) -> MemoryStorage {
        D::left(self.node.stop())
    }
}

impl<D: Defect> Replica for Broken<D> {
    type Command = u64;

    fn tick(&mut self) -> Result<()> {
        D::tick(&self.status())?;
        self.node.tick()
    }

    fn step(&mut self, message: Message) -> Result<()> {
        self.node.step(message)
    }

    fn propose(&mut self, proposal: Proposal<u64>, promise: Promise) -> Result<()> {
        self.node.propose(proposal, promise)
    }

    fn turn(&mut self, post: &mut dyn Post) -> Result<Option<Turn>> {
        D::turn(&mut self.node, &mut Altering::<D>(post, PhantomData))
    }

    fn status(&self) -> Status {
        self.node.status()
    }
}

impl<D: Defect> fmt::Display for Broken<D> {
    fn fmt(&self, f: &mut fmt::Formatter<'_>) -> fmt::Result {
        self.node.fmt(f)
    }
}

struct Altering<'a, D>(&'a mut dyn Post, PhantomData<D>);

impl<D: Defect> Post for Altering<'_, D> {
    fn send(&mut self, message: Message) -> std::result::Result<(), Undelivered> {
        match D::sent(message) {
            Some(message) => self.0.send(message),
            None => Ok(()),
        }
    }
}
