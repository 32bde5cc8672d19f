//! Frames on a connection: a length, followed by that many bytes.
//!
//! Lengths are checked before memory is allocated, and memory use grows with the received data, not
//! with the announced length. Every input produces either a value or an error. After an error, the
//! connection is closed.

use std::fmt;
use std::io;
use std::time::Duration;

use bytes::{Buf, BytesMut};
use serde::Serialize;
use serde::de::DeserializeOwned;
use tokio::io::{AsyncRead, AsyncReadExt, AsyncWrite, AsyncWriteExt};
use tokio::time::{Instant, timeout, timeout_at};

use super::frame::{Hello, MAGIC, PLAIN_VERSION, VERSION};
use crate::codec::{self, MAX_FRAME};

/// The size of a frame's length field in bytes.
const LENGTH: usize = 4;

/// The maximum size of a hello in bytes. It is small, because the sender is not known yet.
const MAX_HELLO: usize = 1024;

/// The minimum free space in the buffer before a read, in bytes.
const READ_STEP: usize = 64 << 10;

/// The timeout for receiving the rest of a partially read frame.
const FRAME_TIME: Duration = Duration::from_secs(10);

/// The timeout for a write, after which the peer is considered lost.
const WRITE_TIME: Duration = Duration::from_secs(5);

/// Why a connection can no longer be used.
#[derive(Debug)]
pub(crate) enum StreamError {
    /// The peer closed the connection between two frames.
    Closed,
    /// The peer closed the connection within a frame, or sent or accepted no data for too long.
    Silent,
    /// The announced length exceeds the limit.
    TooLong(u32),
    /// A frame cannot be decoded.
    Malformed,
    /// The peer uses another protocol.
    Foreign,
    /// The peer uses another version of the protocol.
    OtherVersion(u16),
    /// A frame that is not allowed here.
    Unexpected,
    /// The connection failed.
    Io(io::Error),
}

impl fmt::Display for StreamError {
    fn fmt(&self, f: &mut fmt::Formatter<'_>) -> fmt::Result {
        match self {
            StreamError::Closed => f.write_str("the peer closed the connection"),
            StreamError::Silent => f.write_str("the peer stopped responding"),
            StreamError::TooLong(length) => write!(
                f,
                "a frame of {length} bytes exceeds the limit of {MAX_FRAME} bytes"
            ),
            StreamError::Malformed => f.write_str("a frame cannot be decoded"),
            StreamError::Foreign => f.write_str("the peer uses another protocol"),
            StreamError::OtherVersion(version) => write!(
                f,
                "the peer uses protocol version {version}, but this node uses {VERSION}"
            ),
            StreamError::Unexpected => f.write_str("unexpected frame"),
            StreamError::Io(error) => error.fmt(f),
        }
    }
}

impl From<io::Error> for StreamError {
    fn from(error: io::Error) -> Self {
        StreamError::Io(error)
    }
}

/// Reads frames. [`next`](FrameReader::next) is cancel safe: if its future is dropped, no data is
/// lost.
pub(crate) struct FrameReader<R> {
    stream: R,
    buffer: BytesMut,
    /// The deadline for completing the frame in the buffer.
    deadline: Option<Instant>,
}

impl<R: AsyncRead + Unpin> FrameReader<R> {
    pub(crate) fn new(stream: R) -> Self {
        FrameReader {
            stream,
            buffer: BytesMut::new(),
            deadline: None,
        }
    }

    async fn next_bytes(&mut self, limit: usize) -> Result<BytesMut, StreamError> {
        loop {
            let missing = match self.buffer.first_chunk::<LENGTH>() {
                None => LENGTH - self.buffer.len(),
                Some(length) => {
                    let announced = u32::from_le_bytes(*length);
                    let length = usize::try_from(announced).unwrap_or(usize::MAX);
                    if length > limit {
                        return Err(StreamError::TooLong(announced));
                    }
                    match (LENGTH + length).checked_sub(self.buffer.len()) {
                        None | Some(0) => {
                            self.deadline = None;
                            self.buffer.advance(LENGTH);
                            return Ok(self.buffer.split_to(length));
                        }
                        Some(missing) => missing,
                    }
                }
            };
            // Reserve only a little more than what has arrived, whatever length was announced.
            self.buffer.reserve(missing.clamp(READ_STEP, 4 * READ_STEP));
            self.read_some().await?;
        }
    }

    async fn read_some(&mut self) -> Result<(), StreamError> {
        let has_begun = !self.buffer.is_empty();
        let read = if has_begun {
            let deadline = *self
                .deadline
                .get_or_insert_with(|| Instant::now() + FRAME_TIME);
            timeout_at(deadline, self.stream.read_buf(&mut self.buffer))
                .await
                .map_err(|_| StreamError::Silent)?
        } else {
            self.stream.read_buf(&mut self.buffer).await
        };
        // TLS reports an error if the peer closes the connection without sending `close_notify`.
        // Treat this error as the end of the stream.
        let read = match read {
            Err(error) if error.kind() == io::ErrorKind::UnexpectedEof => 0,
            read => read?,
        };
        match read {
            0 if has_begun => Err(StreamError::Silent),
            0 => Err(StreamError::Closed),
            _ => Ok(()),
        }
    }

