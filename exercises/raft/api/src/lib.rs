//! What an engine of the course "Write Raft yourself" is written against.
//!
//! An engine is one file with a type `Raft` that implements [`Node`]. It has no threads, clock,
//! sockets or files. A *host* calls it, and the engine acts only through the [`Io`] that it is
//! given. The grader is one host; the program that runs the engine as a real process is another.
//!
//! The names are those of figure 2 of the Raft paper (Ongaro and Ousterhout, 2014).

mod custom;
pub mod host;
mod io;
mod message;
mod state;

pub use custom::{CustomMessage, SenderRole};
pub use io::Io;
pub use message::{
    AppendEntries, AppendEntriesResponse, ConfirmLeader, ConfirmLeaderResponse, InstallSnapshot,
    InstallSnapshotResponse, Message, RequestVote, RequestVoteResponse,
};
pub use state::{Answer, Command, Disk, Entry, Operation, Session, Sessions, Snapshot, Values};

/// The number of a node, from 1.
pub type NodeId = u64;
/// The number of a client.
pub type ClientId = u64;
/// The number of a term. A new node is in term 0.
pub type Term = u64;
/// A position in the log. The first entry has index 1, and 0 means "before the first entry".
pub type Index = u64;
/// A time or a duration in milliseconds.
pub type Millis = u64;

/// The usual time between two calls of [`Node::tick`].
pub const TICK: Millis = 10;

/// One member of a cluster. The host makes one call at a time.
// ANCHOR: node
pub trait Node {
    /// Starts node `id`. `peers` are the other nodes. `disk` holds what the node saved before
    /// it crashed, and is empty at the first start.
    fn start(io: &mut Io, id: NodeId, peers: Vec<NodeId>, disk: Disk) -> Self
    where
        Self: Sized;

    /// Time has passed: check the timers. Called every 10 ms, or later if the machine is busy.
    fn tick(&mut self, io: &mut Io);

    /// A message has arrived. Messages can be lost, delayed, reordered and duplicated.
    fn receive(&mut self, io: &mut Io, from: NodeId, message: Message);

    /// A client asks for `command` to be executed (from stage 2).
    fn request(&mut self, io: &mut Io, command: Command);

    /// The log is long: replace the applied entries with a snapshot (from stage 5).
    fn compact(&mut self, io: &mut Io);

    /// A message of the engine's own kind has arrived. The course needs none.
    fn receive_custom(&mut self, _io: &mut Io, _from: NodeId, _message: CustomMessage) {}
}
// ANCHOR_END: node
