//! The binary format of a frame, which contains the entries of one write.
//!
//! ```text
//! offset  size  field
//!      0     4  magic, "FRAM"
//!      4     4  length of the payload in bytes
//!      8     8  number of the frame: 1 for the first of a log, then counting up
//!     16     8  commit index known when the frame was written
//!     24     4  number of entries
//!     28     4  number of sectors of the frame that hold only zero bytes
//!     32     4  checksum of the previous frame's header
//!     36     4  checksum of the payload
//!     40     4  magic, "HEAD"
//!     44     4  checksum of the log's id and of bytes 0 to 43
//!     48        payload: the index of the first entry (8), then the entries
//!               entry: length of its bytes (4), kind (1), term (8), bytes
//!               then zero bytes up to a multiple of 8
//! ```
//!
//! Integers are little-endian, checksums are CRC-32. Each header contains the checksum of the
//! previous header, so the checksums form a chain that covers the whole log. The log id ensures
//! that a frame from another log is never accepted.

use std::ops::Range;
use std::sync::Arc;

use bytes::Bytes;
use raft_kernel::{Change, ConfChange, Entry, Index, Payload, Transition};

use super::SECTOR;

/// The size of a frame header in bytes.
pub(super) const HEADER: usize = 48;

/// The alignment of frames in bytes.
pub(super) const ALIGNMENT: usize = 8;

/// The maximum size of a frame in bytes. Larger frames are not written, and a header that announces
/// one is invalid.
pub(super) const MAX_FRAME: usize = 1 << 30;

const MAGIC: [u8; 4] = *b"FRAM";

/// A marker near the end of the header. If a header spans two sectors, the marker ensures that the
/// part in the second sector is not all zero. An all-zero part would look like a torn write.
const MAGIC_END: [u8; 4] = *b"HEAD";

/// The size of an entry's length, kind and term, which precede its bytes.
const ENTRY_HEADER: usize = 4 + 1 + 8;

/// The size of the field that begins a payload and holds the index of the first entry.
const FIRST_INDEX: usize = 8;

const EMPTY: u8 = 0;
const COMMAND: u8 = 1;
const CHANGE: u8 = 2;

/// A frame's header.
#[derive(Clone, Copy, Debug, PartialEq, Eq)]
pub(super) struct Header {
    /// The length of the payload, without padding.
    pub(super) length: usize,
    pub(super) number: u64,
    pub(super) commit: Index,
    pub(super) entries: u32,
    /// The number of sectors of the complete frame that contain only zero bytes.
    pub(super) zero_sectors: u32,
    pub(super) previous: u32,
    payload_checksum: u32,
    /// The checksum of this header. The next frame's header stores it as `previous`.
    pub(super) checksum: u32,
}

impl Header {
    /// Decodes a header. Returns `None` if the bytes are not a valid header of the log `log`.
    pub(super) fn decode(bytes: &[u8; HEADER], log: u64) -> Option<Header> {
        let number4 = |at: usize| u32::from_le_bytes(field(bytes, at));
        let number8 = |at: usize| u64::from_le_bytes(field(bytes, at));
        let checksum = number4(44);
        let header = Header {
            length: number4(4) as usize,
            number: number8(8),
            commit: number8(16),
            entries: number4(24),
            zero_sectors: number4(28),
            previous: number4(32),
            payload_checksum: number4(36),
            checksum,
        };
        let is_ours = bytes[..4] == MAGIC
            && bytes[40..44] == MAGIC_END
            && header.length <= MAX_FRAME
            && checksum == header_checksum(log, &bytes[..44]);
        is_ours.then_some(header)
    }

    /// The length of the frame, including padding.
    pub(super) fn frame_length(&self) -> usize {
        (HEADER + self.length).next_multiple_of(ALIGNMENT)
    }

    /// Whether the payload matches its checksum.
    pub(super) fn matches_checksum_of(&self, payload: &[u8]) -> bool {
        crc32fast::hash(payload) == self.payload_checksum
    }
}

fn field<const N: usize>(bytes: &[u8], at: usize) -> [u8; N] {
    let mut field = [0; N];
    field.copy_from_slice(&bytes[at..at + N]);
    field
}

