//! Accepts calls whose `:authority` is not a host and a port.
//!
//! HTTP/2 allows nothing else in this field (RFC 9113, section 8.3.1). But etcd's clients send URLs
//! and lists of members there. Go's servers accept such calls, but the crate `h2` refuses them.
//! So [`AuthorityRewriter`] replaces those values. The others stay, for the check of `Origin`.
//!
//! The new value is one byte long. So its entry in the server's HPACK table is no larger than the
//! client's, and the server keeps every entry that the client can refer to.
//!
//! A value stays if it is empty, or does not end in the first frame of its block. It also stays if
//! its name is an index into that table, because this reader has no copy of the table.

use std::io;
use std::ops::Range;
use std::pin::Pin;
use std::task::{Context, Poll, ready};

use axum::http::uri::Authority;
use bytes::{Buf, BytesMut};
use httlib_huffman::DecoderSpeed;
use tokio::io::{AsyncRead, ReadBuf};

/// The length of a frame header (RFC 9113, section 4.1).
const FRAME_HEADER: usize = 9;

/// The maximum length of a payload. The server closes a connection that sends a longer payload.
const MAX_PAYLOAD: usize = 16 << 10;

/// The type of a frame with the headers of a request.
const HEADERS: u8 = 1;

/// The flag of a [`HEADERS`] frame that ends with padding, and begins with its length.
const PADDED: u8 = 0x08;

/// The flag of a [`HEADERS`] frame in which five bytes of priority precede the headers.
const PRIORITY: u8 = 0x20;

/// The index of `:authority` in the HPACK static table (RFC 7541, appendix A).
const AUTHORITY: usize = 1;

/// That name spelled out, without and with Huffman coding (RFC 7541, section 5.2).
const SPELLED: [&[u8]; 2] = [b"\x0a:authority", b"\x88\xb8\x3b\x53\x39\xec\x32\x7d\x7f"];

/// The flag in the first byte of a string that has Huffman coding.
const HUFFMAN: u8 = 0x80;

/// The new value, after its length.
const REPLACEMENT: &[u8] = b"\x01x";

/// Reads what an HTTP/2 client sends after the connection's preface.
pub(crate) struct AuthorityRewriter<R> {
    inner: R,
    /// The beginning of an incomplete frame.
    held: BytesMut,
    /// Complete frames that the server has not read yet.
    ready: BytesMut,
    /// Whether the rest of the connection passes unchanged.
    is_done: bool,
}

impl<R> AuthorityRewriter<R> {
    /// Creates a reader that corrects header blocks.
    pub(crate) fn new(inner: R) -> Self {
        AuthorityRewriter {
            is_done: false,
            ..AuthorityRewriter::unchanged(inner)
        }
    }

    /// Creates a pass-through reader for other protocols.
    pub(crate) fn unchanged(inner: R) -> Self {
        AuthorityRewriter {
            inner,
            held: BytesMut::new(),
            ready: BytesMut::new(),
            is_done: true,
        }
    }

    /// Moves complete frames from `held` to `ready`. If the connection is ending, moves all data.
    fn release(&mut self) {
        while let Some(&[a, b, c, kind, ..]) = self.held.get(..FRAME_HEADER) {
            let length = u32::from_be_bytes([0, a, b, c]) as usize;
            self.is_done |= length > MAX_PAYLOAD;
            if self.is_done || self.held.len() < FRAME_HEADER + length {
                break;
            }
            let mut frame = self.held.split_to(FRAME_HEADER + length);
            // Headers that cannot be parsed stay as they are, and the server refuses them.
            if kind == HEADERS
                && let Some(value) = find_authority(&frame)
                && !is_valid(&frame[value.clone()])
            {
                replace(&mut frame, value);
            }
            self.ready.unsplit(frame);
        }
        if self.is_done {
            self.ready.unsplit(self.held.split());
        }
    }
}

