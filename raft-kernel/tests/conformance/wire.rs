//! Messages in etcd's text format.
//!
//! The engine has a separate type for each message, with only the fields that it needs. etcd has a
//! single type with all fields, which corresponds to [`Wire`].

use std::fmt::Write as _;

use raft_kernel::{
    AppendOutcome, AppendWork, ApplyWork, Entry, Index, Message, MessageBody, NodeId, Snapshot,
    Term, VoteOutcome,
};

use super::rendering::{at_place, entry, snapshot};

/// All message types that can occur in a script.
pub(crate) const MESSAGE_TYPES: [&str; 23] = [
    "MsgHup",
    "MsgBeat",
    "MsgProp",
    "MsgApp",
    "MsgAppResp",
    "MsgVote",
    "MsgVoteResp",
    "MsgSnap",
    "MsgHeartbeat",
    "MsgHeartbeatResp",
    "MsgUnreachable",
    "MsgSnapStatus",
    "MsgCheckQuorum",
    "MsgTransferLeader",
    "MsgTimeoutNow",
    "MsgReadIndex",
    "MsgReadIndexResp",
    "MsgPreVote",
    "MsgPreVoteResp",
    "MsgStorageAppend",
    "MsgStorageAppendResp",
    "MsgStorageApply",
    "MsgStorageApplyResp",
];

/// The sender or the recipient of a message.
#[derive(Clone, Copy)]
pub(crate) enum Endpoint {
    Node(NodeId),
    AppendThread,
    ApplyThread,
}

/// A message in etcd's format. Fields that are 0 or empty are not printed, except for `term`,
/// `log_term` and `index`.
pub(crate) struct Wire {
    from: Endpoint,
    to: Endpoint,
    pub(crate) kind: &'static str,
    term: Term,
    log_term: Term,
    index: Index,
    rejected: Option<Index>,
    commit: Index,
    vote: NodeId,
    entries: Vec<String>,
    snapshot: Option<Snapshot>,
    pub(crate) responses: Vec<Wire>,
}

impl Wire {
    fn new(from: Endpoint, to: Endpoint, kind: &'static str, term: Term) -> Self {
        Wire {
            from,
            to,
            kind,
            term,
            log_term: 0,
            index: 0,
            rejected: None,
            commit: 0,
            vote: 0,
            entries: Vec::new(),
            snapshot: None,
            responses: Vec::new(),
        }
    }

    fn at(self, log_term: Term, index: Index) -> Self {
        Wire {
            log_term,
            index,
            ..self
        }
    }

    fn with_entries(self, entries: &[Entry]) -> Self {
        Wire {
            entries: entries.iter().map(entry).collect(),
            ..self
        }
    }

    /// Converts an engine message, whether it is addressed to a peer or to its own sender.
    pub(crate) fn message(message: &Message) -> Self {
        use MessageBody as Body;
        let kind = kind(&message.body);
        let (from, to) = (Endpoint::Node(message.from), Endpoint::Node(message.to));
        let wire = Wire::new(from, to, kind, message.term);
        match &message.body {
            Body::RequestVote {
                last_index,
                last_term,
                ..
            }
            | Body::RequestPreVote {
                last_index,
                last_term,
                ..
            } => wire.at(*last_term, *last_index),
            Body::RequestVoteResponse(outcome) | Body::RequestPreVoteResponse(outcome) => Wire {
                rejected: (*outcome != VoteOutcome::Granted).then_some(0),
                ..wire
            },
            Body::AppendEntries {
                prev_index,
                prev_term,
                commit,
                entries,
            } => Wire {
                commit: *commit,
                ..wire.at(*prev_term, *prev_index).with_entries(entries)
            },
            Body::AppendEntriesResponse(AppendOutcome::Accepted { match_index }) => {
                wire.at(0, *match_index)
            }
            Body::AppendEntriesResponse(AppendOutcome::Rejected {
                prev_index,
                hint_index,
                hint_term,
            }) => Wire {
                rejected: Some(*hint_index),
                ..wire.at(*hint_term, *prev_index)
            },
            Body::Heartbeat { commit, .. } => Wire {
                commit: *commit,
                ..wire
            },
            Body::InstallSnapshot { snapshot } => Wire {
                snapshot: Some((**snapshot).clone()),
                ..wire
            },
            // A proposal does not have an index yet.
            Body::Propose { payloads } => Wire {
                entries: payloads.iter().map(|it| at_place(0, 0, it)).collect(),
                ..wire
            },
            // In etcd, the target of the transfer is the sender of this message.
            Body::TransferLeader { transferee } => Wire {
                from: Endpoint::Node(*transferee),
                ..wire
            },
            Body::ReadIndexResponse { index, .. } => wire.at(0, *index),
            Body::HeartbeatResponse { .. } | Body::TimeoutNow | Body::ReadIndex { .. } => wire,
        }
    }