fn header_checksum(log: u64, bytes: &[u8]) -> u32 {
    let mut hasher = crc32fast::Hasher::new();
    hasher.update(&log.to_le_bytes());
    hasher.update(bytes);
    hasher.finalize()
}

/// The metadata of a new frame.
#[derive(Clone, Copy, Debug)]
pub(super) struct About {
    pub(super) log: u64,
    pub(super) number: u64,
    pub(super) commit: Index,
    pub(super) previous: u32,
    /// The offset of the frame in its file.
    pub(super) offset: u64,
}

/// Collects the entries of a frame.
#[derive(Debug, Default)]
pub(super) struct Builder {
    bytes: Vec<u8>,
    entries: u32,
}

impl Builder {
    /// The current length of the frame, including padding.
    pub(super) fn frame_length(&self) -> usize {
        let begun = if self.bytes.is_empty() {
            HEADER + FIRST_INDEX
        } else {
            self.bytes.len()
        };
        begun.next_multiple_of(ALIGNMENT)
    }

    pub(super) fn is_empty(&self) -> bool {
        self.entries == 0
    }

    /// Whether the frame stays within [`MAX_FRAME`] if this entry is added.
    pub(super) fn has_room_for(&self, entry: &Entry) -> bool {
        let length = encoded_length(&entry.payload) + ENTRY_HEADER + ALIGNMENT;
        self.frame_length().saturating_add(length) <= MAX_FRAME
    }

    /// Adds an entry, which must follow the previous one.
    pub(super) fn add(&mut self, entry: &Entry) {
        self.begin(entry.index);
        // `has_room_for` has checked that the length fits.
        let length = u32::try_from(encoded_length(&entry.payload)).unwrap_or(u32::MAX);
        self.bytes.extend_from_slice(&length.to_le_bytes());
        self.bytes.push(kind(&entry.payload));
        self.bytes.extend_from_slice(&entry.term.to_le_bytes());
        match &entry.payload {
            Payload::Empty => {}
            Payload::Command(command) => self.bytes.extend_from_slice(command),
            Payload::ConfChange(change) => encode_change(change, &mut self.bytes),
        }
        self.entries += 1;
    }

    fn begin(&mut self, first: Index) {
        if self.bytes.is_empty() {
            self.bytes.resize(HEADER, 0);
            self.bytes.extend_from_slice(&first.to_le_bytes());
        }
    }

    /// Completes the frame. Its bytes are kept until [`clear`](Builder::clear).
    pub(super) fn finish(&mut self, about: &About) -> (&[u8], Header) {
        self.begin(0);
        let payload = HEADER..self.bytes.len();
        let payload_checksum = crc32fast::hash(&self.bytes[payload.clone()]);
        let padded = self.bytes.len().next_multiple_of(ALIGNMENT);
        self.bytes.resize(padded, 0);

        let mut header = Header {
            length: payload.len(),
            number: about.number,
            commit: about.commit,
            entries: self.entries,
            zero_sectors: 0,
            previous: about.previous,
            payload_checksum,
            checksum: 0,
        };
        // Write the magic numbers before counting zero sectors. If the header spans two sectors,
        // the magic numbers ensure that neither part of it is all zero, whatever the other fields
        // contain.
        self.bytes[..4].copy_from_slice(&MAGIC);
        self.bytes[40..44].copy_from_slice(&MAGIC_END);
        header.zero_sectors = zero_sectors(&self.bytes, about.offset);
        let mut write = |at: usize, bytes: &[u8]| {
            self.bytes[at..at + bytes.len()].copy_from_slice(bytes);
        };
        let length = u32::try_from(header.length).unwrap_or(u32::MAX);
        write(4, &length.to_le_bytes());
        write(8, &header.number.to_le_bytes());
        write(16, &header.commit.to_le_bytes());
        write(24, &header.entries.to_le_bytes());
        write(28, &header.zero_sectors.to_le_bytes());
        write(32, &header.previous.to_le_bytes());
        write(36, &header.payload_checksum.to_le_bytes());
        header.checksum = header_checksum(about.log, &self.bytes[..44]);
        self.bytes[44..HEADER].copy_from_slice(&header.checksum.to_le_bytes());
        (&self.bytes, header)
    }

    /// Removes the entries. Keeps the memory for the next frame, unless it is large.
    pub(super) fn clear(&mut self) {
        const KEPT: usize = 4 << 20;
        self.bytes.clear();
        self.bytes.shrink_to(KEPT);
        self.entries = 0;
    }
}

