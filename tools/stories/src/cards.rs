//! Describes a message for the tour's picture, in the words of `playground::picture::Card`.

use raft_kernel::AppendOutcome::Accepted;
use raft_kernel::VoteOutcome::Granted;
use raft_kernel::{Message, MessageBody as Body, NodeId};
use serde::Serialize;
use serde_json::{Value, json};

use crate::picture::label;

/// On a phone, a card has no room for more.
const MAX_ENTRIES: usize = 1;

#[derive(PartialEq, Serialize)]
pub(crate) struct Card {
    from: NodeId,
    to: NodeId,
    lost: bool,
    tone: &'static str,
    name: String,
    entries: Vec<Value>,
    lines: Vec<String>,
}

impl Card {
    pub(crate) fn delivered(message: &Message) -> Self {
        let (tone, name) = heading(&message.body);
        let mut card = Self {
            lost: false,
            tone,
            name,
            ..Self::lost(message)
        };
        if let Body::AppendEntries { entries, .. } = &message.body {
            for entry in entries.iter().take(MAX_ENTRIES) {
                let payload = json!({ "term": entry.term, "text": label(entry) });
                card.entries.push(payload);
            }
            if entries.len() > MAX_ENTRIES {
                card.lines.push(format!("+{}", entries.len() - MAX_ENTRIES));
            }
        }
        card
    }

    pub(crate) fn lost(message: &Message) -> Self {
        Self {
            from: message.from,
            to: message.to,
            lost: true,
            tone: "quiet",
            name: "✗ lost".to_owned(),
            entries: Vec::new(),
            lines: Vec::new(),
        }
    }
}

fn heading(body: &Body) -> (&'static str, String) {
    let (tone, name) = match body {
        Body::RequestPreVoteResponse(Granted) => ("yes", "✓ pre-vote"),
        Body::RequestPreVoteResponse(_) => ("no", "✗ no pre-vote"),
        Body::RequestVoteResponse(Granted) => ("yes", "✓ vote"),
        Body::RequestVoteResponse(_) => ("no", "✗ vote refused"),
        Body::AppendEntriesResponse(Accepted { match_index: 0 }) => ("no", "✗ old term"),
        Body::AppendEntriesResponse(Accepted { match_index }) => {
            return ("yes", format!("✓ stored {match_index}"));
        }
        Body::AppendEntriesResponse(_) => ("no", "✗ refused"),
        Body::Heartbeat { .. } => ("quiet", "heartbeat"),
        Body::HeartbeatResponse { .. } => ("quiet", "ok"),
        other => ("request", other.name()),
    };
    (tone, name.to_owned())
}
