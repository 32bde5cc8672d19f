//! Shorthand constructors for messages and entries, for tests that stand in for a node's peers.

use bytes::Bytes;
use raft_kernel::{
    AppendOutcome, Entry, EntryId, Index, Message, MessageBody, NodeId, Payload, Snapshot, Term,
    VoteOutcome,
};

/// The start of every log in a network. All nodes know that this entry is committed.
pub(crate) const START: EntryId = EntryId { index: 1, term: 1 };

pub(crate) fn command(index: Index, term: Term, text: &'static str) -> Entry {
    Entry {
        term,
        index,
        payload: Payload::Command(Bytes::from_static(text.as_bytes())),
    }
}

pub(crate) fn message(from: NodeId, to: NodeId, term: Term, body: MessageBody) -> Message {
    Message {
        from,
        to,
        term,
        body,
    }
}

/// Creates a vote request. The candidate's log ends with the given index and term.
pub(crate) fn vote_request((last_index, last_term): (Index, Term)) -> MessageBody {
    MessageBody::RequestVote {
        last_index,
        last_term,
        committed: START,
        transfer: false,
    }
}

/// Creates a pre-vote request. The sender's log ends with the given index and term.
pub(crate) fn pre_vote_request((last_index, last_term): (Index, Term)) -> MessageBody {
    MessageBody::RequestPreVote {
        last_index,
        last_term,
        committed: START,
    }
}

pub(crate) fn vote(granted: bool) -> MessageBody {
    MessageBody::RequestVoteResponse(outcome(granted))
}

pub(crate) fn pre_vote(granted: bool) -> MessageBody {
    MessageBody::RequestPreVoteResponse(outcome(granted))
}

fn outcome(granted: bool) -> VoteOutcome {
    if granted {
        VoteOutcome::Granted
    } else {
        VoteOutcome::Refused { committed: START }
    }
}

/// Creates an `AppendEntries` whose entries follow the entry (`prev_index`, `prev_term`).
pub(crate) fn append(
    (prev_index, prev_term): (Index, Term),
    commit: Index,
    entries: &[Entry],
) -> MessageBody {
    MessageBody::AppendEntries {
        prev_index,
        prev_term,
        commit,
        entries: entries.into(),
    }
}

pub(crate) fn accepted(match_index: Index) -> MessageBody {
    MessageBody::AppendEntriesResponse(AppendOutcome::Accepted { match_index })
}

pub(crate) fn rejected(prev_index: Index, (hint_index, hint_term): (Index, Term)) -> MessageBody {
    MessageBody::AppendEntriesResponse(AppendOutcome::Rejected {
        prev_index,
        hint_index,
        hint_term,
    })
}

pub(crate) fn heartbeat(commit: Index) -> MessageBody {
    MessageBody::Heartbeat { commit, read: None }
}

pub(crate) fn install(snapshot: Snapshot) -> MessageBody {
    MessageBody::InstallSnapshot {
        snapshot: Box::new(snapshot),
    }
}
