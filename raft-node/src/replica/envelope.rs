//! The encoding of commands in the log. The size of each field is in parentheses, in bytes.
//!
//! ```text
//! open     1 (1)  nonce (8)
//! command  2 (1)  session (8)  sequence (8)  answered before (8)  the command
//! plain    3 (1)  the command
//! version  4 (1)  version (8)  highest id (8)
//! named    5 (1)  time (8)  session (8)  sequence (8)  answered before (8)  the command
//! program  6 (1)  node (8)  nonce (8)  the types
//! notice   2 (1)  0 (8)  "notice" and 10 zeros (16)  the notice
//! ```
//!
//! A named command has the names of its fields and variants. Its time is in microseconds since the
//! Unix epoch, or 0 in cluster version 1.
//!
//! A notice looks like a command of a session that never exists, so every release ignores it.
//!
//! A plain command was imported from another program's log. It has no session, because no client
//! waits for it. See [`import`](crate::import).

use bytes::{Buf, Bytes};
use raft_kernel::{ConfChange, Entry, NodeId, Payload};
use serde::de::DeserializeOwned;
use serde::{Deserialize, Serialize};

use super::Member;
use crate::machine::Machine;
use crate::machine::encoding::{Types, decode_command, header_length};
use crate::{codec, named};

/// The size of a command's envelope, in bytes.
const OVERHEAD: usize = 25;

/// The size of a time, in bytes.
const TIME: usize = 8;

const NOTICE: &[u8; OVERHEAD] = b"\x02\0\0\0\0\0\0\0\0notice\0\0\0\0\0\0\0\0\0\0";

/// How a command is stored.
#[derive(Clone, Copy, Debug, PartialEq, Eq)]
pub(crate) enum Encoding {
    ByPosition,
    ByName { time: u64 },
}

impl Encoding {
    pub(crate) fn is_named(self) -> bool {
        self != Encoding::ByPosition
    }
}

/// A message about types, which changes no state. Variants must keep their order.
#[derive(Clone, Debug, PartialEq, Eq, Serialize, Deserialize)]
pub(crate) enum Notice {
    /// In the log: find out whether the state can be stored by name.
    TryNames,
    /// To one member: read this command, which is encoded by name, but do not apply it.
    Question { id: u64, command: Bytes },
    /// The command as the member has read it, or why it cannot.
    Answer {
        id: u64,
        /// The [label](Types::label) of the program, which may not be announced yet.
        program: Option<u64>,
        reading: Result<Bytes, String>,
    },
}

/// A request to the replicated state, stored in a log entry.
#[derive(Clone, Debug, PartialEq, Eq)]
pub(crate) enum Envelope {
    /// Opens a session for the client that chose this nonce.
    Open { nonce: u64 },
    /// Applies a command once, even if it is in the log several times.
    Command {
        session: u64,
        /// The client's sequence number for the command.
        sequence: u64,
        /// The client no longer waits for any command with a lower sequence number.
        answered_before: u64,
        encoding: Encoding,
        command: Bytes,
    },
    /// Applies a command for which no client waits.
    Plain { command: Bytes },
    /// Raises the cluster's version. Has no effect if a member was added after the one with
    /// `highest_id`, because that member has not been asked.
    Version { version: u32, highest_id: NodeId },
    /// Announces what the program of a node can read.
    Program {
        node: NodeId,
        nonce: u64,
        types: Box<Types>,
    },
    /// Changes nothing.
    Notice(Notice),
}

impl Envelope {
    pub(crate) fn encode(&self) -> Bytes {
        match self {
            Envelope::Open { nonce } => {
                let mut bytes = vec![1];
                bytes.extend_from_slice(&nonce.to_le_bytes());
                bytes.into()
            }
            Envelope::Command {
                session,
                sequence,
                answered_before,
                encoding,
                command,
            } => {
                let mut bytes = Vec::with_capacity(TIME + OVERHEAD + command.len());
                match encoding {
                    Encoding::ByPosition => bytes.push(2),
                    Encoding::ByName { time } => {
                        bytes.push(5);
                        bytes.extend_from_slice(&time.to_le_bytes());
                    }
                }
                for number in [session, sequence, answered_before] {
                    bytes.extend_from_slice(&number.to_le_bytes());
                }
                bytes.extend_from_slice(command);
                bytes.into()
            }
            Envelope::Notice(notice) => {
                let mut bytes = NOTICE.to_vec();
                // Writing to memory cannot fail.
                let _ = codec::write(notice, &mut bytes);
                bytes.into()
            }
            Envelope::Plain { command } => [&[3], &command[..]].concat().into(),
            Envelope::Version {
                version,
                highest_id,
            } => {
                let version = u64::from(*version).to_le_bytes();
                [&[4], &version[..], &highest_id.to_le_bytes()]
                    .concat()
                    .into()
            }
            Envelope::Program { node, nonce, types } => {
                let mut bytes = vec![6];
                // Writing to memory cannot fail.
                let _ = codec::write(&(node, nonce, types), &mut bytes);
                bytes.into()
            }
        }
    }

    /// Sets the time of an encoded envelope, if it has one.
    pub(crate) fn set_time(envelope: &mut Bytes, time: u64) {
        if let Some((old, rest)) = envelope
            .strip_prefix(&[5])
            .and_then(<[u8]>::split_first_chunk)
            && *old != [0; TIME]
        {
            *envelope = [&[5], &time.to_le_bytes()[..], rest].concat().into();
        }
    }

