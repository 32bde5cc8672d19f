//! The binary format of snapshot files. The size of each field is in parentheses, in bytes.
//!
//! ```text
//! file    a block with the head, the blocks of the state, and a block of length 0
//! block   length (4)  checksum (4)  bytes
//! head    magic, "RSRSNAP\n" (8)  version, 1 (4)  0 (4)  id (8)  index (8)  term (8)
//!         the configuration: four lists of nodes, each its length (4) and the nodes (8 each):
//!         voters, outgoing voters, learners, next learners; then whether the cluster leaves a
//!         joint configuration automatically (1)
//! ```
//!
//! Integers are little-endian. Each checksum is the CRC-32 of the previous checksum, the length and
//! the bytes. This chaining detects damaged, missing and duplicated blocks, as well as blocks from
//! another file. The last checksum verifies the whole snapshot.

use std::collections::hash_map::RandomState;
use std::hash::{BuildHasher, Hasher};
use std::io::{self, Read, Write};

use raft_kernel::{ConfState, Index, NodeId, Term};

use super::SnapshotInfo;

/// The size of each block of the state except the last one, in bytes.
pub(super) const BLOCK: usize = 64 << 10;

/// The maximum size of a block in bytes, large enough for the head of any configuration.
const MAX_BLOCK: usize = 1 << 20;

const BLOCK_HEADER: usize = 8;

const MAGIC: [u8; 8] = *b"RSRSNAP\n";
const VERSION: u32 = 1;

/// The contents of the head.
#[derive(Clone, Debug, PartialEq, Eq)]
pub(super) struct Head {
    pub(super) id: u64,
    pub(super) index: Index,
    pub(super) term: Term,
    pub(super) conf_state: ConfState,
}

impl Head {
    /// The head of a new snapshot, with a random id.
    pub(super) fn new(index: Index, term: Term, conf_state: &ConfState) -> Self {
        Head {
            id: RandomState::new().build_hasher().finish(),
            index,
            term,
            conf_state: conf_state.clone(),
        }
    }

    /// Describes the snapshot, which is `length` bytes long.
    pub(super) fn into_info(self, length: u64) -> SnapshotInfo {
        SnapshotInfo {
            id: self.id,
            index: self.index,
            term: self.term,
            conf_state: self.conf_state,
            length,
        }
    }

    /// The length of the snapshot in bytes, if its state takes `state_bytes`.
    pub(super) fn length_with(&self, state_bytes: u64) -> u64 {
        let blocks = state_bytes.div_ceil(BLOCK as u64) + 2;
        self.encode().len() as u64 + state_bytes + blocks * BLOCK_HEADER as u64
    }

    pub(super) fn encode(&self) -> Vec<u8> {
        let mut bytes = MAGIC.to_vec();
        bytes.extend_from_slice(&VERSION.to_le_bytes());
        bytes.extend_from_slice(&[0; 4]);
        for field in [self.id, self.index, self.term] {
            bytes.extend_from_slice(&field.to_le_bytes());
        }
        let conf_state = &self.conf_state;
        for nodes in [
            &conf_state.voters,
            &conf_state.voters_outgoing,
            &conf_state.learners,
            &conf_state.learners_next,
        ] {
            let length = u32::try_from(nodes.len()).unwrap_or(u32::MAX);
            bytes.extend_from_slice(&length.to_le_bytes());
            for node in nodes {
                bytes.extend_from_slice(&node.to_le_bytes());
            }
        }
        bytes.push(u8::from(conf_state.auto_leave));
        bytes
    }

    pub(super) fn decode(bytes: &[u8]) -> Result<Head, String> {
        let foreign = || "this is not a snapshot".to_owned();
        let rest = bytes.strip_prefix(&MAGIC).ok_or_else(foreign)?;
        let mut rest = Fields(rest);
        match rest.number4() {
            Some(VERSION) => {}
            Some(version) => {
                return Err(format!("format version {version} is not supported"));
            }
            None => return Err(foreign()),
        }
        let mut read = || {
            rest.number4()?;
            Some(Head {
                id: rest.number8()?,
                index: rest.number8()?,
                term: rest.number8()?,
                conf_state: ConfState {
                    voters: rest.nodes()?,
                    voters_outgoing: rest.nodes()?,
                    learners: rest.nodes()?,
                    learners_next: rest.nodes()?,
                    auto_leave: rest.0 == [1],
                },
            })
        };
        read().ok_or_else(|| "the head is truncated".to_owned())
    }
}

struct Fields<'b>(&'b [u8]);

