//! Messages of an engine's own kinds, such as those of pre-vote. The course needs none.

use crate::Term;

/// A message that only the engine understands. The book's page "Messages of your own" says how such
/// an engine is judged.
#[derive(Clone, Debug, PartialEq, Eq, Hash)]
#[cfg_attr(feature = "serde", derive(serde::Serialize, serde::Deserialize))]
#[non_exhaustive]
// ANCHOR: custom_message
pub struct CustomMessage {
    /// A name for the diagrams: up to 40 ASCII letters, digits, `_` and `-`.
    pub kind: String,
    /// The sender's current term, even if the message is about another one.
    pub term: Term,
    /// The sender's current role.
    pub role: SenderRole,
    /// Any text. A host does not interpret it.
    pub body: String,
}
// ANCHOR_END: custom_message

impl CustomMessage {
    /// Creates a message from its fields.
    pub fn new(
        kind: impl Into<String>,
        term: Term,
        role: SenderRole,
        body: impl Into<String>,
    ) -> Self {
        CustomMessage {
            kind: kind.into(),
            term,
            role,
            body: body.into(),
        }
    }
}

/// The role of the node that sends a [`CustomMessage`].
#[derive(Clone, Copy, Debug, PartialEq, Eq, Hash)]
#[cfg_attr(feature = "serde", derive(serde::Serialize, serde::Deserialize))]
#[cfg_attr(feature = "serde", serde(rename_all = "snake_case"))]
#[non_exhaustive]
pub enum SenderRole {
    /// It follows a leader, or waits for one.
    Follower,
    /// Its election timer has expired, and it asks whether it could win.
    PreCandidate,
    /// It asks for votes in its current term.
    Candidate,
    /// It has won the election of its current term.
    Leader,
}