    /// The command in this envelope, if there is one.
    pub(crate) fn into_command(self) -> Option<(Bytes, Encoding)> {
        match self {
            Envelope::Command {
                command, encoding, ..
            } => Some((command, encoding)),
            Envelope::Plain { command } => Some((command, Encoding::ByPosition)),
            _ => None,
        }
    }

    /// The command after any header of the machine `M`. The error says why it cannot be decoded.
    pub(crate) fn command_for<M: Machine>(self) -> Option<Result<M::Command, String>> {
        let (mut command, encoding) = self.into_command()?;
        command.advance(header_length::<M>(&command));
        Some(decode_command::<M>(&command, encoding.is_named()))
    }

    /// Returns `None` if the bytes are not a valid envelope.
    pub(crate) fn decode(bytes: &Bytes) -> Option<Envelope> {
        let number = |at: usize| Some(u64::from_le_bytes(*bytes.get(at..)?.first_chunk()?));
        if let Some(Ok(notice)) = bytes.strip_prefix(NOTICE).map(codec::decode_frame) {
            return Some(Envelope::Notice(notice));
        }
        match bytes.first()? {
            1 if bytes.len() == 9 => Some(Envelope::Open { nonce: number(1)? }),
            2 => Some(Envelope::Command {
                session: number(1)?,
                sequence: number(9)?,
                answered_before: number(17)?,
                encoding: Encoding::ByPosition,
                command: bytes.slice(OVERHEAD..),
            }),
            5 => Some(Envelope::Command {
                encoding: Encoding::ByName { time: number(1)? },
                session: number(9)?,
                sequence: number(17)?,
                answered_before: number(25)?,
                command: bytes.slice(TIME + OVERHEAD..),
            }),
            6 => {
                let (node, nonce, types) = codec::decode(&bytes[1..]).ok()?;
                Some(Envelope::Program { node, nonce, types })
            }
            3 => Some(Envelope::Plain {
                command: bytes.slice(1..),
            }),
            4 if bytes.len() == 17 => Some(Envelope::Version {
                version: number(1)?.try_into().ok()?,
                highest_id: number(9)?,
            }),
            _ => None,
        }
    }
}

/// The decoded contents of a log entry, for inspecting a log.
#[derive(Clone, Debug, PartialEq, Eq)]
#[non_exhaustive]
pub enum Content<C> {
    /// An empty entry. For example, a leader appends an empty entry at the start of its term, or in
    /// place of a configuration change that it refuses.
    Empty,
    /// A node has opened a client session.
    Session,
    /// A command for the state machine.
    Command(C),
    /// A configuration change, and the member that it adds or updates.
    Members(ConfChange, Option<Member>),
    /// A command that this program cannot decode.
    Unreadable,
    /// A proposal to raise the cluster's version.
    Version(u32),
    /// The node with this id has announced which types its program can read.
    Program(NodeId),
}

impl<C: DeserializeOwned> Content<C> {
    /// Decodes an entry of a log whose commands have the type `C`.
    pub fn of(entry: &Entry) -> Self {
        let bytes = match &entry.payload {
            Payload::Empty => return Content::Empty,
            Payload::ConfChange(change) => {
                let member = codec::decode(&change.context).ok();
                return Content::Members(ConfChange::clone(change), member);
            }
            Payload::Command(bytes) => bytes,
        };
        match Envelope::decode(bytes) {
            Some(Envelope::Open { .. }) => Content::Session,
            Some(Envelope::Version { version, .. }) => Content::Version(version),
            Some(Envelope::Program { node, .. }) => Content::Program(node),
            Some(Envelope::Notice(_)) => Content::Empty,
            other => {
                let command = other.and_then(|envelope| match envelope.into_command()? {
                    (bytes, Encoding::ByPosition) => codec::decode(&bytes).ok(),
                    (bytes, Encoding::ByName { .. }) => named::decode_to_show(&bytes).ok(),
                });
                command.map_or(Content::Unreadable, Content::Command)
            }
        }
    }
}

#[cfg(test)]
mod tests {
    use super::*;

    #[test]
    fn envelopes_round_trip_and_other_bytes_are_refused() {
        let command = |encoding| Envelope::Command {
            encoding,
            session: 1,
            sequence: 2,
            answered_before: 3,
            command: Bytes::from_static(b"five"),
        };
        let plain = Envelope::Plain {
            command: Bytes::from_static(b"six"),
        };
        let version = Envelope::Version {
            version: 2,
            highest_id: 3,
        };
        for envelope in [
            Envelope::Open { nonce: 9 },
            command(Encoding::ByPosition),
            command(Encoding::ByName { time: 7 }),
            Envelope::Notice(Notice::TryNames),
            plain,
            version,
        ] {
            assert_eq!(Envelope::decode(&envelope.encode()), Some(envelope));
        }
        for other in [
            &b""[..],
            b"\x01",
            b"\x01\0\0\0\0\0\0\0\0\0",
            b"\x02abc",
            b"\x04",
        ] {
            assert_eq!(Envelope::decode(&Bytes::copy_from_slice(other)), None);
        }
    }
}