impl Fields<'_> {
    fn take<const N: usize>(&mut self) -> Option<[u8; N]> {
        let (field, rest) = self.0.split_first_chunk()?;
        self.0 = rest;
        Some(*field)
    }

    fn number4(&mut self) -> Option<u32> {
        self.take().map(u32::from_le_bytes)
    }

    fn number8(&mut self) -> Option<u64> {
        self.take().map(u64::from_le_bytes)
    }

    fn nodes(&mut self) -> Option<Vec<NodeId>> {
        let length = self.number4()?;
        // Stops when the input runs out, however large the declared length is.
        (0..length).map(|_| self.number8()).collect()
    }
}

/// Writes a snapshot: divides the state into blocks.
pub(super) struct BlockWriter<W> {
    pub(super) to: W,
    /// The bytes that do not fill a block yet.
    block: Vec<u8>,
    encoded: Vec<u8>,
    checksum: u32,
}

impl<W: Write> BlockWriter<W> {
    /// Writes the head.
    pub(super) fn new(head: &Head, to: W) -> io::Result<Self> {
        let mut writer = BlockWriter {
            to,
            block: head.encode(),
            encoded: Vec::new(),
            checksum: 0,
        };
        writer.write_block()?;
        Ok(writer)
    }

    /// Writes the rest of the state, and the block that marks the end.
    pub(super) fn finish(&mut self) -> io::Result<()> {
        if !self.block.is_empty() {
            self.write_block()?;
        }
        self.write_block()
    }

    fn write_block(&mut self) -> io::Result<()> {
        self.encoded.clear();
        let checksum = encode_block(self.checksum, &self.block, &mut self.encoded);
        self.to.write_all(&self.encoded)?;
        self.checksum = checksum;
        self.block.clear();
        Ok(())
    }
}

impl<W: Write> Write for BlockWriter<W> {
    fn write(&mut self, bytes: &[u8]) -> io::Result<usize> {
        // Write a full block before taking new bytes, so that a failed call takes none.
        if self.block.len() == BLOCK {
            self.write_block()?;
        }
        let taken = bytes.len().min(BLOCK - self.block.len());
        self.block.extend_from_slice(&bytes[..taken]);
        Ok(taken)
    }

    fn flush(&mut self) -> io::Result<()> {
        Ok(())
    }
}

/// Appends an encoded block to `into`. Returns its checksum, which the next block needs.
fn encode_block(previous: u32, bytes: &[u8], into: &mut Vec<u8>) -> u32 {
    let length = u32::try_from(bytes.len()).unwrap_or(u32::MAX).to_le_bytes();
    let checksum = checksum(previous, length, bytes);
    into.extend_from_slice(&length);
    into.extend_from_slice(&checksum.to_le_bytes());
    into.extend_from_slice(bytes);
    checksum
}

fn checksum(previous: u32, length: [u8; 4], bytes: &[u8]) -> u32 {
    let mut hasher = crc32fast::Hasher::new();
    hasher.update(&previous.to_le_bytes());
    hasher.update(&length);
    hasher.update(bytes);
    hasher.finalize()
}

/// Reads and verifies blocks.
pub(super) struct Blocks<R> {
    from: R,
    checksum: u32,
    /// The offset of the next block.
    pub(super) offset: u64,
    is_at_end: bool,
}

impl<R: Read> Blocks<R> {
    pub(super) fn new(from: R) -> Self {
        Blocks {
            from,
            checksum: 0,
            offset: 0,
            is_at_end: false,
        }
    }

    /// Returns the next block, which is empty at the end of the snapshot.
    pub(super) fn next(&mut self) -> io::Result<Vec<u8>> {
        if self.is_at_end {
            return Ok(Vec::new());
        }
        let damaged = || io::Error::new(io::ErrorKind::InvalidData, "the data is damaged");
        let mut header = [0; BLOCK_HEADER];
        self.from.read_exact(&mut header)?;
        let [a, b, c, d, checksum @ ..] = header;
        let length = u32::from_le_bytes([a, b, c, d]) as usize;
        if length > MAX_BLOCK {
            return Err(damaged());
        }
        let mut bytes = vec![0; length];
        self.from.read_exact(&mut bytes)?;
        self.checksum = self::checksum(self.checksum, [a, b, c, d], &bytes);
        if self.checksum != u32::from_le_bytes(checksum) {
            return Err(damaged());
        }
        self.offset += (BLOCK_HEADER + length) as u64;
        self.is_at_end = length == 0;
        Ok(bytes)
    }
}
