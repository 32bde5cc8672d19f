// The README links to source files. The first definition of a link wins, and these lead to items.
#![doc = include_str!("lib.md")]
#![doc = ""]
#![doc = include_str!("../README.md")]

// Code map
//
// A module imports only those below it, and a test checks that. Public items that only
// `raft-kv` needs are hidden from the documentation, but are as stable as the others.
//
// | module | purpose |
// |---|---|
// | `testing` | an in-memory disk, a simulated cluster, and conformance tests |
// | `upgrades` | a guide to changing your types |
// | `backup` | backups, and recovery from a lost majority |
// | `import` | creates a node from the data of another program |
// | `offline` | reads the state of a stopped node |
// | `once` | safe retries for clients outside the process |
// | `node` | the threads and tasks of a running node; decides when the members compare their states, and whom to cut off |
// | `membership` | decides who founds, joins, votes in and leaves a cluster |
// | `control` | what a node's tasks ask of its driver, and what the driver publishes |
// | `start_error` | why a node fails to start |
// | `tls` | mutual TLS between nodes, with the cargo feature `tls` |
// | `transport` | connections and the protocol between nodes; decides when all members support a new version |
// | `work` | does the core's work on the stores and the state machine; decides when to take a snapshot |
// | `counters` | counts what a node does |
// | `core` | drives the engine without clocks, disks or networks; decides on retries, reads, failover, how much log to keep, whether two logs contradict each other, and which commands a member cannot read |
// | `replica` | the replicated state: your state machine, client sessions and members |
// | `store` | the traits for durable storage, and their files |
// | `wal` | the write-ahead log; decides whether its end is torn or damaged |
// | `disk` | files and directories |
// | `machine` | the traits for your state machine, and the choice of its encoding |
// | `divergence` | notices when members reach different states |
// | `digest` | a summary of a state, by which members compare it |
// | `named` | the encoding by name |
// | `codec` | the encoding by position |
// | `context` | the index, time and version of a command |
// | `error` | why a request fails |
// | `stop` | why a node stops |
// | `alert` | messages that must be seen without a logger too |
// | `timeline` | shows where a slow request spent its time |
// | `random` | random ids |
// | `lookup` | resolves host names, and finds an address that works |
// | `address` | parses addresses |
// | `text` | reads text files that people edit |

// Declared first, so that the documentation of `Node` begins with `open`, and not with `backup`.
mod node;

#[doc(hidden)]
pub mod address;
mod alert;
pub mod backup;
mod codec;
mod context;
mod control;
mod core;
mod counters;
mod digest;
pub mod disk;
pub mod divergence;
mod error;
#[doc(hidden)]
pub mod import;
#[doc(hidden)]
pub mod lookup;
mod machine;
mod membership;
mod named;
pub mod offline;
pub mod once;
mod random;
mod replica;
mod start_error;
mod stop;
pub mod store;
pub mod testing;
#[doc(hidden)]
pub mod text;
pub mod timeline;
#[cfg(feature = "tls")]
pub mod tls;
pub mod transport;
pub mod upgrades;
pub mod wal;
mod work;

pub use codec::{MAX_LARGE_VALUE as MAX_LARGE_COMMAND, MAX_VALUE as MAX_COMMAND};
pub use context::Context;
pub use control::{Fork, Replication, Status};
pub use core::Leadership;
pub use counters::{Counter, Counters};
pub use error::{Error, Reason};
pub use machine::{Image, Machine, StateMachine};
pub use membership::roster::{Promotion, RosterEntry};
pub use node::{Builder, Node, Subscription, Update};
pub use raft_kernel::{Change, ConfChange, ConfState, Index, NodeId, Role, Term};
pub use replica::{Content, MAX_SESSIONS, MAX_UNANSWERED, Member};
pub use start_error::{StartError, StartErrorKind};
pub use stop::{StopKind, StopReason};
pub use store::open::{Files, OpenStores, Stores};
pub use work::{Failures, SyncTimes};

#[test]
fn a_module_imports_only_the_layers_below_it() {
    harness::layers::check(env!("CARGO_MANIFEST_DIR"));
}
