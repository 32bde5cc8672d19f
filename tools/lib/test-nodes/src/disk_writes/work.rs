//! The jobs for the append thread and the apply thread, and the results of those jobs.
//!
//! The engine requires the results to come back in the same order as the jobs. The apply thread
//! must also run its jobs in order: entries that are older than a snapshot must be applied before
//! that snapshot is restored.

use raft_kernel::{AppendAck, AppendWork, ApplyAck, ApplyWork, Bytes, Entries, Index, Snapshot};

use super::{Disk, Machine, Write};
use crate::Result;
use crate::cluster::Post;
use crate::snapshots::StateMachine;

/// A job for the append thread.
#[derive(Debug)]
pub enum AppendJob {
    /// Write what the engine asks for, then send the messages that depend on the write.
    Work(AppendWork),
    /// Write a snapshot of the node's own state machine.
    OwnSnapshot(Snapshot),
}

/// A job for the apply thread.
pub enum ApplyJob<M> {
    /// Apply committed entries.
    Work(ApplyWork),
    /// Replace the state with a snapshot from the leader.
    Restore(Snapshot),
    /// Call a function with the state machine.
    Show(Box<dyn FnOnce(&M) + Send>),
}

/// A result of the append thread.
#[derive(Debug)]
pub enum Written {
    /// The data that the engine asked to write is durable.
    Work {
        /// The acknowledgement for the engine.
        ack: AppendAck,
        /// The snapshot from the leader that is now stored, if there was one.
        received: Option<Snapshot>,
    },
    /// This snapshot of the node's own state machine is durable.
    OwnSnapshot(Snapshot),
}

/// A result of the apply thread.
#[derive(Debug)]
pub enum Applied {
    /// The state machine has applied a batch of committed entries.
    Work {
        /// The acknowledgement for the engine.
        ack: ApplyAck,
        /// The applied entries.
        entries: Entries,
        /// The serialized state, if it is time for a snapshot.
        made: Option<Bytes>,
    },
    /// The state machine was restored from a snapshot that ends at this index.
    Restored(Index),
    /// The function of an [`ApplyJob::Show`] was called.
    Shown,
}

/// Writes all `jobs` at once, then sends the messages that depend on them. Returns the results in
/// the order of the jobs.
// ANCHOR: append
pub fn append(
    disk: &mut impl Disk,
    jobs: Vec<AppendJob>,
    post: &mut impl Post,
) -> Result<Vec<Written>> {
    let writes: Vec<Write<'_>> = jobs.iter().map(AppendJob::as_write).collect();
    disk.write(&writes)?;
    for message in jobs.iter().flat_map(AppendJob::messages) {
        // A failed send is like a message lost in the network: the other node will ask again.
        let _ = post.send(message.clone());
    }
    Ok(jobs.into_iter().map(AppendJob::done).collect())
}
// ANCHOR_END: append

impl AppendJob {
    fn as_write(&self) -> Write<'_> {
        match self {
            AppendJob::Work(work) => Write::Work(work),
            AppendJob::OwnSnapshot(snapshot) => Write::OwnSnapshot(snapshot),
        }
    }

    fn messages(&self) -> impl Iterator<Item = &raft_kernel::Message> {
        let work = match self {
            AppendJob::Work(work) => Some(work),
            AppendJob::OwnSnapshot(_) => None,
        };
        work.into_iter().flat_map(AppendWork::messages)
    }

    fn done(self) -> Written {
        match self {
            AppendJob::Work(work) => Written::Work {
                received: work.snapshot.as_deref().cloned(),
                ack: work.done(),
            },
            AppendJob::OwnSnapshot(snapshot) => Written::OwnSnapshot(snapshot),
        }
    }
}

/// Does one job for the apply thread, and returns its result.
pub fn apply<M: StateMachine>(machine: &mut Machine<M>, job: ApplyJob<M>) -> Result<Applied> {
    Ok(match job {
        ApplyJob::Work(work) => Applied::Work {
            made: machine.apply(&work)?,
            entries: work.entries.clone(),
            ack: work.done(),
        },
        ApplyJob::Restore(snapshot) => {
            machine.restore(&snapshot)?;
            Applied::Restored(snapshot.index)
        }
        ApplyJob::Show(show) => {
            show(machine.state());
            Applied::Shown
        }
    })
}
