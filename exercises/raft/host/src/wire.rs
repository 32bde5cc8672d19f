//! What the processes say to each other: one line of JSON for each value.

use std::collections::BTreeMap;
use std::io::{self, BufRead, Read, Write};
use std::net::SocketAddr;

use course_api::{Command, CustomMessage, Index, Message, NodeId, Term};
use serde::de::DeserializeOwned;
use serde::{Deserialize, Serialize};

/// The longest line. A snapshot travels in one line, so this also limits the database.
pub(crate) const MAX_LINE_BYTES: u64 = 64 << 20;

/// Where the running nodes listen.
pub(crate) type Addresses = BTreeMap<NodeId, SocketAddr>;

/// What a node receives on a connection.
#[derive(Serialize, Deserialize)]
pub(crate) enum Request {
    /// A message from another node. It gets no response on this connection.
    Peer { from: NodeId, message: Message },
    /// The same for a message of the engine's own kind.
    CustomPeer {
        from: NodeId,
        message: CustomMessage,
    },
    /// The response is an `Answer`.
    Execute(Command),
    /// The response is a [`Status`].
    Status,
}

/// What a host can tell about its node from the node's outputs.
#[derive(Clone, Copy, Default, Serialize, Deserialize)]
pub(crate) struct Status {
    pub(crate) term: Term,
    /// Whether the node has sent entries or heartbeats in `term`.
    pub(crate) is_leader: bool,
    /// The last index that the saved snapshot covers.
    pub(crate) snapshot_index: Index,
    /// The index of the last saved entry.
    pub(crate) last_index: Index,
}

pub(crate) fn write(mut writer: impl Write, value: &impl Serialize) -> io::Result<()> {
    let mut line = serde_json::to_vec(value)?;
    line.push(b'\n');
    writer.write_all(&line)
}

/// Reads the next value. A closed connection, even in the middle of a line, is `UnexpectedEof`.
/// A line that is malformed or too long is `InvalidData`.
pub(crate) fn read<T: DeserializeOwned>(reader: &mut impl BufRead) -> io::Result<T> {
    let mut line = Vec::new();
    let length = reader.take(MAX_LINE_BYTES).read_until(b'\n', &mut line)?;
    if line.ends_with(b"\n") {
        serde_json::from_slice(&line).map_err(|why| io::Error::new(io::ErrorKind::InvalidData, why))
    } else if length as u64 == MAX_LINE_BYTES {
        let why = format!("a line is longer than {MAX_LINE_BYTES} bytes");
        Err(io::Error::new(io::ErrorKind::InvalidData, why))
    } else {
        Err(io::ErrorKind::UnexpectedEof.into())
    }
}
