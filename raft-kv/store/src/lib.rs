//! A key-value store with revisions, ranges and transactions on an embedded B-tree.
//!
//! ```
//! use raft_kv_store::Store;
//! use raft_kv_store::api::{Command, Keys, Put, Range};
//!
//! # fn main() -> std::io::Result<()> {
//! let mut store = Store::in_memory();
//! store.apply(Command::Put(Put {
//!     key: "greeting".into(),
//!     value: "hello".into(),
//!     ..Put::default()
//! }));
//! store.commit()?;
//! let range = Range {
//!     keys: Keys::one("greeting"),
//!     ..Range::default()
//! };
//! let found = store.reader().view()?.range(&range)?;
//! assert_eq!(found.map(|found| found.kvs[0].value.clone()), Ok("hello".into()));
//! # Ok(())
//! # }
//! ```
//!
//! A change goes through these steps:
//!
//! 1. [`Store::apply`] adds it to the newest layer. A layer is a batch of recent changes in memory.
//! 2. [`Store::commit`] makes it visible to [`Reader`]s.
//! 3. [`Store::save`] appends it to the table of changes in the file. A background thread does so
//!    earlier if the layer is full. It then adds the layer's keys to a run, a sorted list in memory,
//!    and drops the layer.
//! 4. When the run is full, this thread adds its keys to the index in the file, and drops the run.
//! 5. After a compaction, this thread deletes the changes that nobody can read any more.
//!    [`Reader::defragment`] returns their space to the file system.
//!
//! A module imports only those below it:
//!
//! | module | purpose |
//! |---|---|
//! | [`store`] | the state machine: applies commands, saves, opens and restores |
//! | `background` | writes, indexes and cleans the file |
//! | `execution` | carries out one command |
//! | [`reader`] | reads while commands change the store |
//! | `state` | the file, overlaid with the recent changes |
//! | `storage` | the file and its tables |
//! | [`stream`] | converts snapshots |
//! | `changes` | layers, runs and leases in memory |
//! | `memory` | divides the cache |
//! | `locks` | locks that ignore poisoning |
//! | `error` | the error type inside the store |
//! | [`api`] | requests, answers and refusals |

pub mod api;
mod background;
mod changes;
mod error;
mod execution;
mod locks;
mod memory;
pub mod reader;
mod state;
mod storage;
pub mod store;
pub mod stream;

pub use changes::layer::Changes;
pub use changes::lease::Lease;
pub use memory::DEFAULT_CACHE_BYTES;
pub use reader::history::{History, HistoryHash};
pub use reader::search::{HistorySearch, Matches};
pub use reader::{Reader, View};
pub use state::recent::Retention;
pub use store::snapshot::{bump_revision, snapshot_revision};
pub use store::{CLUSTER_VERSION, Store};

#[test]
fn a_module_imports_only_the_layers_below_it() {
    harness::layers::check(env!("CARGO_MANIFEST_DIR"));
}
