//! Reads the frames of a segment, and distinguishes a torn write from damage.
//!
//! A crash can tear the last write: some of its sectors are on disk, while the others still contain
//! the zeros that a new file is filled with. Such a write was never acknowledged, so it is dropped.
//! Other unreadable data is damage, and is refused, unless it consists of zeros at the very end of
//! the log. Two facts distinguish the two cases:
//!
//! - A frame is written only after the previous one is durable. So if a valid frame follows the
//!   unreadable one, the data is damaged.
//! - A frame's header records how many of the frame's sectors are all zero. A torn write leaves
//!   additional zero sectors. If the unreadable frame has no more zero sectors than its header
//!   records, the write completed and the data was corrupted later.

use bytes::Bytes;
use raft_kernel::Entry;

use super::error::Damage;
use super::segment::{self, Unreadable};
use super::{frame, frame::HEADER};

/// The values that link the next frame to the preceding log.
#[derive(Clone, Copy, Debug, Default, PartialEq, Eq)]
pub(super) struct Chain {
    pub(super) log: u64,
    pub(super) next_frame: u64,
    pub(super) previous: u32,
}

impl Chain {
    /// The values that link a segment's first frame to the preceding log.
    pub(super) fn before(header: &segment::Header) -> Chain {
        Chain {
            log: header.log,
            next_frame: header.next_frame,
            previous: header.previous,
        }
    }

    fn continued_by(&self, header: &frame::Header) -> bool {
        (header.number, header.previous) == (self.next_frame, self.previous)
    }

    pub(super) fn follow(&mut self, header: &frame::Header) {
        self.next_frame = header.number + 1;
        self.previous = header.checksum;
    }
}

/// What follows the last frame of a segment.
#[derive(Clone, Copy, Debug, PartialEq, Eq)]
pub(super) enum End {
    /// Only zero bytes, or nothing.
    Clean,
    /// A write torn by a crash.
    Torn,
}

/// Damage to a segment, and the offset at which it begins.
#[derive(Clone, Copy, Debug, PartialEq, Eq)]
pub(super) struct Found {
    pub(super) offset: u64,
    pub(super) damage: Damage,
}

/// Decodes the segment header at the beginning of a file.
pub(super) fn header(bytes: &[u8]) -> Result<segment::Header, Found> {
    let found = |damage| Found { offset: 0, damage };
    let Some(header) = bytes.first_chunk() else {
        return Err(found(Damage::Truncated));
    };
    segment::Header::decode(header).map_err(|unreadable| {
        found(match unreadable {
            Unreadable::Foreign => Damage::Foreign,
            Unreadable::OtherVersion(version) => Damage::OtherVersion(version),
            Unreadable::Damaged => Damage::Header,
        })
    })
}

/// Iterates over the frames of a segment.
pub(super) struct Frames<'b> {
    bytes: &'b Bytes,
    /// The offset of the next frame.
    pub(super) at: usize,
    pub(super) chain: Chain,
}

/// A valid frame.
pub(super) struct Frame {
    pub(super) offset: u64,
    pub(super) header: frame::Header,
    pub(super) entries: Vec<Entry>,
}

impl<'b> Frames<'b> {
    pub(super) fn new(bytes: &'b Bytes, chain: Chain) -> Self {
        Frames {
            bytes,
            at: segment::HEADER,
            chain,
        }
    }

    /// Returns the frame at the current offset, if it is valid and continues the log.
    pub(super) fn next(&mut self) -> Option<Frame> {
        let (header, payload) = whole_frame(self.bytes, self.at, self.chain.log)?;
        if !self.chain.continued_by(&header) {
            return None;
        }
        let frame = Frame {
            offset: self.at as u64,
            header,
            entries: frame::decode_entries(&payload, &header)?,
        };
        self.chain.follow(&header);
        self.at += header.frame_length();
        Some(frame)
    }

    /// Determines what follows the last valid frame of the last segment.
    pub(super) fn end(&self) -> Result<End, Found> {
        let damaged = |damage| {
            Err(Found {
                offset: self.at as u64,
                damage,
            })
        };
        let rest = self.bytes.get(self.at..).unwrap_or_default();
        if frame::is_zero(rest) {
            return Ok(End::Clean);
        }
        // A later frame was written only after the one that begins here was durable.
        if self.has_later_frame() {
            return damaged(Damage::Frame);
        }
        let (length, zero_sectors) = match self.header_in(rest) {
            Some(header) if !self.chain.continued_by(&header) => {
                return damaged(Damage::Unexpected);
            }
            Some(header) => (header.frame_length(), header.zero_sectors),
            // The header is invalid. This counts as a torn write only if the whole header is zero,
            // or if the header spans two sectors and one of its two parts is all zero.
            None => (HEADER, 0),
        };
        match rest.get(..length) {
            Some(frame) if frame::zero_sectors(frame, self.at as u64) > zero_sectors => {
                Ok(End::Torn)
            }
            Some(_) => damaged(Damage::Frame),
            None => damaged(Damage::Truncated),
        }
    }

    fn header_in(&self, bytes: &[u8]) -> Option<frame::Header> {
        frame::Header::decode(bytes.first_chunk()?, self.chain.log)
    }

    /// Whether any valid frame after this position has a higher number than the frame expected
    /// here.
    fn has_later_frame(&self) -> bool {
        let places = (self.at..self.bytes.len())
            .step_by(frame::ALIGNMENT)
            .skip(1);
        places.into_iter().any(|at| {
            whole_frame(self.bytes, at, self.chain.log)
                .is_some_and(|(header, _)| header.number > self.chain.next_frame)
        })
    }
}

/// The entries of every frame that is intact and begins at `from` or later, whether it continues
/// the log or not.
pub(super) fn later_frames(
    bytes: &Bytes,
    from: usize,
    log: u64,
) -> impl Iterator<Item = Vec<Entry>> {
    let mut at = from.next_multiple_of(frame::ALIGNMENT);
    std::iter::from_fn(move || {
        while at < bytes.len() {
            if let Some((header, payload)) = whole_frame(bytes, at, log) {
                at += header.frame_length();
                if let Some(entries) = frame::decode_entries(&payload, &header) {
                    return Some(entries);
                }
            } else {
                at += frame::ALIGNMENT;
            }
        }
        None
    })
}

fn whole_frame(bytes: &Bytes, at: usize, log: u64) -> Option<(frame::Header, Bytes)> {
    let header = frame::Header::decode(bytes.get(at..)?.first_chunk()?, log)?;
    let begin = at + HEADER;
    let end = begin + header.length;
    let is_there = at + header.frame_length() <= bytes.len();
    if !is_there || !header.matches_checksum_of(&bytes[begin..end]) {
        return None;
    }
    Some((header, bytes.slice(begin..end)))
}
