//! Pending read requests.

use tokio::sync::oneshot;

use crate::core::Error;

/// A callback that receives the state machine, or an error if the read failed.
pub(super) type ReadFn<M> = Box<dyn FnOnce(Result<&M, Error>) + Send>;

/// A linearizable read.
pub(super) enum Read<M> {
    /// A read that needs the state machine.
    Machine(ReadFn<M>),
    /// A read that only waits until the node has caught up.
    CatchUp(oneshot::Sender<Result<(), Error>>),
}

impl<M> Read<M> {
    /// Answers the read, once the node has caught up or the read has failed.
    pub(super) fn end(self, machine: Result<&M, Error>) {
        match self {
            Read::Machine(read) => read(machine),
            Read::CatchUp(answer) => {
                // The client may have dropped the future.
                let _ = answer.send(machine.map(|_| ()));
            }
        }
    }

    /// Answers the read, or returns it if it needs the state machine. Call this only after the node
    /// has caught up.
    pub(super) fn end_caught_up(self) -> Option<Self> {
        match self {
            Read::Machine(_) => Some(self),
            Read::CatchUp(answer) => {
                let _ = answer.send(Ok(()));
                None
            }
        }
    }
}