    /// Returns the next frame, and its size in bytes.
    pub(crate) async fn next<T: DeserializeOwned>(&mut self) -> Result<(T, usize), StreamError> {
        let bytes = self.next_bytes(MAX_FRAME).await?;
        let frame = codec::decode_frame(&bytes).map_err(|_| StreamError::Malformed)?;
        Ok((frame, bytes.len()))
    }

    /// Reads the first frame of a connection: the protocol's magic bytes, its version, and a
    /// [`Hello`].
    pub(crate) async fn hello(&mut self) -> Result<Hello, StreamError> {
        let bytes = match self.next_bytes(MAX_HELLO).await {
            // The first four bytes of another protocol usually decode to an invalid length.
            Err(StreamError::TooLong(_)) => return Err(StreamError::Foreign),
            read => read?,
        };
        let rest = bytes.strip_prefix(&MAGIC).ok_or(StreamError::Foreign)?;
        let (version, rest) = rest.split_first_chunk().ok_or(StreamError::Foreign)?;
        match u16::from_le_bytes(*version) {
            PLAIN_VERSION => codec::decode_frame(rest).map_err(|_| StreamError::Malformed),
            VERSION => {
                let (versions, hello) =
                    codec::decode_frame(rest).map_err(|_| StreamError::Malformed)?;
                Ok(Hello { versions, ..hello })
            }
            other => Err(StreamError::OtherVersion(other)),
        }
    }
}

/// Writes frames in batches.
pub(crate) struct FrameWriter<W> {
    stream: W,
    buffer: Vec<u8>,
}

impl<W: AsyncWrite + Unpin> FrameWriter<W> {
    pub(crate) fn new(stream: W) -> Self {
        FrameWriter {
            stream,
            buffer: Vec::new(),
        }
    }

    /// The number of buffered bytes.
    pub(crate) fn waiting(&self) -> usize {
        self.buffer.len()
    }

    /// Adds a frame to the buffer, unless it is too large.
    pub(crate) fn add<T: Serialize>(&mut self, frame: &T) -> Result<(), codec::TooLarge> {
        self.add_after(&[], frame)
    }

    fn add_after<T: Serialize>(&mut self, first: &[u8], frame: &T) -> Result<(), codec::TooLarge> {
        let start = self.buffer.len();
        self.buffer.extend_from_slice(&[0; LENGTH]);
        self.buffer.extend_from_slice(first);
        if codec::encode_frame(frame, &mut self.buffer).is_err() {
            self.buffer.truncate(start);
            return Err(codec::TooLarge);
        }
        let length = self.buffer.len() - start - LENGTH;
        let length = u32::try_from(length).map_err(|_| codec::TooLarge)?;
        self.buffer[start..start + LENGTH].copy_from_slice(&length.to_le_bytes());
        Ok(())
    }

    /// Sends the first frame of a connection.
    pub(crate) async fn hello(&mut self, hello: &Hello) -> Result<(), StreamError> {
        let first = |version: u16| [&MAGIC[..], &version.to_le_bytes()].concat();
        let added = if hello.has_versions() {
            self.add_after(&first(VERSION), &(hello.versions, hello))
        } else {
            self.add_after(&first(PLAIN_VERSION), hello)
        };
        added.map_err(|_| StreamError::Unexpected)?;
        self.flush().await
    }

    /// Sends the buffered frames.
    pub(crate) async fn flush(&mut self) -> Result<(), StreamError> {
        let writing = async {
            self.stream.write_all(&self.buffer).await?;
            // A stream may have a buffer of its own, as TLS does.
            self.stream.flush().await
        };
        let written = timeout(WRITE_TIME, writing).await;
        self.buffer.clear();
        self.buffer.shrink_to(MAX_FRAME);
        match written {
            Ok(written) => Ok(written?),
            Err(_) => Err(StreamError::Silent),
        }
    }

    /// Adds a frame, and sends all buffered frames.
    pub(crate) async fn send<T: Serialize>(&mut self, frame: &T) -> Result<(), StreamError> {
        self.add(frame).map_err(|_| StreamError::Unexpected)?;
        self.flush().await
    }
}

#[cfg(test)]
mod tests {
    use tokio::io::BufWriter;

    use super::*;

    #[tokio::test]
    async fn a_frame_does_not_stay_in_the_buffer_of_the_stream() {
        let mut sent = Vec::new();
        let mut writer = FrameWriter::new(BufWriter::new(&mut sent));
        writer.send(&7_u8).await.expect("memory does not fail");
        assert_eq!(sent, [1, 0, 0, 0, 7]);
    }
}
