//! Short descriptions of messages and entries, as they appear in a trace.
//!
//! The rule: the descriptions use the protocol's vocabulary. The description of a message begins
//! with the message type, such as `Heartbeat`.

use raft_kernel::{
    AppendOutcome, Change, ConfChange, Entry, HardState, Index, Message, MessageBody, Payload,
    VoteOutcome,
};

/// A function that describes a command, given the command's bytes.
pub type Command = fn(&[u8]) -> String;

/// Describes a message: `RequestVote term 2, log ends at 4 of term 1, commit 3`.
pub fn message(message: &Message, command: Command) -> String {
    let Message { term, body, .. } = message;
    let name = body.name();
    let says = match body {
        MessageBody::RequestVote {
            last_index,
            last_term,
            committed,
            ..
        }
        | MessageBody::RequestPreVote {
            last_index,
            last_term,
            committed,
        } => {
            let commit = committed.index;
            format!("log ends at {last_index} of term {last_term}, commit {commit}")
        }
        MessageBody::RequestVoteResponse(outcome)
        | MessageBody::RequestPreVoteResponse(outcome) => match outcome {
            VoteOutcome::Granted => "granted".to_owned(),
            VoteOutcome::Refused { committed } => format!("refused, commit {}", committed.index),
        },
        MessageBody::AppendEntries {
            prev_index,
            prev_term,
            commit,
            entries,
        } => {
            let entries: Vec<String> = entries.iter().map(|it| entry(it, command)).collect();
            let entries = entries.join(", ");
            format!("after {prev_index} of term {prev_term}: [{entries}], commit {commit}")
        }
        MessageBody::AppendEntriesResponse(outcome) => append_outcome(*outcome),
        MessageBody::Heartbeat { commit, read } => {
            let read = if read.is_some() { ", for a read" } else { "" };
            format!("commit {commit}{read}")
        }
        MessageBody::InstallSnapshot { snapshot } => {
            format!("up to {} of term {}", snapshot.index, snapshot.term)
        }
        MessageBody::HeartbeatResponse { .. } | MessageBody::TimeoutNow => {
            return format!("{name} term {term}");
        }
        // Forwarded requests and their responses are shown without a term.
        MessageBody::Propose { payloads } => {
            let payloads: Vec<String> = payloads.iter().map(|it| payload(it, command)).collect();
            return format!("{name} [{}]", payloads.join(", "));
        }
        MessageBody::TransferLeader { transferee } => return format!("{name} to n{transferee}"),
        MessageBody::ReadIndex { .. } => return name.to_owned(),
        MessageBody::ReadIndexResponse { index, .. } => return format!("{name} index {index}"),
    };
    format!("{name} term {term}, {says}")
}

fn append_outcome(outcome: AppendOutcome) -> String {
    match outcome {
        AppendOutcome::Accepted { match_index } => format!("accepted up to {match_index}"),
        AppendOutcome::Rejected {
            prev_index,
            hint_index,
            hint_term,
        } => format!("rejected at {prev_index}, try {hint_index} of term {hint_term}"),
    }
}

/// Describes an entry in a list of entries: `5 of term 2 no-op`.
pub fn entry(entry: &Entry, command: Command) -> String {
    let Entry {
        index,
        term,
        payload: what,
    } = entry;
    format!("{index} of term {term} {}", payload(what, command))
}

/// Describes a single entry: `entry 5 of term 2: no-op`.
pub(crate) fn single_entry(entry: &Entry, command: Command) -> String {
    let Entry {
        index,
        term,
        payload: what,
    } = entry;
    format!("entry {index} of term {term}: {}", payload(what, command))
}

/// Describes the payload of an entry: `no-op`, a command, or a change such as `n2 becomes a voter`.
pub fn payload(payload: &Payload, command: Command) -> String {
    match payload {
        Payload::Empty => "no-op".to_owned(),
        Payload::Command(bytes) => command(bytes),
        Payload::ConfChange(change) => conf_change(change),
    }
}

fn conf_change(change: &ConfChange) -> String {
    let steps = change.changes.iter().map(|step| match step {
        Change::AddVoter(id) => format!("n{id} becomes a voter"),
        Change::AddLearner(id) => format!("n{id} becomes a learner"),
        Change::Remove(id) => format!("n{id} is removed"),
        Change::Update(id) => format!("n{id} is updated"),
    });
    let steps: Vec<String> = steps.collect();
    if steps.is_empty() {
        "leave joint".to_owned()
    } else {
        steps.join(" and ")
    }
}

/// Describes a hard state: `term 2, vote for n1, commit 3`.
pub(crate) fn promises(state: HardState) -> String {
    let HardState { term, vote, commit } = state;
    match vote {
        Some(id) => format!("term {term}, vote for n{id}, commit {commit}"),
        None => format!("term {term}, commit {commit}"),
    }
}

/// Describes the range of a log and the commit index: `log 1..5, commit 3`.
pub(crate) fn log(((first, last), commit): ((Index, Index), Index)) -> String {
    if first > last {
        format!("log empty, commit {commit}")
    } else {
        format!("log {first}..{last}, commit {commit}")
    }
}
