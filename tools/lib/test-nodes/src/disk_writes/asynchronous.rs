//! A node that lets other threads write to disk and apply entries (dissertation, section 10.2.1).
//!
//! Messages that do not depend on a write are sent immediately. Any other message is sent once the
//! write that it depends on has finished. Finished jobs must be reported to the engine in the order
//! in which the engine handed them out.
//!
//! The node does not start these threads itself. It only puts its jobs into two queues, from which
//! a thread or a test takes them.

use std::collections::VecDeque;
use std::fmt;
use std::sync::mpsc::{Receiver, channel};

use raft_kernel::{MemoryStorage, Message, NodeId, Status, StorageWrites};

use super::engine::Engine;
use super::{AppendJob, Applied, ApplyJob, Written};
use crate::cluster::{Post, Promise, Proposal, Replica};
use crate::snapshots::{StateMachine, send};
use crate::{Result, Turn};

/// A node that never waits for its disk or its state machine.
pub struct Asynchronous<M> {
    engine: Engine,
    /// Jobs for the append thread, oldest first.
    pub to_append: VecDeque<AppendJob>,
    /// Jobs for the apply thread, oldest first.
    pub to_apply: VecDeque<ApplyJob<M>>,
}

impl<M: StateMachine> Asynchronous<M> {
    /// Creates a founding member of a new cluster. Every founder must be given the same `voters`,
    /// its own id included.
    pub fn found(id: NodeId, voters: &[NodeId], seed: u64, storage: MemoryStorage) -> Result<Self> {
        let mut node = Asynchronous {
            engine: Engine::start(id, seed, storage, StorageWrites::Asynchronous)?,
            to_append: VecDeque::new(),
            to_apply: VecDeque::new(),
        };
        node.engine.found(voters)?;
        Ok(node)
    }

    /// Handles a result of the append thread.
    ///
    /// # Errors
    /// If the engine or the storage fails. The node must then stop.
    pub fn written(&mut self, written: Written) -> Result<()> {
        match written {
            Written::Work { ack, received } => {
                self.engine.raft.appended(ack)?;
                if let Some(snapshot) = received {
                    self.engine.received(&snapshot);
                    // The apply queue stays in log order: entries older than the snapshot were
                    // queued earlier, and newer entries will be queued later.
                    self.to_apply.push_back(ApplyJob::Restore(snapshot));
                }
            }
            Written::OwnSnapshot(snapshot) => self.engine.forget(snapshot.index)?,
        }
        Ok(())
    }

    /// Handles a result of the apply thread.
    ///
    /// # Errors
    /// If the engine or the storage fails. The node must then stop.
    pub fn applied(&mut self, applied: Applied) -> Result<()> {
        match applied {
            Applied::Work { ack, entries, made } => {
                self.engine.applied(&entries)?;
                self.engine.raft.applied(ack)?;
                if let (Some(data), Some(last)) = (made, entries.last())
                    && let Some(snapshot) = self.engine.own_snapshot(last.index, data)
                {
                    self.to_append.push_back(AppendJob::OwnSnapshot(snapshot));
                }
            }
            Applied::Restored(index) => self.engine.restored(index),
            Applied::Shown => {}
        }
        Ok(())
    }

    /// Adds a job that calls `look` with the state machine. The jobs that are already in the queue
    /// run first. The result arrives on the returned channel.
    pub fn look<R: Send + 'static>(
        &mut self,
        look: impl FnOnce(&M) -> R + Send + 'static,
    ) -> Receiver<R> {
        let (answer, answered) = channel();
        let show = Box::new(move |machine: &M| drop(answer.send(look(machine))));
        self.to_apply.push_back(ApplyJob::Show(show));
        answered
    }

    /// Returns the number of jobs queued for the append thread and for the apply thread.
    pub fn waiting_jobs(&self) -> (usize, usize) {
        (self.to_append.len(), self.to_apply.len())
    }

    /// Removes and returns the jobs for the append thread. For callers that drive the node without
    /// threads.
    pub fn append_jobs(&mut self) -> impl Iterator<Item = AppendJob> {
        self.to_append.drain(..)
    }

    /// Removes and returns the jobs for the apply thread. For callers that drive the node without
    /// threads.
    pub(super) fn apply_jobs(&mut self) -> impl Iterator<Item = ApplyJob<M>> {
        self.to_apply.drain(..)
    }
}

impl<M: StateMachine> Replica for Asynchronous<M> {
    type Command = M::Command;

    // ANCHOR: turn
    fn turn(&mut self, post: &mut dyn Post) -> Result<Option<Turn>> {
        let engine = &mut self.engine;
        if !engine.raft.has_ready() {
            return Ok(None);
        }
        let ready = engine.raft.ready()?;
        let turn = Turn::of(&ready);

        // Send the messages that do not depend on a write. The append thread sends the rest.
        for message in ready.messages {
            send(&mut engine.raft, post, message);
        }

        // Persist and apply: leave these steps to the append thread and the apply thread.
        if !ready.append.is_empty() {
            self.to_append.push_back(AppendJob::Work(ready.append));
        }
        if !ready.apply.is_empty() {
            self.to_apply.push_back(ApplyJob::Work(ready.apply));
        }
        Ok(Some(turn))
    }
    // ANCHOR_END: turn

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

impl<M> fmt::Display for Asynchronous<M> {
    fn fmt(&self, f: &mut fmt::Formatter<'_>) -> fmt::Result {
        self.engine.fmt(f)
    }
}