/// Counts the all-zero sectors in `bytes`, which start at file offset `offset`. If `bytes` covers
/// only part of a sector, that sector counts if the covered part is all zero.
pub(super) fn zero_sectors(bytes: &[u8], offset: u64) -> u32 {
    let into_sector = usize::try_from(offset % SECTOR as u64).unwrap_or(0);
    let first = (SECTOR - into_sector).min(bytes.len());
    let (head, rest) = bytes.split_at(first);
    let parts = std::iter::once(head).chain(rest.chunks(SECTOR));
    let zero = parts.filter(|part| !part.is_empty() && is_zero(part));
    u32::try_from(zero.count()).unwrap_or(u32::MAX)
}

/// Whether all bytes are zero. Compares whole sectors, which is fast even in debug builds.
pub(super) fn is_zero(bytes: &[u8]) -> bool {
    const ZERO: [u8; SECTOR] = [0; SECTOR];
    let mut parts = bytes.chunks(SECTOR);
    parts.all(|part| *part == ZERO[..part.len()])
}

fn kind(payload: &Payload) -> u8 {
    match payload {
        Payload::Empty => EMPTY,
        Payload::Command(_) => COMMAND,
        Payload::ConfChange(_) => CHANGE,
    }
}

fn encoded_length(payload: &Payload) -> usize {
    match payload {
        Payload::Empty => 0,
        Payload::Command(command) => command.len(),
        Payload::ConfChange(change) => 1 + 4 + 9 * change.changes.len() + change.context.len(),
    }
}

/// Encodes a configuration change: its transition (1 byte), the number of steps (4), the kind (1)
/// and node (8) of each step, and the context.
fn encode_change(change: &ConfChange, bytes: &mut Vec<u8>) {
    bytes.push(match change.transition {
        Transition::Auto => 0,
        Transition::JointImplicit => 1,
        Transition::JointExplicit => 2,
    });
    let steps = u32::try_from(change.changes.len()).unwrap_or(u32::MAX);
    bytes.extend_from_slice(&steps.to_le_bytes());
    for step in &change.changes {
        bytes.push(match step {
            Change::AddVoter(_) => 0,
            Change::AddLearner(_) => 1,
            Change::Remove(_) => 2,
            Change::Update(_) => 3,
        });
        bytes.extend_from_slice(&step.node().to_le_bytes());
    }
    bytes.extend_from_slice(&change.context);
}

fn decode_change(bytes: &Bytes) -> Option<ConfChange> {
    let (transition, rest) = bytes.split_first()?;
    let transition = match transition {
        0 => Transition::Auto,
        1 => Transition::JointImplicit,
        2 => Transition::JointExplicit,
        _ => return None,
    };
    let (steps, rest) = rest.split_first_chunk()?;
    let steps = u32::from_le_bytes(*steps) as usize;
    let (steps, context) = rest.split_at_checked(steps.checked_mul(9)?)?;
    let steps = steps.as_chunks::<9>().0.iter().map(|step| {
        let node = u64::from_le_bytes(field(step, 1));
        Some(match step[0] {
            0 => Change::AddVoter(node),
            1 => Change::AddLearner(node),
            2 => Change::Remove(node),
            3 => Change::Update(node),
            _ => return None,
        })
    });
    Some(ConfChange {
        transition,
        changes: steps.collect::<Option<_>>()?,
        context: bytes.slice_ref(context),
    })
}

/// Decodes the entries of a payload whose checksum is valid. The entries share its memory.
///
/// Returns `None` if the payload is malformed, which can only happen if another program wrote it.
pub(super) fn decode_entries(payload: &Bytes, header: &Header) -> Option<Vec<Entry>> {
    let first = u64::from_le_bytes(*payload.first_chunk()?);
    // Limits the allocation if the number of entries is wrong.
    let at_most = payload.len() / ENTRY_HEADER;
    let mut entries = Vec::with_capacity((header.entries as usize).min(at_most));
    let mut at = FIRST_INDEX;
    for place in 0..u64::from(header.entries) {
        let (range, kind, term) = entry_at(payload, at)?;
        at = range.end;
        let payload = match kind {
            EMPTY => Payload::Empty,
            COMMAND => Payload::Command(payload.slice(range)),
            CHANGE => Payload::ConfChange(Arc::new(decode_change(&payload.slice(range))?)),
            _ => return None,
        };
        entries.push(Entry {
            term,
            index: first.checked_add(place)?,
            payload,
        });
    }
    (at == payload.len()).then_some(entries)
}

