//! The Raft consensus algorithm as a deterministic state machine.
//!
//! A [`RawNode`] performs no I/O: it has no threads, no clock, no sockets and no files. The caller
//! passes in clock ticks, messages from other nodes and proposals. In return, the node produces a
//! [`Ready`], which says what to write to storage, which messages to send and which entries to
//! apply. The same inputs and the same seed always produce the same outputs, so every run can be
//! replayed.
//!
//! # Example
//!
//! A whole program: three nodes elect a leader, and each applies one command. The network is a
//! `Vec`, and the clock is a loop.
//!
//! ```
//! use std::collections::BTreeMap;
//!
//! use raft_kernel::{Config, Error, MemoryStorage, Payload, RawNode, Role};
//!
//! fn main() -> Result<(), Box<dyn std::error::Error>> {
//!     let mut nodes = BTreeMap::new();
//!     for id in 1..=3 {
//!         let storage = MemoryStorage::new();
//!         // Fixed seeds make the run repeatable. A real node takes a random one.
//!         let config = Config { seed: id, ..Config::new(id) };
//!         let mut node = RawNode::new(&config, storage.clone())?;
//!         node.bootstrap([(1, ""), (2, ""), (3, "")])?;
//!         nodes.insert(id, (node, storage));
//!     }
//!     let mut to_propose = Some("hello");
//!     let mut applied = Vec::new();
//!
//!     for _ in 0..100 {
//!         let mut network = Vec::new();
//!         for (id, (node, storage)) in &mut nodes {
//!             node.tick()?;
//!             if node.role() == Role::Leader && let Some(command) = to_propose.take() {
//!                 node.propose(command)?;
//!             }
//!             while node.has_ready() {
//!                 let mut ready = node.ready()?;
//!
//!                 // 1. Persist the entries, and then the hard state.
//!                 storage.append(&ready.append.entries)?;
//!                 if let Some(hard_state) = ready.append.hard_state {
//!                     storage.set_hard_state(hard_state);
//!                 }
//!
//!                 // 2. Send the messages.
//!                 network.extend(ready.take_messages());
//!
//!                 // 3. Apply the committed entries.
//!                 for entry in &ready.apply.entries {
//!                     match &entry.payload {
//!                         Payload::Command(command) => {
//!                             println!("node {id} applies {command:?}");
//!                             applied.push(command.clone());
//!                         }
//!                         Payload::ConfChange(change) => match node.apply_conf_change(change) {
//!                             // Every node ignores an invalid change in the same way.
//!                             Ok(_) | Err(Error::ConfChange(_)) => {}
//!                             Err(error) => return Err(error.into()),
//!                         },
//!                         Payload::Empty => {}
//!                     }
//!                 }
//!
//!                 // 4. Report that all of this is done.
//!                 node.advance(ready)?;
//!             }
//!         }
//!         for message in network {
//!             if let Some((node, _)) = nodes.get_mut(&message.to) {
//!                 node.step(message)?;
//!             }
//!         }
//!     }
//!     assert_eq!(applied, ["hello"; 3]);
//!     Ok(())
//! }
//! ```
//!
//! This program has no disk, no clients and no snapshots, so it leaves out most of what follows.
//!
//! For a loop that survives a crash, copy `examples/durable/main.rs`. Each of its nodes keeps a
//! [`MemoryStorage`], appends every write to a file, and replays that file when it starts. It needs
//! the feature `serde`, which makes messages and everything that is stored serializable.
//!
//! ```sh
//! cargo run -p raft-kernel --features serde --example durable -- init target/nodes
//! cargo run -p raft-kernel --features serde --example durable -- run target/nodes
//! ```
//!
//! # What the caller must do
//!
//! The engine cannot see your disk, your network or your clients. To be safe and to make progress,
//! a program has these duties. Each link leads to all the conditions. The numbers are those of the
//! book's page "The Ready loop on one page", and `tests/claims/caller_duties` shows the harm that
//! each duty prevents.
//!
//! Data is *durable* once it would survive a power failure: its file has been synced, and so has
//! the directory if the file is new or renamed. Until then, a crash may keep any part of it.
//!
//! | duties | subject | conditions |
//! |---|---|---|
//! | D1, D2 | a node's identity, and founding a cluster | [`Config::id`], [`RawNode::bootstrap`] |
//! | D3, D4 | recovering the storage after a crash | [`RawNode::new`] |
//! | D5, D6 | starting the state machine, and the seed | [`Config::applied`], [`Config::seed`] |
//! | D7 | the steps of a turn | [`Ready`] |
//! | D8, D9, D13 | the order of writes, and failed writes | [`AppendWork`], [`ApplyWork`], [`Error::is_fatal`] |
//! | D10 | applying entries | [`ApplyWork`] |
//! | D11 | keeping a leader that works | [`RawNode::tick`], [`Ready`], [`Config::election_ticks`], [`Config::check_quorum`], [`Config::pre_vote`], [`RawNode::transfer_leader`] |
//! | D12 | the transport | [`RawNode::step`], [`Config::max_message_bytes`], [`Snapshot`], [`Config::forward_proposals`] |
//! | D14 | lost entries | [`Error::LostEntries`], [`Event::CommitBeyondLog`] |
//! | D15, D16 | answers to clients | [`Proposed`] |
//! | D17, D18 | reads and leases | [`RawNode::read_index`], [`Config::max_pending_reads`], [`ReadMode::Lease`] |
//! | D19 to D21 | snapshots | [`AppendWork::snapshot`], [`Snapshot`], [`RawNode::report_snapshot`] |
//! | D22 to D24 | membership | [`RawNode::apply_conf_change`], [`RawNode::propose_conf_change`], [`Config::validate_conf_changes`], [`Config::step_down_on_removal`] |
//! | D25 to D27 | asynchronous writes | [`StorageWrites::Asynchronous`], [`Config::write_timeout`] |
//!
//! # Security
//!
//! Raft tolerates nodes that crash, but not nodes that send false information (Byzantine faults). A
//! single message with the highest possible term can prevent all further elections. Accept messages
//! only from nodes that have proved that they belong to your cluster. The configuration is no test
//! for that, since it may not list a new member yet.
//!
//! # Source code
//!
//! | module | contents | described in |
//! |---|---|---|
//! | `raw_node`, `ready` | the public API: inputs, [`Ready`], acknowledgements | – |
//! | `raft` | the state of a node, ticks, and how messages are dispatched by term and role | paper, figure 2 |
//! | `check` | validation of incoming messages | – |
//! | `election` | election timeouts, campaigns, votes and pre-votes | paper, 5.2 and 5.4.1; dissertation, 9.6 |
//! | `stalemate` | new timeouts for nodes that keep drawing the same ones | |
//! | `replication` | log replication on the leader, and the commit rule | paper, 5.3 and 5.4.2 |
//! | `following` | log replication and snapshots on a follower | paper, 5.3 and 7 |
//! | `proposals` | appending or forwarding what clients propose | paper, 5.3 |
//! | `log`, `unstable`, `tail` | the log, its entries that are not persisted yet, and a cache of its last entries | paper, 5.3 |
//! | `acknowledgement` | handling acknowledgements from storage and the state machine | – |
//! | `progress`, `inflights`, `tracker` | what the leader knows about each follower | paper, 5.3; dissertation, 10.2.2 |
//! | `quorum` | majorities and joint majorities | paper, 5.4.2; dissertation, 4.3 |
//! | `conf_change`, `membership` | configuration changes: the rules, and putting them into effect | dissertation, 4 |
//! | `reads` | linearizable reads without log entries | dissertation, 6.4 |
//! | `transfer` | leadership transfer | dissertation, 3.10 |
//! | `stall` | detection of storage that has stopped responding | – |
//! | `storage`, `memory_storage` | the [`Storage`] trait, and an implementation in memory | – |
//! | `event`, `status` | events and status reports | – |
//!
//! "The paper" is Ongaro and Ousterhout, *In Search of an Understandable Consensus Algorithm
//! (Extended Version)*, 2014. "The dissertation" is Ongaro, *Consensus: Bridging Theory and
//! Practice*, 2014.
//!
//! The book's "Inside the engine" pages explain this code topic by topic. Comments such as "trap 7"
//! refer to the table in `tests/claims/traps.rs`, which lists bugs found in other Raft
//! implementations. For each bug, the table names the tests that guard against it in this crate.
//!
//! # Testing
//!
//! - The tests follow the sections of the paper and the dissertation (`tests/claims/paper_*`,
//!   `tests/claims/dissertation_*`).
//! - The engine runs the test scripts of etcd-io/raft, from the clone in `ETCD_RAFT_DIR`
//!   (`tests/conformance`).
//! - Randomized tests check the safety properties after every step, while messages are lost, nodes
//!   crash and lose unsynced writes, and the membership changes
//!   (`tests/claims/safety_under_chaos.rs`, `CHAOS_SEEDS=a..b`).
//! - A simulator with disks, clocks and clients searches for violations and shrinks each failure
//!   that it finds (`tools/sim`, `cargo sim`).
//! - Invalid messages, both generated and mutated, must not cause a panic, stop a node, or make it
//!   break a promise (`tests/claims/hostile_input.rs`, `HOSTILE_SEEDS=a..b`, and `fuzz/`).
//! - Tests count memory allocations, which must not grow with the log
//!   (`tests/claims/allocations.rs`). `cargo bench -p raft-kernel` measures other costs, and
//!   `versus/README.md` compares the speed with that of raft-rs.

