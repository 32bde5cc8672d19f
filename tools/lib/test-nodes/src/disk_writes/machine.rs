//! A state machine that applies committed entries and takes snapshots.
//!
//! Both loops use this code. The synchronous loop calls it directly, and the
//! asynchronous loop calls it from the apply thread.

use raft_kernel::{ApplyWork, Bytes, Index, MemoryStorage, Payload, Snapshot, Storage};

use super::Disk;
use crate::Result;
use crate::snapshots::StateMachine;

/// A state machine that serializes its state for a snapshot each time it has applied a set number
/// of entries.
#[derive(Debug)]
pub struct Machine<M> {
    state: M,
    every: u64,
    /// The index at which the latest snapshot ends.
    snapshot_index: Index,
}

impl<M: StateMachine> Machine<M> {
    /// Restores the state machine from the snapshot in `storage`.
    pub fn start(storage: &MemoryStorage, every: u64) -> Result<Self> {
        let snapshot = storage.snapshot()?;
        let mut machine = Machine {
            state: M::default(),
            every,
            snapshot_index: 0,
        };
        if !snapshot.is_empty() {
            machine.restore(&snapshot)?;
        }
        Ok(machine)
    }

    /// Applies the commands in `work`. Returns the serialized state if it is time for a snapshot.
    pub fn apply(&mut self, work: &ApplyWork) -> Result<Option<Bytes>> {
        for entry in &work.entries {
            if let Payload::Command(command) = &entry.payload {
                self.state.apply(command)?;
            }
        }
        let Some(last) = work.entries.last() else {
            return Ok(None);
        };
        if last.index < self.snapshot_index.saturating_add(self.every) {
            return Ok(None);
        }
        self.snapshot_index = last.index;
        Ok(Some(self.state.snapshot().into()))
    }

    /// Replaces the state with the one in a snapshot.
    pub fn restore(&mut self, snapshot: &Snapshot) -> Result<()> {
        self.state = M::restore(&snapshot.data)?;
        self.snapshot_index = snapshot.index;
        Ok(())
    }

    /// The state after all applied commands.
    pub fn state(&self) -> &M {
        &self.state
    }
}

/// The parts of a node that do the slow work: its disk and its state machine.
#[derive(Debug)]
pub struct Hands<M, D> {
    /// The disk, which makes data durable.
    pub disk: D,
    /// The state machine, which applies committed entries.
    pub machine: Machine<M>,
}

impl<M: StateMachine, D: Disk> Hands<M, D> {
    /// Restores the state machine from the snapshot on `disk`. The state machine takes a snapshot
    /// when it has applied `every` entries since the last one.
    pub fn new(disk: D, every: u64) -> Result<Self> {
        let machine = Machine::start(disk.storage(), every)?;
        Ok(Hands { disk, machine })
    }
}
