//! A loop that writes, sends and applies in a single thread.
//!
//! It uses the same engine, disk and state machine as the asynchronous loop.

use std::fmt;

use raft_kernel::{Message, NodeId, Status, StorageWrites};

use super::engine::Engine;
use super::{Disk, Hands, Write};
use crate::cluster::{Post, Promise, Proposal, Replica};
use crate::snapshots::{StateMachine, send};
use crate::{Result, Turn};

/// A node that waits for its disk and its state machine.
pub struct Synchronous<M, D> {
    engine: Engine,
    hands: Hands<M, D>,
}

impl<M: StateMachine, D: Disk> Synchronous<M, D> {
    /// Creates a founding member of a new cluster. Every founder must be given the same `voters`,
    /// its own id included.
    pub fn found(id: NodeId, voters: &[NodeId], seed: u64, hands: Hands<M, D>) -> Result<Self> {
        let storage = hands.disk.storage().clone();
        let mut node = Synchronous {
            engine: Engine::start(id, seed, storage, StorageWrites::Synchronous)?,
            hands,
        };
        node.engine.found(voters)?;
        Ok(node)
    }

    /// The state machine, with all applied commands.
    fn machine(&self) -> &M {
        self.hands.machine.state()
    }
}

impl<M: StateMachine, D: Disk> Replica for Synchronous<M, D> {
    type Command = M::Command;

    fn turn(&mut self, post: &mut dyn Post) -> Result<Option<Turn>> {
        let (engine, Hands { disk, machine }) = (&mut self.engine, &mut self.hands);
        if !engine.raft.has_ready() {
            return Ok(None);
        }
        let mut ready = engine.raft.ready()?;
        let turn = Turn::of(&ready);

        // Persist, and wait for the disk.
        disk.write(&[Write::Work(&ready.append)])?;
        if let Some(snapshot) = &ready.append.snapshot {
            engine.received(snapshot);
            machine.restore(snapshot)?;
            engine.restored(snapshot.index);
        }

        for message in ready.take_messages() {
            send(&mut engine.raft, post, message);
        }

        // Apply, and wait for the state machine.
        let made = machine.apply(&ready.apply)?;
        engine.applied(&ready.apply.entries)?;

        engine.raft.advance(ready)?;
        if let (Some(data), Some(last)) = (made, turn.committed.last())
            && let Some(snapshot) = engine.own_snapshot(last.index, data)
        {
            disk.write(&[Write::OwnSnapshot(&snapshot)])?;
            engine.forget(snapshot.index)?;
        }
        Ok(Some(turn))
    }

    fn tick(&mut self) -> Result<()> {
        self.engine.tick()
    }

    fn step(&mut self, message: Message) -> Result<()> {
        self.engine.step(message)
    }

    fn propose(&mut self, proposal: Proposal<M::Command>, promise: Promise) -> Result<()> {
        self.engine.propose(proposal.encoded(M::encode), promise)
    }

    fn status(&self) -> Status {
        self.engine.status()
    }
}

impl<M: StateMachine, D: Disk> fmt::Display for Synchronous<M, D> {
    fn fmt(&self, f: &mut fmt::Formatter<'_>) -> fmt::Result {
        write!(f, "{}, {}", self.engine, self.machine())
    }
}