/// The range of the entry's bytes, its kind and its term.
fn entry_at(payload: &[u8], at: usize) -> Option<(Range<usize>, u8, u64)> {
    let header = payload.get(at..at + ENTRY_HEADER)?;
    let length = u32::from_le_bytes(field(header, 0)) as usize;
    let begin = at + ENTRY_HEADER;
    let end = begin.checked_add(length)?;
    let fits = end <= payload.len();
    fits.then(|| (begin..end, header[4], u64::from_le_bytes(field(header, 5))))
}

#[cfg(test)]
mod tests {
    use proptest::prelude::*;

    use super::*;

    fn about(offset: u64) -> About {
        About {
            log: 7,
            number: 3,
            commit: 9,
            previous: 5,
            offset,
        }
    }

    fn payload() -> impl Strategy<Value = Payload> {
        let bytes = || prop::collection::vec(any::<u8>(), 0..40).prop_map(Bytes::from);
        let step = (0..4_u8, 1..9_u64).prop_map(|(kind, node)| match kind {
            0 => Change::AddVoter(node),
            1 => Change::AddLearner(node),
            2 => Change::Remove(node),
            _ => Change::Update(node),
        });
        let transition = prop_oneof![
            Just(Transition::Auto),
            Just(Transition::JointImplicit),
            Just(Transition::JointExplicit),
        ];
        let steps = prop::collection::vec(step, 0..4);
        let change = (transition, steps, bytes()).prop_map(|(transition, changes, context)| {
            Payload::from(ConfChange {
                transition,
                changes,
                context,
            })
        });
        prop_oneof![
            Just(Payload::Empty),
            bytes().prop_map(Payload::Command),
            change
        ]
    }

    proptest! {
        #[test]
        fn entries_round_trip(
            payloads in prop::collection::vec((1..9_u64, payload()), 0..9),
            first in 1..100_u64,
        ) {
            let entries = payloads.into_iter().zip(first..);
            let entries: Vec<Entry> = entries
                .map(|((term, payload), index)| Entry { term, index, payload })
                .collect();
            let mut builder = Builder::default();
            for entry in &entries {
                builder.add(entry);
            }
            let (bytes, written) = builder.finish(&about(0));
            let header = Header::decode(bytes.first_chunk().expect("a header"), 7);
            prop_assert_eq!(header, Some(written));
            prop_assert_eq!(bytes.len(), written.frame_length());
            let payload = Bytes::copy_from_slice(&bytes[HEADER..HEADER + written.length]);
            prop_assert!(written.matches_checksum_of(&payload));
            prop_assert_eq!(decode_entries(&payload, &written), Some(entries));
        }

        #[test]
        fn arbitrary_bytes_are_decoded_or_refused(
            bytes in prop::collection::vec(any::<u8>(), 0..200),
            entries in any::<u32>(),
        ) {
            let mut builder = Builder::default();
            let (_, header) = builder.finish(&about(0));
            let header = Header { entries, ..header };
            // This must neither panic nor allocate memory for an impossible number of entries.
            let _ = decode_entries(&Bytes::from(bytes), &header);
        }
    }

    #[test]
    fn a_header_of_another_log_is_refused() {
        let mut builder = Builder::default();
        let (bytes, _) = builder.finish(&about(0));
        let bytes = bytes.first_chunk().expect("a header");
        assert!(Header::decode(bytes, 7).is_some());
        assert_eq!(Header::decode(bytes, 8), None);
    }

    #[test]
    fn sectors_are_counted_by_their_position_in_the_file() {
        let mut bytes = vec![0; 3 * SECTOR];
        assert_eq!(zero_sectors(&bytes, 0), 3);
        assert_eq!(zero_sectors(&bytes, 8), 4);
        bytes[SECTOR] = 1;
        assert_eq!(zero_sectors(&bytes, 0), 2);
        assert_eq!(zero_sectors(&bytes, 8), 3);
        assert_eq!(zero_sectors(&[], 8), 0);
    }
}
