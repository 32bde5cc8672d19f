//! Extend: keep what others still need.
//!
//! The tests use the nodes in `tools/lib/test-nodes`, not your crate.
//!
//! Your `Node::compact` discards every applied entry. A follower that missed a single message
//! then needs a full snapshot. Here is a better rule:
//!
//! - The snapshot covers all applied entries, as before.
//! - The log keeps each applied entry that some node still lacks.
//! - But it never keeps more than `limit` of them. Otherwise, the log would fill the disk if a node
//!   never came back.
//!
//! `cut` returns the index of the last entry to discard. The tests call it on every node, after
//! each message and after each turn of the loop, and compact the log up to that entry.
//!
//! You need `status.applied` and `status.progress`. The latter maps each node, including the
//! leader, to what the leader knows about it. `match_index` is the index of the last entry that the
//! node is known to have, or 0 for a node that has just joined. On a follower the map is empty,
//! because followers do not send entries.
//!
//! When it works, copy this file into your `src`, and add `pub mod cut;` to `main.rs`. In
//! `Node::compact`, pass `super::cut::cut(&self.raft.status(), 5)` to `self.storage.compact`, but
//! skip that call if the index is below `self.storage.first_index()?`. Undo this before chapter 07,
//! which compacts in the middle of a turn.
//!
//! To see the effect, run `a_long_sleep` with only its last assertion. Node 3 now gets the two
//! entries instead of a snapshot.

use raft_kernel::{Index, Status};

/// Returns the index of the last entry that can be discarded, or 0 if there is none. The log keeps
/// at most `limit` applied entries.
pub fn cut(status: &Status, limit: u64) -> Index {
    todo!("cut: which entries do other nodes still need, and how many are too many?")
}