    /// Creates the message that asks the append thread of `node` to write, with the responses to
    /// send afterwards.
    pub(crate) fn storage_append(node: NodeId, work: &AppendWork) -> Self {
        let mut responses: Vec<Wire> = work.responses().iter().map(Wire::message).collect();
        if work.last_entry().is_some() || work.snapshot.is_some() {
            responses.push(Wire::storage_append_response(
                node,
                work.term(),
                work.last_entry(),
                work.snapshot.as_deref(),
            ));
        }
        let hard_state = work.hard_state.unwrap_or_default();
        let wire = Wire::new(
            Endpoint::Node(node),
            Endpoint::AppendThread,
            "MsgStorageAppend",
            hard_state.term,
        );
        Wire {
            commit: hard_state.commit,
            vote: hard_state.vote.unwrap_or(0),
            snapshot: work.snapshot.as_deref().cloned(),
            responses,
            ..wire.with_entries(&work.entries)
        }
    }

    /// Creates the message that tells `node` that a write is durable.
    pub(crate) fn storage_append_response(
        node: NodeId,
        term: Term,
        last_entry: Option<(Index, Term)>,
        snapshot: Option<&Snapshot>,
    ) -> Self {
        let (index, log_term) = last_entry.unwrap_or_default();
        let wire = Wire::new(
            Endpoint::AppendThread,
            Endpoint::Node(node),
            "MsgStorageAppendResp",
            term,
        );
        Wire {
            snapshot: snapshot.cloned(),
            ..wire.at(log_term, index)
        }
    }

    /// Creates the message that asks the apply thread of `node` to apply entries, with its
    /// response.
    pub(crate) fn storage_apply(node: NodeId, work: &ApplyWork) -> Self {
        let wire = Wire::new(
            Endpoint::Node(node),
            Endpoint::ApplyThread,
            "MsgStorageApply",
            0,
        );
        Wire {
            responses: vec![Wire::storage_apply_response(node, &work.entries)],
            ..wire.with_entries(&work.entries)
        }
    }

    /// Creates the message that tells `node` that entries have been applied.
    pub(crate) fn storage_apply_response(node: NodeId, entries: &[Entry]) -> Self {
        Wire::new(
            Endpoint::ApplyThread,
            Endpoint::Node(node),
            "MsgStorageApplyResp",
            0,
        )
        .with_entries(entries)
    }

    /// Formats the message without a line break at the end.
    pub(crate) fn text(&self) -> String {
        self.indented("")
    }

    fn indented(&self, indent: &str) -> String {
        let (from, to) = (endpoint(self.from), endpoint(self.to));
        let mut text = format!(
            "{indent}{from}->{to} {} Term:{} Log:{}/{}",
            self.kind, self.term, self.log_term, self.index
        );
        if let Some(hint) = self.rejected {
            let _ = write!(text, " Rejected (Hint: {hint})");
        }
        if self.commit != 0 {
            let _ = write!(text, " Commit:{}", self.commit);
        }
        if self.vote != 0 {
            let _ = write!(text, " Vote:{}", self.vote);
        }
        match self.entries.as_slice() {
            [] => {}
            [one] => {
                let _ = write!(text, " Entries:[{one}]");
            }
            many => {
                let lines = many.join(&format!("\n{indent}  "));
                let _ = write!(text, " Entries:[\n{indent}  {lines}\n{indent}]");
            }
        }
        if let Some(it) = self.snapshot.as_ref().filter(|it| !it.is_empty()) {
            let _ = write!(text, "\n{indent}  Snapshot: {}", snapshot(it));
        }
        if !self.responses.is_empty() {
            text.push_str(" Responses:[");
            for response in &self.responses {
                text.push('\n');
                text.push_str(&response.indented(&format!("{indent}  ")));
            }
            let _ = write!(text, "\n{indent}]");
        }
        text
    }
}

fn endpoint(endpoint: Endpoint) -> String {
    match endpoint {
        Endpoint::Node(id) => format!("{id:x}"),
        Endpoint::AppendThread => "AppendThread".to_owned(),
        Endpoint::ApplyThread => "ApplyThread".to_owned(),
    }
}

fn kind(body: &MessageBody) -> &'static str {
    match body {
        MessageBody::RequestVote { .. } => "MsgVote",
        MessageBody::RequestVoteResponse { .. } => "MsgVoteResp",
        MessageBody::RequestPreVote { .. } => "MsgPreVote",
        MessageBody::RequestPreVoteResponse { .. } => "MsgPreVoteResp",
        MessageBody::AppendEntries { .. } => "MsgApp",
        MessageBody::AppendEntriesResponse(_) => "MsgAppResp",
        MessageBody::Heartbeat { .. } => "MsgHeartbeat",
        MessageBody::HeartbeatResponse { .. } => "MsgHeartbeatResp",
        MessageBody::InstallSnapshot { .. } => "MsgSnap",
        MessageBody::TimeoutNow => "MsgTimeoutNow",
        MessageBody::Propose { .. } => "MsgProp",
        MessageBody::TransferLeader { .. } => "MsgTransferLeader",
        MessageBody::ReadIndex { .. } => "MsgReadIndex",
        MessageBody::ReadIndexResponse { .. } => "MsgReadIndexResp",
    }
}