mod acknowledgement;
mod check;
mod conf_change;
mod config;
#[cfg(test)]
mod conformance_conf_change;
mod election;
mod entry;
mod error;
mod event;
mod following;
mod inflights;
mod log;
mod membership;
mod memory_storage;
mod message;
mod progress;
mod proposals;
mod quorum;
mod raft;
mod raw_node;
mod reads;
mod ready;
mod replication;
mod stalemate;
mod stall;
mod state;
mod status;
mod storage;
mod tail;
mod tracker;
mod transfer;
mod unstable;

pub use bytes::Bytes;

pub use conf_change::{Change, ConfChange, ConfChangeError, Transition};
pub use config::{AppendMessages, CommitMessages, Config, ReadMode, StorageWrites, WriteTimeout};
pub use entry::{Entries, Entry, EntryId, Payload};
pub use error::{DropReason, Error};
pub use event::{CampaignRefusal, Event};
pub use memory_storage::{MemoryResult, MemoryStorage};
pub use message::{AppendOutcome, Message, MessageBody, ReadId, ReadState, VoteOutcome};
pub use progress::{InflightLimit, Progress, ProgressState};
pub use proposals::Proposed;
pub use quorum::{JointConfig, NodeSet, VoteResult};
pub use raw_node::{RawNode, SnapshotOutcome};
pub use ready::{AppendAck, AppendWork, ApplyAck, ApplyWork, Ready};
pub use state::{ConfState, HardState, Role, Snapshot, SoftState};
pub use status::Status;
pub use storage::{InitialState, Storage, StorageError};
pub use tracker::Configuration;

/// The id of a node, which is unique within its cluster and never 0.
pub type NodeId = u64;

/// A term: a period with at most one leader (paper, section 5.1). The first term is 1.
pub type Term = u64;

/// The position of an entry in the log. The first entry has index 1; index 0 is the position before
/// it.
pub type Index = u64;

/// The highest index that a log can reach. It is low enough that sums of indexes cannot overflow.
pub const MAX_INDEX: Index = 1 << 62;

/// The highest term that a cluster can reach.
pub const MAX_TERM: Term = 1 << 62;
