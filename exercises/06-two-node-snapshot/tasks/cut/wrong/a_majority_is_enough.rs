//! Decides how much of a log to discard, so that it keeps what other nodes still need.

use raft_kernel::{Index, Status};

/// Returns the index of the last entry that can be discarded, or 0 if there is none. The log keeps
/// at most `limit` applied entries.
pub fn cut(status: &Status, limit: u64) -> Index {
    let applied = status.applied;
    let mut matches: Vec<_> = status.progress.values().map(|it| it.match_index).collect();
    matches.sort_unstable();
    // An entry that a majority has is safe.
    let majority_has = matches.get(matches.len().saturating_sub(1) / 2);
    majority_has
        .map_or(applied, |index| *index)
        .min(applied)
        .max(applied.saturating_sub(limit))
}
