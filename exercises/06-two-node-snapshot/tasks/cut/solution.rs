//! Decides how much of a log to discard, so that it keeps what other nodes still need.

use raft_kernel::{Index, Status};

/// Returns the index of the last entry that can be discarded, or 0 if there is none. The log keeps
/// at most `limit` applied entries.
pub fn cut(status: &Status, limit: u64) -> Index {
    let applied = status.applied;
    let matches = status.progress.values().map(|node| node.match_index);
    let all_have = matches.min().unwrap_or(applied);
    // An entry may be stored on every node but not yet applied on this one.
    all_have.min(applied).max(applied.saturating_sub(limit))
}
