//! Serialization. This is the only module that uses `bincode`.
//!
//! The format is `bincode`'s *legacy* format: fixed-width little-endian integers, lengths as `u64`,
//! enum variants as `u32`. Other libraries, such as `wincode`, can read it.

mod stream;

use std::io::{self, Read, Write};

use bincode::config::{Configuration, Fixint, LittleEndian, NoLimit};
use serde::Serialize;
use serde::de::DeserializeOwned;

/// The maximum size of a command, in bytes.
pub const MAX_VALUE: usize = 2 << 20;

/// The maximum size of a command for [`Node::propose_large`](crate::Node::propose_large), in bytes.
pub const MAX_LARGE_VALUE: usize = 12 << 20;

/// The size to which names may bring a command that is within its limit without them, in bytes.
pub(crate) const MAX_NAMED_VALUE: usize = MAX_FRAME - (512 << 10);

/// The maximum size of a frame on a connection, in bytes. Leaves room for an engine message with
/// the largest command.
pub(crate) const MAX_FRAME: usize = 16 << 20;

/// The format, without a size limit, because the state of a state machine may have any size.
const LARGE: Configuration<LittleEndian, Fixint, NoLimit> = bincode::config::legacy();

/// The value exceeds the size limit, or cannot be serialized.
#[derive(Clone, Copy, Debug, PartialEq, Eq)]
pub(crate) struct TooLarge;

/// The bytes are not a valid value of the expected type.
#[derive(Clone, Copy, Debug, PartialEq, Eq)]
pub(crate) struct Malformed;

/// Appends a serialized value to `buffer`.
pub(crate) fn encode_into<T: Serialize>(value: &T, buffer: &mut Vec<u8>) -> Result<(), TooLarge> {
    encode_within::<MAX_VALUE, T>(value, buffer)
}

/// Deserializes a value. Trailing bytes are an error.
pub(crate) fn decode<T: DeserializeOwned>(bytes: &[u8]) -> Result<T, Malformed> {
    decode_within::<MAX_LARGE_VALUE, T>(bytes)
}

/// Appends a serialized frame to `buffer`.
pub(crate) fn encode_frame<T: Serialize>(frame: &T, buffer: &mut Vec<u8>) -> Result<(), TooLarge> {
    encode_within::<MAX_FRAME, T>(frame, buffer)
}

/// Deserializes a frame. Trailing bytes are an error.
pub(crate) fn decode_frame<T: DeserializeOwned>(bytes: &[u8]) -> Result<T, Malformed> {
    decode_within::<MAX_FRAME, T>(bytes)
}

/// Serializes a value like [`encode_into`], but with a size limit of `LIMIT` bytes.
pub(crate) fn encode_within<const LIMIT: usize, T: Serialize>(
    value: &T,
    buffer: &mut Vec<u8>,
) -> Result<(), TooLarge> {
    let start = buffer.len();
    let written = bincode::serde::encode_into_std_write(value, buffer, LARGE.with_limit::<LIMIT>());
    if written.is_err() || buffer.len() - start > LIMIT {
        buffer.truncate(start);
        return Err(TooLarge);
    }
    Ok(())
}

/// Deserializes a value like [`decode`], but with a size limit of `LIMIT` bytes.
pub(crate) fn decode_within<const LIMIT: usize, T: DeserializeOwned>(
    bytes: &[u8],
) -> Result<T, Malformed> {
    match bincode::serde::decode_from_slice(bytes, LARGE.with_limit::<LIMIT>()) {
        Ok((value, used)) if used == bytes.len() => Ok(value),
        _ => Err(Malformed),
    }
}

/// Writes a value of any size.
pub(crate) fn write<T: Serialize>(value: &T, to: &mut dyn Write) -> io::Result<()> {
    let mut to = io::BufWriter::new(to);
    bincode::serde::encode_into_std_write(value, &mut to, LARGE).map_err(|error| match error {
        bincode::error::EncodeError::Io { inner, .. } => inner,
        error => io::Error::other(error),
    })?;
    to.flush()
}

/// Reads `bytes`, which came from [`write`], again. Some `serde` attributes produce values that can
/// be written in this format, but not read.
pub(crate) fn verify<T: DeserializeOwned>(bytes: &[u8]) -> io::Result<T> {
    // A misread length could make the decoder allocate more memory than exists.
    const LIMIT: usize = 1 << 30;
    let value = if bytes.len() <= LIMIT / 2 {
        decode_within::<LIMIT, T>(bytes).ok()
    } else {
        let mut rest = bytes;
        read::<T>(&mut rest).ok().filter(|_| rest.is_empty())
    };
    if let Some(value) = value {
        return Ok(value);
    }
    let why = format!(
        "a `{}` cannot be decoded from its own encoding. Change the type, so that `Deserialize` \
         accepts what `Serialize` writes",
        std::any::type_name::<T>()
    );
    Err(io::Error::new(io::ErrorKind::InvalidData, why))
}

/// Whether `value` is serialized as exactly these bytes.
pub(crate) fn is_encoded_as<T: Serialize>(value: &T, bytes: &[u8]) -> bool {
    struct Expected<'a>(&'a [u8]);
    impl bincode::enc::write::Writer for Expected<'_> {
        fn write(&mut self, bytes: &[u8]) -> Result<(), bincode::error::EncodeError> {
            let rest = self.0.strip_prefix(bytes);
            self.0 = rest.ok_or(bincode::error::EncodeError::UnexpectedEnd)?;
            Ok(())
        }
    }
    let mut rest = Expected(bytes);
    bincode::serde::encode_into_writer(value, &mut rest, LARGE).is_ok() && rest.0.is_empty()
}

/// The size of a serialized value in bytes, or `usize::MAX` if it cannot be serialized.
pub(crate) fn size<T: Serialize>(value: &T) -> usize {
    let mut counter = bincode::enc::write::SizeWriter::default();
    let written = bincode::serde::encode_into_writer(value, &mut counter, LARGE);
    written.map_or(usize::MAX, |()| counter.bytes_written)
}

/// Reads a value of any size. Leaves the bytes after it unread.
pub(crate) fn read<T: DeserializeOwned>(from: &mut dyn Read) -> io::Result<T> {
    T::deserialize(&mut stream::Stream(from)).map_err(|error| match error {
        bincode::error::DecodeError::Io { inner, .. } => inner,
        error => io::Error::new(io::ErrorKind::InvalidData, error),
    })
}

/// Whether an error of [`read`] is about the bytes, and not about reading them.
pub(crate) fn is_decoding_error(error: &io::Error) -> bool {
    matches!(error.get_ref(), Some(cause) if cause.is::<bincode::error::DecodeError>())
}

#[cfg(test)]
mod tests;
