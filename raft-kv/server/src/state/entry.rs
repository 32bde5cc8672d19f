//! An entry of the log: a command, and a header that says who sent it.
//!
//! ```text
//! MARKER (4 bytes)  length of the sender (4 bytes)  the sender  the command
//! ```
//!
//! The sender and the command are in `bincode`'s legacy format. A member's own commands have no
//! header. Nor does any entry below cluster version 4, where the sender is part of the command.

use bincode::config::legacy;
use serde::{Deserialize, Serialize};

use super::access::Login;
use super::checked::Checked;
use super::{Change, Command, LeaseCommand, RecordUpdate};
use crate::formats::{CHECKED_SINCE_VERSION, HEADERS_SINCE_VERSION};
use crate::limits::MAX_RECORD;

/// No command begins like this, because it begins with the number of its variant.
const MARKER: [u8; 4] = [0xff; 4];

/// The size of the marker and the length, in bytes.
const PREFIX: usize = 8;

/// Limits what a wrong length can allocate, in bytes. A user's name fits into a record.
const MAX_SENDER: usize = 2 * MAX_RECORD;

/// Who proposed a command. A new cluster version may add variants at the end.
#[derive(Clone, Debug, Default, PartialEq, Eq, Serialize, Deserialize)]
pub(crate) enum Sender {
    /// A member, or the program that embeds it. It needs no permission.
    #[default]
    Member,
    /// A client whose token was not checked. It can change nothing while authentication is enabled.
    Unchecked,
    /// A client with a valid token.
    User(Login),
    /// A leader that has served its lease epoch for this many milliseconds.
    Leader { served: u64 },
}

impl Sender {
    /// Reads a header. One that is malformed proves nothing about its sender.
    pub(super) fn in_header(header: &[u8]) -> Self {
        if header.is_empty() {
            return Sender::Member;
        }
        let bytes = header.get(PREFIX..).unwrap_or_default();
        let decoded = bincode::serde::decode_from_slice(bytes, legacy().with_limit::<MAX_SENDER>());
        decoded.map_or(Sender::Unchecked, |(sender, _)| sender)
    }

    /// Returns the header and the command that the log stores at this cluster version, or `None` if
    /// they cannot be serialized.
    pub(crate) fn encode(self, command: Command, version: u32) -> Option<(Vec<u8>, Command)> {
        if version >= HEADERS_SINCE_VERSION && self != Sender::Member {
            let sender = bincode::serde::encode_to_vec(self, legacy()).ok()?;
            let length = u32::try_from(sender.len()).ok()?.to_le_bytes();
            return Some(([&MARKER[..], &length, &sender].concat(), command));
        }
        let command = match (self, command) {
            (Sender::Unchecked, command) => command.unauthenticated(),
            (Sender::User(user), Command::Store(command)) if version >= CHECKED_SINCE_VERSION => {
                Checked { user, command }.encode()?
            }
            (_, command) => command,
        };
        Some((Vec::new(), command))
    }
}

/// The length of the header at the start of `entry`, or 0 if there is none.
pub(super) fn header_length(entry: &[u8]) -> usize {
    let length = entry.strip_prefix(&MARKER).and_then(<[u8]>::first_chunk);
    length.map_or(0, |it| {
        PREFIX.saturating_add(u32::from_le_bytes(*it) as usize)
    })
}

/// What the state applies, whichever cluster version wrote it.
pub(super) struct Entry {
    pub(super) sender: Sender,
    pub(super) action: Action,
}

pub(super) enum Action {
    Store(raft_kv_store::api::Command),
    Records(RecordUpdate),
    Lease(LeaseCommand),
    Jump(raft_kv_store::api::Revision),
}

impl Entry {
    /// Combines a command with the sender from its header. An old command names its own sender.
    pub(super) fn new(sender: Sender, command: Command, version: u32) -> Self {
        let (sender, action) = match command {
            Command::Store(command) => (sender, Action::Store(command)),
            Command::Lease(command) => (sender, Action::Lease(command)),
            Command::Jump(revision) => (sender, Action::Jump(revision)),
            Command::Extra(update) => match Checked::decode(&update) {
                Some(old) if sender == Sender::Member && version >= CHECKED_SINCE_VERSION => {
                    (Sender::User(old.user), Action::Store(old.command))
                }
                _ => (sender, Action::Records(update)),
            },
            Command::Unauthenticated(Change::Store(it)) => (Sender::Unchecked, Action::Store(it)),
            Command::Unauthenticated(Change::Extra(it)) => (Sender::Unchecked, Action::Records(it)),
        };
        Entry { sender, action }
    }
}

#[cfg(test)]
mod tests {
    use raft_kv_store::api;

    use super::*;

    fn user() -> Sender {
        let name = "u".to_owned();
        Sender::User(Login { name, since: 7 })
    }

    #[test]
    fn from_version_4_on_the_sender_is_a_header_with_a_fixed_encoding() {
        let command = Command::from(api::Command::Revoke(1));
        let pinned: [(Sender, &[u8]); 4] = [
            (Sender::Member, b""),
            (Sender::Unchecked, b"\xff\xff\xff\xff\x04\0\0\0\x01\0\0\0"),
            (
                user(),
                b"\xff\xff\xff\xff\x15\0\0\0\x02\0\0\0\x01\0\0\0\0\0\0\0u\x07\0\0\0\0\0\0\0",
            ),
            (
                Sender::Leader { served: 9 },
                b"\xff\xff\xff\xff\x0c\0\0\0\x03\0\0\0\x09\0\0\0\0\0\0\0",
            ),
        ];
        for (sender, header) in pinned {
            assert_eq!(Sender::in_header(header), sender);
            assert_eq!(header_length(&[header, &[0; 16]].concat()), header.len());
            let encoded = sender.encode(command.clone(), 4);
            assert_eq!(encoded, Some((header.to_vec(), command.clone())));
            for length in 1..header.len() {
                assert_eq!(Sender::in_header(&header[..length]), Sender::Unchecked);
            }
        }
    }

    #[test]
    fn a_command_of_version_3_has_no_header_and_keeps_its_sender_in_version_4() {
        for sender in [Sender::Member, Sender::Unchecked, user()] {
            let encoded = sender.clone().encode(api::Command::Revoke(1).into(), 3);
            let (header, command) = encoded.expect("it is small");
            assert!(header.is_empty());
            assert_eq!(Entry::new(Sender::Member, command, 4).sender, sender);
        }
    }
}
