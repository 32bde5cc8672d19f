//! The lines that a host and a program exchange. The book's page "The engine protocol" is their
//! specification.

use course_api::{
    Answer, Command, Disk, Entry, Index, Io, Message, Millis, NodeId, Snapshot, Term,
};
use serde::de::DeserializeOwned;
use serde::{Deserialize, Serialize};

pub(super) const VERSION: u64 = 1;

/// A line that a program writes for the host. All its other output is what the engine has printed.
pub(super) trait Reply: DeserializeOwned {
    /// Where such a value begins in `line`, even a malformed one.
    fn start_in(line: &[u8]) -> Option<usize>;
}

impl Reply for Greeting {
    /// What a program prints while it loads may lack a line break.
    fn start_in(line: &[u8]) -> Option<usize> {
        let key = find(line, b"\"protocol\"")?;
        line[..key].iter().rposition(|byte| *byte == b'{')
    }
}

impl Reply for Response {
    /// The line must begin with it, because an engine may print its answers for debugging.
    fn start_in(line: &[u8]) -> Option<usize> {
        let is_object = line.trim_ascii_start().starts_with(b"{");
        (is_object && find(line, b"\"outputs\"").is_some()).then_some(0)
    }
}

fn find(line: &[u8], text: &[u8]) -> Option<usize> {
    line.windows(text.len()).position(|it| it == text)
}

/// The first line in each direction.
#[derive(Serialize, Deserialize)]
pub(super) struct Greeting {
    pub(super) protocol: u64,
}

#[derive(Serialize)]
pub(super) struct Call {
    #[serde(flatten)]
    pub(super) method: Method,
    pub(super) instance: u64,
    pub(super) now: Millis,
    /// In decimal. Many JSON libraries would round a number of 64 bits.
    pub(super) seed: String,
}

#[derive(Serialize)]
#[serde(tag = "call", rename_all = "snake_case")]
pub(super) enum Method {
    Start {
        id: NodeId,
        peers: Vec<NodeId>,
        disk: Disk,
    },
    Tick,
    Receive {
        from: NodeId,
        message: Message,
    },
    Request {
        command: Command,
    },
    Compact,
}

#[derive(Deserialize)]
#[serde(deny_unknown_fields)]
pub(super) struct Response {
    pub(super) outputs: Vec<Output>,
    pub(super) error: Option<String>,
}

#[derive(Deserialize)]
#[serde(rename_all = "snake_case", deny_unknown_fields)]
pub(super) enum Output {
    Send {
        to: NodeId,
        message: Message,
    },
    Apply {
        index: Index,
        entry: Entry,
    },
    Reply {
        command: Command,
        answer: Answer,
    },
    SaveTermAndVote {
        term: Term,
        voted_for: Option<NodeId>,
    },
    SaveEntries {
        first: Index,
        entries: Vec<Entry>,
    },
    SaveSnapshot {
        snapshot: Snapshot,
        log: Vec<Entry>,
    },
    Restore {
        snapshot: Snapshot,
    },
    Note {
        text: String,
    },
}

impl Output {
    /// Makes the call that an engine in Rust would have made.
    pub(super) fn pass_to(self, io: &mut Io) {
        match self {
            Output::Send { to, message } => io.send(to, message),
            Output::Apply { index, entry } => drop(io.apply(index, &entry)),
            Output::Reply { command, answer } => io.reply(&command, answer),
            Output::SaveTermAndVote { term, voted_for } => io.save_term_and_vote(term, voted_for),
            Output::SaveEntries { first, entries } => io.save_entries(first, &entries),
            Output::SaveSnapshot { snapshot, log } => io.save_snapshot(&snapshot, &log),
            Output::Restore { snapshot } => io.restore(&snapshot),
            Output::Note { text } => io.note(text),
        }
    }
}
