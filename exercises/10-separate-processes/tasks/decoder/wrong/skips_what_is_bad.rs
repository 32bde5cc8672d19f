//! A decoder that trusts nobody: it checks the length first, and its memory grows only with the
//! received bytes.

/// The supported version.
pub const VERSION: u8 = 1;
/// The maximum length of the contents, in bytes.
pub const LIMIT: usize = 1 << 20;

/// The version and the length.
const HEADER: usize = 5;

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
    /// The received bytes, starting with the next frame.
    buffer: Vec<u8>,
}

impl Decoder {
    /// Accepts the next bytes from the connection.
    pub fn push(&mut self, bytes: &[u8]) {
        self.buffer.extend_from_slice(bytes);
    }

    /// Returns the contents of the next frame, or `None` if it is not complete.
    pub fn next_frame(&mut self) -> Result<Option<Vec<u8>>, Wrong> {
        match self.buffer.first() {
            Some(&version) if version != VERSION => return Err(Wrong::OtherVersion(version)),
            _ => {}
        }
        let Some(&[_, a, b, c, d]) = self.buffer.first_chunk::<HEADER>() else {
            return Ok(None);
        };
        let announced = u32::from_le_bytes([a, b, c, d]);
        let length = announced as usize;
        if length > LIMIT {
            self.buffer.drain(..HEADER);
            return Err(Wrong::TooLong(announced));
        }
        if self.buffer.len() < HEADER + length {
            return Ok(None);
        }
        let rest = self.buffer.split_off(HEADER + length);
        let frame = std::mem::replace(&mut self.buffer, rest);
        Ok(Some(frame[HEADER..].to_vec()))
    }
}
