//! Reads the file `node.raft`. Its types must keep their fields, in this order.
//!
//! ```text
//! header   magic (8 bytes)  version (4)  length of the records (8)  checksum (4)
//! record   length (4)  checksum (4)  bytes
//! …        the first is the head, then the pieces of the snapshot's data, then the entries
//! ```
//!
//! Integers are little-endian. The checksums are CRC-32. The header's checksum covers the rest of
//! the header, and a record's checksum covers its length and its bytes. Values are in the `legacy`
//! format of `bincode`.

use std::collections::BTreeMap;

use raft_kernel::{ConfChange, ConfState, Entry, EntryId, HardState, NodeId};
use raft_node::Member;
use serde::Deserialize;
use serde::de::DeserializeOwned;

const MAGIC: &[u8] = b"RSRNODE\n";
const VERSION: u32 = 1;
/// The version of a snapshot that lists former members. One without that list has no version.
const SNAPSHOT_VERSION: u32 = 2;
/// The maximum size of an encoded value.
const MAX_BYTES: usize = 1 << 20;

/// The contents of a file.
pub(super) struct Contents {
    pub(super) head: Head,
    /// The state in the snapshot, or the default if there is none.
    pub(super) state: OldState,
    /// The entries after `head.compacted`. The snapshot may cover the first of them.
    pub(super) entries: Vec<Entry>,
}

/// The first record.
#[derive(Deserialize)]
pub(super) struct Head {
    pub(super) about: About,
    pub(super) hard_state: HardState,
    /// The last entry in the snapshot. Its index is 0 if there is no snapshot.
    pub(super) snapshot: EntryId,
    pub(super) conf_state: ConfState,
    snapshot_pieces: u64,
    pub(super) compacted: EntryId,
    entries: u64,
}

/// The node's identity and addresses.
#[derive(Deserialize)]
pub(super) struct About {
    pub(super) id: NodeId,
    pub(super) incarnation: u64,
    pub(super) cluster: Option<u64>,
    pub(super) listen: String,
    pub(super) advertise: Option<String>,
    /// The members that the node was told to contact. Empty if it was told to create a cluster.
    pub(super) seeds: BTreeMap<NodeId, String>,
    /// Whether the node has left its cluster.
    pub(super) left: bool,
}

/// The replicated state.
#[derive(Default)]
pub(super) struct OldState {
    pub(super) sum: u128,
    pub(super) members: BTreeMap<NodeId, Member>,
    pub(super) former: Vec<NodeId>,
}

/// A member's address and incarnation.
type Peer = (String, u64);

/// How a former member went.
#[derive(Deserialize)]
enum Former {
    Left(#[expect(dead_code, reason = "part of the format")] u64),
    Removed,
}

/// Decodes a file, or says what is wrong with it.
pub(super) fn decode(file: &[u8]) -> Result<Contents, String> {
    let mut reader = Reader { file, at: 0 };
    reader.header()?;
    let head: Head = reader.record()?;
    let mut snapshot = Vec::new();
    for _ in 0..head.snapshot_pieces {
        snapshot.extend(reader.record::<Vec<u8>>()?);
    }
    let entries = (0..head.entries).map(|_| reader.record());
    let entries = entries.collect::<Result<_, _>>()?;
    if reader.at < file.len() {
        return Err(format!(
            "it is damaged: there is data after its end at byte {}",
            reader.at
        ));
    }
    let state = match head.snapshot.index {
        0 => OldState::default(),
        _ => state(&snapshot).ok_or("it is damaged: its snapshot cannot be read")?,
    };
    let contents = Contents {
        head,
        state,
        entries,
    };
    if !is_consistent(&contents) {
        return Err("it is damaged: its log contradicts itself, its snapshot or its term".into());
    }
    Ok(contents)
}

/// Returns the member that a configuration change adds or updates.
pub(super) fn added_member(change: &ConfChange) -> Option<Member> {
    // In a replacement, two flags about the removal follow the new member.
    let replacement = value::<(Peer, bool, bool)>(&change.context).map(|(peer, ..)| peer);
    replacement.or_else(|| value(&change.context)).map(member)
}

fn member((address, incarnation): Peer) -> Member {
    Member {
        address,
        incarnation,
    }
}

fn state(snapshot: &[u8]) -> Option<OldState> {
    type First = (u128, BTreeMap<NodeId, Peer>);
    let ((sum, peers), former) = match value::<(First, u32, BTreeMap<NodeId, Former>)>(snapshot) {
        Some((first, SNAPSHOT_VERSION, former)) => (first, former.into_keys().collect()),
        Some(_) => return None,
        None => (value::<First>(snapshot)?, Vec::new()),
    };
    let members = peers.into_iter().map(|(id, peer)| (id, member(peer)));
    Some(OldState {
        sum,
        members: members.collect(),
        former,
    })
}

/// Decodes a value that occupies all of `bytes`.
fn value<T: DeserializeOwned>(bytes: &[u8]) -> Option<T> {
    let format = bincode::config::legacy().with_limit::<MAX_BYTES>();
    let (value, used) = bincode::serde::decode_from_slice(bytes, format).ok()?;
    (used == bytes.len()).then_some(value)
}

fn is_consistent(Contents { head, entries, .. }: &Contents) -> bool {
    let mut last = head.compacted;
    let mut reaches_snapshot = last == head.snapshot;
    for &Entry { index, term, .. } in entries {
        if last.index.checked_add(1) != Some(index) || term < last.term {
            return false;
        }
        last = EntryId { index, term };
        reaches_snapshot |= last == head.snapshot;
    }
    let HardState { term, commit, .. } = head.hard_state;
    let has_commit = commit == 0 || (head.snapshot.index..=last.index).contains(&commit);
    reaches_snapshot && has_commit && last.term <= term
}

struct Reader<'a> {
    file: &'a [u8],
    at: usize,
}

impl<'a> Reader<'a> {
    fn header(&mut self) -> Result<(), String> {
        if self.take(MAGIC.len())? != MAGIC {
            return Err("it is damaged, or is not a node's file: its first bytes are wrong".into());
        }
        let version = self.number()?;
        if version != VERSION {
            return Err(format!(
                "it is damaged, or has the unknown version {version}"
            ));
        }
        // The length is redundant, because the head says how many records follow.
        self.take(8)?;
        if crc32fast::hash(&self.file[..self.at]) != self.number()? {
            return Err("it is damaged: the checksum of its header is wrong".into());
        }
        Ok(())
    }

    fn record<T: DeserializeOwned>(&mut self) -> Result<T, String> {
        let at = self.at;
        let (length, checksum) = (self.number()?, self.number()?);
        let bytes = self.take(length as usize)?;
        if crc32fast::hash(&[&length.to_le_bytes(), bytes].concat()) != checksum {
            return Err(format!(
                "it is damaged: the checksum of the record at byte {at} is wrong"
            ));
        }
        value(bytes).ok_or_else(|| format!("it is damaged: the record at byte {at} cannot be read"))
    }

    fn number(&mut self) -> Result<u32, String> {
        let mut bytes = [0; 4];
        bytes.copy_from_slice(self.take(4)?);
        Ok(u32::from_le_bytes(bytes))
    }

    fn take(&mut self, length: usize) -> Result<&'a [u8], String> {
        let Some(bytes) = self.file[self.at..].get(..length) else {
            let at = self.at;
            return Err(format!(
                "it is damaged: it ends within the data that begins at byte {at}"
            ));
        };
        self.at += length;
        Ok(bytes)
    }
}
