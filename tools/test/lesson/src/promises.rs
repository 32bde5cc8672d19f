//! What a node must have stored.

use raft_kernel::{AppendOutcome, Message, MessageBody, Storage, VoteOutcome};

use crate::{MemoryStorage, Result};

/// Names what `message` promises although `stored` lacks it.
pub(crate) fn unkept(message: &Message, stored: &MemoryStorage) -> Option<String> {
    let (term, hard_state) = (message.term, stored.hard_state());
    match message.body {
        MessageBody::RequestVoteResponse(VoteOutcome::Granted)
            if (hard_state.term, hard_state.vote) != (term, Some(message.to)) =>
        {
            Some(format!("its vote in term {term}"))
        }
        MessageBody::AppendEntriesResponse(AppendOutcome::Accepted { match_index })
            if stored.last_index().ok()? < match_index =>
        {
            Some(format!("entry {match_index}"))
        }
        MessageBody::AppendEntriesResponse(_) if hard_state.term < term => {
            Some(format!("term {term}"))
        }
        _ => None,
    }
}

/// Names what a crash has lost. The commit index and a node's own snapshot need not survive.
pub(crate) fn lost(before: &MemoryStorage, after: &MemoryStorage) -> Result<Option<String>> {
    let (old, new) = (before.hard_state(), after.hard_state());
    let last = before.last_index()?;
    let common = before.first_index()?.max(after.first_index()?)..last + 1;
    Ok(if old.term != new.term {
        Some(format!("term {}", old.term))
    } else if old.vote != new.vote {
        Some(format!("its vote in term {}", old.term))
    } else if after.last_index()? != last
        || before.entries(common.clone(), u64::MAX) != after.entries(common, u64::MAX)
    {
        Some(format!("a part of its log, which ends with entry {last}"))
    } else {
        None
    })
}
