//! Persistent storage: four small traits, each with a file-based default.
//!
//! | trait | contents | default |
//! |---|---|---|
//! | [`LogStore`] | the log entries | [`Wal`](crate::wal::Wal) |
//! | [`StableStore`] | the node's identity, term and vote | [`StableFile`] |
//! | [`SnapshotStore`] | snapshots of the state machine | [`SnapshotFiles`] |
//! | [`PeerStore`] | the addresses of the members | [`PeerFile`] |
//!
//! All methods block, so a running node calls them outside its async task. The exception is
//! [`LogReader`], which that task calls directly. [`crate::testing`] has a conformance test for
//! each trait, which you can run on your own implementation.
//!
//! # Files
//!
//! | file | contents |
//! |---|---|
//! | `*.log` | the write-ahead log, in preallocated segments of 64 MiB, or smaller ones if space is short |
//! | `reserve` | 16 MiB that the node frees when the disk is full; only if the state machine keeps its own state |
//! | `*.tmp` | files that are being written; the next start removes them |
//! | `*.snapshot` | the newest snapshot, which the node loads at startup and sends to new members. If the state machine keeps its own state, this file exists only while another node needs it |
//! | `vote` | the node's identity, term and vote |
//! | `charter`, `initial-members.txt` | the id and the first voters of a cluster that began with a list of members |
//! | `cluster-token` | the checksum of the [cluster's token](crate::Builder::cluster_token), if it has one |
//! | `terms` | where each term began and ended, so that a fork is noticed after a compaction |
//! | `diverged` | exists only while members are known to have [another state](crate::divergence) |
//! | `peers.txt` | the addresses of the members; you can edit it while the node is stopped |
//! | `other-cluster.txt` | exists only after the node has refused to run: the peers that belonged to another cluster. The node does not start while they are silent |
//! | `types` | describes the types of a `StateMachine`, so that a changed program does not misread data of version 1. It may hold [some commands](crate::upgrades#version-1) as examples |
//! | `lock` | prevents a second process from using the directory. A running node stops if it is deleted |
//!
//! Each node reserves a whole segment of its log at once. Data that you delete from the state stays
//! in the log until a snapshot frees its whole segment.
//!
//! A state machine can add its own files. The format of each file is documented in the module that
//! writes it. After a crash, a torn last write is detected and dropped. This is safe, because it
//! was never acknowledged. Other damage stops the node with an error that names the file and the
//! offset, and nothing is changed. The exception is a disk that returns zeros for the last writes of
//! the log: these look as if they had never happened.
//!
//! To examine the files of a stopped node, use `wal::read_stopped` and `offline::state`. They also
//! show what can be recovered from a damaged log. If the state machine has its own files, use
//! `offline::salvage`, which also works on a read-only mount. To start a cluster with data from
//! another program, use `import`.
//!
//! Snapshots are written, sent and read in chunks. Transferring a 2 GiB state to a new member took
//! 6 MB of memory in each process (`cargo bench -p raft-node --bench snapshot -- 2`).
//!
//! # A directory that is gone, or is not ours
//!
//! A node stops with `StopKind::Storage` if its directory is deleted, emptied, moved or replaced.
//! That takes about half a second, during which it still acknowledges writes. They are in the
//! directory that was moved aside, or are lost with a deleted one. The node does not notice that a
//! single file other than `lock` is deleted. On Windows, it notices only that `lock` is missing.
//! Nor does it notice a move behind a directory that it may not enter, or behind a bind mount. Do
//! not restart such a node automatically: move its directory back first, or it starts empty.
//!
//! The node checks the path right before it creates, replaces or deletes a file. So it leaves a new
//! directory alone, unless that appears between the check and the operation, or during the start. A
//! state machine with files of its own can do the same with `disk::RealDirectory::locate`.
//!
//! A node refuses a directory whose snapshot or first command it cannot read, as with that of
//! another service. By then, it has only written its process id to `lock`, cleaned up after a crash,
//! and called `Machine::open`. It cannot recognize another service whose data fits its own types.
//!
//! # A full disk
//!
//! | work | when space runs out |
//! |---|---|
//! | writing a snapshot | The node removes the file before the disk is full, and tries again after 1 to 16 election timeouts. The log grows meanwhile |
//! | receiving a snapshot | The node refuses it, and both nodes log why. It needs the snapshot's size. A state machine that keeps its own state also needs what `Machine::space_to_restore` returns on the leader plus 32 MiB, or by default twice the snapshot's size |
//! | `Machine::save` | If the error is `StorageFull`, the node frees its reserve and keeps trying. It stops after 256 MiB of unsaved commands |
//! | cleanup, `peers.txt` | The node tries again |
//! | writing the log or the vote, restoring a snapshot | The node stops and names the file. Nothing is lost; free some space and start it again |
//!
//! `Node::failures` counts the failures that the node survives.
//!
//! # Custom storage and transport
//!
//! The log, the votes, the snapshots, the addresses and the connections are behind five traits:
//! `LogStore`, `StableStore`, `SnapshotStore`, `PeerStore` and `Transport`. Pass your own
//! implementations to `Builder::stores` and `Builder::transport`, and check them with the
//! conformance tests in `testing::suites`. Those tests cannot cut the power, so review your stores
//! against what each method's documentation requires after a crash.

pub(crate) mod charter;
mod error;
pub(crate) mod evidence;
pub mod layout;
mod log;
pub(crate) mod open;
mod peers;
mod snapshots;
mod stable;
pub(crate) mod token;
mod value_file;

pub use error::StoreError;
pub use log::{LogReader, LogStore};
pub use peers::{PeerFile, PeerStore};
pub use snapshots::{
    ReceivedSnapshot, SentSnapshot, SnapshotFiles, SnapshotInfo, SnapshotReader, SnapshotStore,
    SnapshotWriter, WriteSnapshot,
};
pub use stable::{Identity, Stable, StableFile, StableStore};
