//! Extend: a copy of the log.
//!
//! This task stands alone: its tests use neither your crate nor our copy of it.
//!
//! A leader sends entries together with the index and the term of the entry before them. Write the
//! receiving side, for a second storage:
//!
//! - Accept the entries only if the copy has that previous entry, in its log or in its snapshot. A
//!   snapshot holds only committed entries, which are the same for every leader.
//! - The leader's entries replace any that conflict with them: same index, but another term.
//! - Messages may arrive late or twice. The leader relies on everything that you have accepted.
//!
//! An `EntryId` has the fields `index` and `term`. `MemoryResult<T>` is a `Result` with a
//! `StorageError`.
//!
//! When it works, copy this file into your `src`, and add `pub mod follow;` to `main.rs`. At the
//! end of `run`, copy your log, and then deliver its first entry again:
//!
//! ```text
//! let copy = MemoryStorage::new();
//! for end in [6, 2] {
//!     let entries = raft_kernel::Storage::entries(&storage, 1..end, u64::MAX)?;
//!     follow::accept(&copy, raft_kernel::EntryId::default(), &entries)?;
//!     println!("the copy has {} entries", copy.len());
//! }
//! ```

use raft_kernel::{Entry, EntryId, MemoryResult, MemoryStorage, Storage, StorageError};

/// Stores the `entries` that follow `previous` in the leader's log. Returns `false`, and changes
/// nothing, if they do not continue this log.
pub fn accept(storage: &MemoryStorage, previous: EntryId, entries: &[Entry]) -> MemoryResult<bool> {
    todo!("accept: does the previous entry match, and which entries are new?")
}
