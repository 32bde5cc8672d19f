//! The lines that a host and a program exchange. The book's page "The engine protocol" is their
//! specification.

use std::collections::BTreeMap;

use course_api::host::{self, Effect, Write};
use course_api::{
    Answer, Command, CustomMessage, Disk, Entry, Index, Io, Message, Millis, NodeId, Snapshot, Term,
};
use serde::de::{DeserializeOwned, IgnoredAny};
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
        if line.starts_with(b"{\"outputs\"") {
            return Some(0);
        }
        find(line, b"\"outputs\"")?;
        let is_answer = match serde_json::from_reader::<_, BTreeMap<String, IgnoredAny>>(line) {
            Ok(fields) => fields.contains_key("outputs"),
            Err(_) => line.starts_with(b"{\""),
        };
        is_answer.then_some(0)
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
    ReceiveCustom {
        from: NodeId,
        message: CustomMessage,
    },
    Request {
        command: Command,
    },
    Compact,
}

#[derive(Serialize, Deserialize)]
#[serde(deny_unknown_fields)]
pub(super) struct Response {
    pub(super) outputs: Vec<Output>,
    #[serde(skip_serializing_if = "Option::is_none")]
    pub(super) error: Option<String>,
}

#[derive(Serialize, Deserialize)]
#[serde(rename_all = "snake_case", deny_unknown_fields)]
pub(super) enum Output {
    Send {
        to: NodeId,
        message: Message,
    },
    SendCustom {
        to: NodeId,
        message: CustomMessage,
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
    /// Describes what an engine in Rust has done.
    pub(super) fn of(effect: Effect) -> Option<Self> {
        let output = match effect {
            Effect::Output(output) => output,
            Effect::SendCustom { to, message } => return Some(Output::SendCustom { to, message }),
            _ => return None,
        };
        Some(match output {
            host::Output::Send { to, message } => Output::Send { to, message },
            host::Output::Apply { index, entry } => Output::Apply { index, entry },
            host::Output::Reply { command, answer } => Output::Reply { command, answer },
            host::Output::Save(Write::TermAndVote { term, voted_for }) => {
                Output::SaveTermAndVote { term, voted_for }
            }
            host::Output::Save(Write::Entries { first, entries }) => {
                Output::SaveEntries { first, entries }
            }
            host::Output::Save(Write::Snapshot { snapshot, log }) => {
                Output::SaveSnapshot { snapshot, log }
            }
            host::Output::Restore(snapshot) => Output::Restore { snapshot },
            host::Output::Note(text) => Output::Note { text },
        })
    }

    /// Makes the call that an engine in Rust would have made.
    pub(super) fn pass_to(self, io: &mut Io) {
        match self {
            Output::Send { to, message } => io.send(to, message),
            Output::SendCustom { to, message } => io.send_custom(to, message),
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
