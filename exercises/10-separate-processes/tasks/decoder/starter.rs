//! Write: a decoder that trusts nobody.
//!
//! This task stands alone: its tests use neither your crate nor our copy of it.
//!
//! Bytes arrive over a connection, and the peer at the other end is untrusted. The bytes should be
//! frames. A frame consists of
//!
//! | bytes | content |
//! |---|---|
//! | 1 | the version, which is [`VERSION`] |
//! | 4 | the length of the contents, as `u32::from_le_bytes` reads it, at most [`LIMIT`] |
//! | the given length | the contents |
//!
//! The network may split this stream at any point: a call to `push` may deliver half a header, or
//! three frames and one more byte. `next_frame` returns the contents of the next frame when it is
//! complete. It reports an error as early as possible. After that the connection is useless, so
//! every further call returns the same error.
//!
//! A thousand untrusted peers may connect at once, and each may announce a long frame. That must
//! cost almost no memory.

/// The supported version.
pub const VERSION: u8 = 1;
/// The maximum length of the contents, in bytes.
pub const LIMIT: usize = 1 << 20;

/// A protocol error on a connection.
#[derive(Clone, Copy, Debug, PartialEq, Eq)]
pub enum Wrong {
    /// A frame starts with an unsupported version.
    OtherVersion(u8),
    /// A frame announces more than [`LIMIT`].
    TooLong(u32),
}

/// Turns the bytes of one connection into frames.
#[derive(Debug, Default)]
pub struct Decoder {
    // What state do you need between calls?
}

impl Decoder {
    /// Accepts the next bytes from the connection.
    pub fn push(&mut self, bytes: &[u8]) {
        todo!("push: keep the bytes")
    }

    /// Returns the contents of the next frame, or `None` if it is not complete.
    pub fn next_frame(&mut self) -> Result<Option<Vec<u8>>, Wrong> {
        todo!("next_frame: check the version, then the length, then whether the frame is complete")
    }
}
