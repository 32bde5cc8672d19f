//! A message of the course or of the engine's own kind.
//!
//! The API keeps the two apart, because engines match on all variants of its `Message`.

use std::cell::RefCell;
use std::collections::BTreeSet;

use course_api::{CustomMessage, Io, Node, NodeId, SenderRole, Term};

use crate::judge::Role;

/// The longest name of a custom kind, in bytes.
pub(crate) const MAX_KIND: usize = 40;
/// Further custom kinds share one name, because names are never freed.
const MAX_KINDS: usize = 256;

thread_local! {
    static KINDS: RefCell<BTreeSet<&'static str>> = RefCell::default();
}

macro_rules! messages {
    ($($kind:ident),*) => {
        #[derive(Debug)]
        pub(crate) enum Message {
            $($kind(course_api::$kind),)*
            Custom(CustomMessage),
        }

        impl Message {
            /// The sender's term.
            pub(crate) fn term(&self) -> Term {
                match self {
                    $(Message::$kind(message) => message.term,)*
                    Message::Custom(message) => message.term,
                }
            }

            pub(crate) fn name(&self) -> &'static str {
                match self {
                    $(Message::$kind(_) => stringify!($kind),)*
                    Message::Custom(message) => intern(&message.kind),
                }
            }

            /// Calls the method of `node` that receives this message.
            pub(crate) fn pass_to(&self, node: &mut dyn Node, io: &mut Io, from: NodeId) {
                match self {
                    $(Message::$kind(message) => node.receive(io, from, message.clone().into()),)*
                    Message::Custom(message) => node.receive_custom(io, from, message.clone()),
                }
            }
        }

        impl From<course_api::Message> for Message {
            fn from(message: course_api::Message) -> Self {
                match message {
                    $(course_api::Message::$kind(message) => Message::$kind(message),)*
                }
            }
        }
    };
}

messages!(
    RequestVote,
    RequestVoteResponse,
    AppendEntries,
    AppendEntriesResponse,
    InstallSnapshot,
    InstallSnapshotResponse,
    ConfirmLeader,
    ConfirmLeaderResponse
);

impl Message {
    pub(crate) fn is_custom(&self) -> bool {
        matches!(self, Message::Custom(_))
    }

    /// The `AppendEntriesResponse` that acknowledges the same, if this acknowledges a snapshot.
    pub(crate) fn as_append_response(&self) -> Option<Message> {
        match self {
            Message::InstallSnapshotResponse(it) if it.match_index > 0 => Some(
                Message::AppendEntriesResponse(course_api::AppendEntriesResponse {
                    term: it.term,
                    success: true,
                    match_index: it.match_index,
                }),
            ),
            _ => None,
        }
    }

    /// The sender's role, unless this is one of the course's responses, which any node may send.
    pub(crate) fn role(&self) -> Option<Role> {
        match self {
            Message::RequestVote(_) => Some(Role::Candidate),
            Message::AppendEntries(_) | Message::InstallSnapshot(_) | Message::ConfirmLeader(_) => {
                Some(Role::Leader)
            }
            Message::Custom(message) => Some(match message.role {
                SenderRole::PreCandidate => Role::PreCandidate,
                SenderRole::Candidate => Role::Candidate,
                SenderRole::Leader => Role::Leader,
                _ => Role::Follower,
            }),
            _ => None,
        }
    }
}

/// Whether `kind` is one word that a diagram can show.
pub(crate) fn is_valid_kind(kind: &str) -> bool {
    let is_allowed = |byte: u8| byte.is_ascii_alphanumeric() || b"_-".contains(&byte);
    (1..=MAX_KIND).contains(&kind.len()) && kind.bytes().all(is_allowed)
}

fn intern(kind: &str) -> &'static str {
    KINDS.with_borrow_mut(|kinds| match kinds.get(kind) {
        Some(known) => *known,
        None if kinds.len() == MAX_KINDS || !is_valid_kind(kind) => "CustomMessage",
        None => {
            let kind: &str = kind.to_owned().leak();
            kinds.insert(kind);
            kind
        }
    })
}