impl<R: AsyncRead + Unpin> AsyncRead for AuthorityRewriter<R> {
    fn poll_read(
        self: Pin<&mut Self>,
        context: &mut Context<'_>,
        buffer: &mut ReadBuf<'_>,
    ) -> Poll<io::Result<()>> {
        let this = self.get_mut();
        loop {
            if !this.ready.is_empty() {
                let length = this.ready.len().min(buffer.remaining());
                buffer.put_slice(&this.ready[..length]);
                this.ready.advance(length);
                return Poll::Ready(Ok(()));
            }
            if this.is_done {
                return Pin::new(&mut this.inner).poll_read(context, buffer);
            }
            let mut space = [std::mem::MaybeUninit::uninit(); MAX_PAYLOAD];
            let mut read = ReadBuf::uninit(&mut space);
            ready!(Pin::new(&mut this.inner).poll_read(context, &mut read))?;
            this.is_done = read.filled().is_empty();
            this.held.extend_from_slice(read.filled());
            this.release();
        }
    }
}

/// Locates the length and value of `:authority` in a [`HEADERS`] frame (RFC 7541, section 6).
fn find_authority(frame: &[u8]) -> Option<Range<usize>> {
    let flags = *frame.get(4)?;
    let (mut block, mut at) = (frame, FRAME_HEADER);
    if flags & PADDED != 0 {
        block = &frame[..frame.len().checked_sub(usize::from(*frame.get(at)?))?];
        at += 1;
    }
    if flags & PRIORITY != 0 {
        at += 5;
    }
    loop {
        let (prefix, has_value) = match *block.get(at)? {
            0x80.. => (7, false),     // an indexed header, with its value
            0x40..0x80 => (6, true),  // a literal header that is added to the table
            0x20..0x40 => (5, false), // a table size update
            0x00..0x20 => (4, true),  // a literal header that is not added to the table
        };
        let name = integer(block, &mut at, prefix)?;
        if !has_value {
            continue;
        }
        let is_spelled = name == 0 && SPELLED.contains(&&block[string(block, &mut at)?]);
        let value = string(block, &mut at)?;
        if name == AUTHORITY || is_spelled {
            return (value.len() >= REPLACEMENT.len()).then_some(value);
        }
    }
}

/// Whether `h2` accepts this value, which begins with its length.
fn is_valid(value: &[u8]) -> bool {
    let mut start = 0;
    let Some(text) = integer(value, &mut start, 7).map(|_| &value[start..]) else {
        return false;
    };
    if value[0] & HUFFMAN == 0 {
        return Authority::try_from(text).is_ok();
    }
    let mut decoded = Vec::new();
    httlib_huffman::decode(text, &mut decoded, DecoderSpeed::FourBits).is_ok()
        && Authority::try_from(decoded).is_ok()
}

/// Puts [`REPLACEMENT`] in the place of `value`, which is at least as long, and shortens the frame.
fn replace(frame: &mut BytesMut, value: Range<usize>) {
    let end = value.start + REPLACEMENT.len();
    frame[value.start..end].copy_from_slice(REPLACEMENT);
    frame.copy_within(value.end.., end);
    frame.truncate(frame.len() - (value.end - end));
    let length = ((frame.len() - FRAME_HEADER) as u64).to_be_bytes();
    frame[..3].copy_from_slice(&length[5..]);
}

/// Reads an integer that begins in the last `prefix` bits of a byte (RFC 7541, section 5.1).
fn integer(block: &[u8], at: &mut usize, prefix: u32) -> Option<usize> {
    let mut next = || {
        let byte = usize::from(*block.get(*at)?);
        *at += 1;
        Some(byte)
    };
    let max = (1 << prefix) - 1;
    let mut value = next()? & max;
    if value < max {
        return Some(value);
    }
    // A number with more bytes would be larger than the maximum length of a frame.
    for shift in [0, 7, 14] {
        let byte = next()?;
        value += (byte & 0x7f) << shift;
        if byte < 0x80 {
            return Some(value);
        }
    }
    None
}

/// Returns the location of a complete string, including its length (RFC 7541, section 5.2).
fn string(block: &[u8], at: &mut usize) -> Option<Range<usize>> {
    let start = *at;
    let length = integer(block, at, 7)?;
    *at += length;
    (*at <= block.len()).then_some(start..*at)
}

#[cfg(test)]
mod tests;
